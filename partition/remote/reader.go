package remote

import (
	"errors"
	"time"

	"millrace/internal/base/crc"
	"millrace/internal/base/tasks"
	"millrace/internal/storage/bucketio"
	"millrace/node/host"
)

// Reader is the part of a Client that cannot change the bucket. Restores, dry runs and checks get nothing more.
type Reader interface {
	GetJSON(name string, size int64, v any) error
	Walk(prefix string, visit func([]host.Object) error) error
	ReadFooter(o host.Object) (Extent, error)
	ReadIndex(dir string, e *Extent) (*Index, error)
	Stream(dir string, e *Extent, blocks []Block, visit func(Chunk) error) error
}

// Chunk is a run of verified blocks. Its buffer is valid during the call that receives it, unless it is retained.
type Chunk struct {
	// End is the offset after its last batch.
	End    int64
	Buffer *host.Buffer
}

const (
	// chunkBlocks is how many blocks one request of a stream downloads.
	chunkBlocks = 4
	// shortStream is the number of chunks up to which a stream needs no turn of Client.streams.
	shortStream = 2
)

type download struct {
	Chunk
	err error
}

// Stream downloads consecutive blocks of an extent, several requests at a time, and visits them in order. If a block is
// unreadable, all blocks before it have been visited.
func (c *Client) Stream(dir string, e *Extent, blocks []Block, visit func(Chunk) error) (err error) {
	if len(blocks) > shortStream*chunkBlocks {
		c.streams.Acquire()
		defer c.streams.Release()
	}
	var inFlight []*host.Future[download]
	for {
		for err == nil && len(blocks) > 0 && len(inFlight) < c.streamWindow {
			n := 1
			for n < min(len(blocks), chunkBlocks) && blocks[n].Part == blocks[0].Part {
				n++
			}
			run, result := blocks[:n], host.NewFuture[download](c.host.Tasks)
			blocks, inFlight = blocks[n:], append(inFlight, result)
			c.host.Tasks.Go("remote.stream", func() { result.Set(c.readChunk(dir, e, run)) })
		}
		if len(inFlight) == 0 {
			return err
		}
		d := inFlight[0].Get()
		inFlight = inFlight[1:]
		if err == nil && len(d.Buffer.Bytes()) > 0 {
			err = visit(d.Chunk)
		}
		d.Buffer.Release()
		if err == nil {
			err = d.err
		}
	}
}

// readChunk downloads adjacent blocks of one part. After an error the buffer has the intact blocks before the first
// unreadable one.
func (c *Client) readChunk(dir string, e *Extent, blocks []Block) (d download) {
	size, intact := 0, 0
	for _, k := range blocks {
		size += k.Bytes
	}
	d.Buffer = c.host.Buffers.Get(size)
	valid := func(b []byte) bool {
		intact = 0
		for _, k := range blocks {
			if len(b) < intact+k.Bytes || crc.Checksum(b[intact:intact+k.Bytes]) != k.Sum {
				return false
			}
			intact += k.Bytes
			d.End = k.End
		}
		return true
	}
	// A stream may be hours long, so it outlasts a brief outage instead of starting again.
	for attempt := 1; ; attempt++ {
		d.err = Confirm(func() error {
			return c.Read(e.Object(dir, blocks[0].Part), blocks[0].Position, d.Buffer.Bytes(), valid)
		})
		final := d.err == nil || Unreadable(d.err) || errors.Is(d.err, host.ErrBucketRefused)
		if final || attempt == 8 || !c.Tasks.Sleep(tasks.Backoff(c.host.Random, attempt, 5*time.Second)) {
			break
		}
	}
	if d.err != nil && !errors.Is(d.err, ErrCorrupt) {
		intact = 0 // the failed request may have overwritten what an earlier one had verified
	}
	d.Buffer.Resize(intact)
	return d
}

// Confirm repeats a read that finds corrupt bytes, so that a faulty link is not taken for a corrupt object.
func Confirm(read func() error) (err error) {
	for range 4 {
		if err = read(); !errors.Is(err, ErrCorrupt) {
			break
		}
	}
	return err
}

// Verify downloads an extent and checks its checksums.
func Verify(r Reader, dir string, e *Extent) error {
	x, err := ConfirmedIndex(r, dir, e)
	if err != nil {
		return err
	}
	return r.Stream(dir, e, x.Blocks, func(Chunk) error { return nil })
}

// ConfirmedIndex is Reader.ReadIndex within Confirm.
func ConfirmedIndex(r Reader, dir string, e *Extent) (x *Index, err error) {
	err = Confirm(func() (err error) {
		x, err = r.ReadIndex(dir, e)
		return err
	})
	return x, err
}

// Each visits the objects with a prefix, in no particular order.
func Each(r Reader, prefix string, visit func(host.Object) error) error {
	return r.Walk(prefix, func(page []host.Object) error {
		for _, o := range page {
			if err := visit(o); err != nil {
				return err
			}
		}
		return nil
	})
}

// Sorted returns the objects with a prefix, by name. It is for prefixes with few objects.
func Sorted(r Reader, prefix string) (all []host.Object, err error) {
	err = r.Walk(prefix, func(page []host.Object) error {
		all = append(all, page...)
		return nil
	})
	bucketio.SortByName(all)
	return all, err
}
