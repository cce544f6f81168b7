package partition

import (
	"encoding/binary"
	"fmt"
	"slices"

	"millrace/internal/base/sections"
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
	itemReset     = 3
	itemExpired   = 4 // since feature level 13
)

// StateDiff is the difference between two images, in chunks that are encoded on demand. Any task may read it.
type StateDiff struct {
	// Bytes estimates the size of all chunks.
	Bytes    int
	previous ProducersImage
	chunks   []stateChunk
}

type stateChunk struct {
	// resets removes all queues and expired producers.
	resets bool
	// expired, if not nil, replaces the expired producers.
	expired   *[]expiredProducer
	producers []producersPatch
	queues    []queue.Patch
	bytes     int
}

// DiffState returns the difference that turns previous into current. If previous is nil, it turns any state into
// current. It has at least one chunk.
func DiffState(previous, current *StateImage, chunkBytes int) *StateDiff {
	d := &StateDiff{chunks: []stateChunk{{resets: previous == nil}}}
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
	if expired := current.Producers.expired; !slices.Equal(previous.Producers.expired, expired) {
		reserve(maxExpiredEncoding * len(expired)).expired = &expired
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
	if c.resets {
		b = append(b, itemReset, 0)
	}
	if c.expired != nil {
		b = sections.AppendSized(append(b, itemExpired), func(b []byte) []byte { return appendExpired(b, *c.expired) })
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
	expired := l.producers.expired
	for len(f.Left) > 0 && err == nil {
		switch kind, body := f.Byte(), f.Sized(); kind {
		case itemProducers:
			producers = append(producers, body)
		case itemQueue:
			queues, err = queues.Patched(body)
		case itemReset:
			queues, expired = nil, nil
		case itemExpired:
			g := fieldsOf(body)
			expired = g.expired()
			f.Bad = f.Bad || !g.Whole()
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
	l.producers.expired = expired
	l.dirty = true
	l.assertInvariants()
	return queues, true, nil
}
