package partition

import (
	"encoding/binary"
	"fmt"

	"millrace/node/sections"
	"millrace/partition/queue"
)

// StateImage is the producer and queue state of a partition at one moment. It never changes.
type StateImage struct {
	Producers ProducersImage
	Queues    *queue.Set
}

// Size estimates the encoded size.
func (s *StateImage) Size() int { return s.Producers.Size() + s.Queues.Size() }

// The kinds of items in a chunk of a StateDiff.
const (
	itemProducers = 1
	itemQueue     = 2
	itemNoQueues  = 3
)

// StateDiff is the difference between two images, in chunks that are encoded on demand. Any task may read it.
type StateDiff struct {
	// Bytes estimates the size of all chunks.
	Bytes    int
	previous ProducersImage
	chunks   []stateChunk
}

type stateChunk struct {
	clearsQueues bool
	producers    []producersPatch
	queues       []queue.Patch
	bytes        int
}

// DiffState returns the difference that turns previous into current. If previous is nil, it turns any state into
// current. It has at least one chunk.
func DiffState(previous, current *StateImage, chunkBytes int) *StateDiff {
	d := &StateDiff{chunks: []stateChunk{{clearsQueues: previous == nil}}}
	if previous == nil {
		previous = &StateImage{}
	}
	d.previous = previous.Producers
	reserve := func(bytes int) *stateChunk {
		if used := d.chunks[len(d.chunks)-1].bytes; used > 0 && used+bytes > chunkBytes {
			d.chunks = append(d.chunks, stateChunk{})
		}
		c := &d.chunks[len(d.chunks)-1]
		c.bytes += bytes
		d.Bytes += bytes
		return c
	}
	for _, p := range producerPatches(previous.Producers, current.Producers, chunkBytes) {
		c := reserve(p.size())
		c.producers = append(c.producers, p)
	}
	for _, p := range queue.Diff(previous.Queues, current.Queues, chunkBytes) {
		c := reserve(p.Size())
		c.queues = append(c.queues, p)
	}
	return d
}

// Chunks returns the number of chunks.
func (d *StateDiff) Chunks() int { return len(d.chunks) }

// Chunk encodes a chunk for a log that ends at end.
func (d *StateDiff) Chunk(i int, end int64) []byte {
	c := &d.chunks[i]
	b := binary.AppendVarint(nil, end)
	if c.clearsQueues {
		b = append(b, itemNoQueues, 0)
	}
	for _, p := range c.producers {
		b = sections.AppendSized(append(b, itemProducers), func(b []byte) []byte { return p.encode(b, d.previous) })
	}
	for _, p := range c.queues {
		b = sections.AppendSized(append(b, itemQueue), p.Encode)
	}
	return b
}

// ApplyState applies a chunk of a StateDiff to the log's producers, and returns the patched queues. It ignores a chunk
// for another log end, which would undo the effect of later batches. Only the owner calls it.
func (l *Log) ApplyState(chunk []byte, queues *queue.Set) (patched *queue.Set, applied bool, err error) {
	f := fieldsOf(chunk)
	if f.Signed() != l.end {
		return queues, false, nil
	}
	var producers [][]byte
	for len(f.Left) > 0 && err == nil {
		switch kind, body := f.Byte(), f.Sized(); kind {
		case itemProducers:
			producers = append(producers, body)
		case itemQueue:
			queues, err = queues.Patched(body)
		case itemNoQueues:
			queues = nil
		default:
			f.Fail()
		}
	}
	if f.Bad {
		err = ErrCorrupt
	}
	if err == nil {
		err = l.patchProducers(producers)
	}
	if err != nil {
		return nil, false, fmt.Errorf("apply the state of %v: %w", l.id, err)
	}
	l.dirty = true
	l.assertInvariants()
	return queues, true, nil
}
