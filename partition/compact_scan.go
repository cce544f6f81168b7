package partition

import (
	"errors"

	"millrace/internal/storage/iosched"
	"millrace/partition/batch"
)

// scanSegment verifies a segment's batches and calls do for each, starting with the one that contains offset. A sparse
// segment is always scanned from its beginning, to verify its offset checksum. do runs inside Tasks.Compute and must
// not do I/O. after, if not nil, is called outside Compute with the position and size of each processed buffer.
func (c *Compaction) scanSegment(
	r *rolledSegment, offset int64, do batchWork, after func(x *segmentReader, pos int64, n int) error,
) error {
	if r.info.vacant() {
		return nil
	}
	i := c.view.segmentAt(r.info.Base)
	x := c.log.shared.pin(c.view, i)
	if x == nil {
		return ErrDropped // unreachable: BeginCompaction pinned the segment
	}
	defer x.close()
	x.class = iosched.Compaction
	walk := segmentWalk{Compaction: c, x: x, at: scanPosition{next: r.info.Base, sparse: r.info.Sparse}, do: do,
		after: after}
	if offset > r.info.Base && !r.info.Sparse {
		pos, h, err := x.locate(offset)
		if err != nil {
			return err
		}
		walk.pos, walk.at.next = pos, h.BaseOffset
	}
	err := walk.run()
	if err == nil {
		err = walk.at.checkEnd(&r.info)
	}
	if errors.Is(err, ErrCorrupt) && !c.log.isDropped() {
		c.log.reportCorrupt(c.view, i, err)
	}
	return err
}

// segmentWalk is the state of one scanSegment call.
type segmentWalk struct {
	*Compaction
	x     *segmentReader
	pos   int64
	at    scanPosition
	do    batchWork
	after func(x *segmentReader, pos int64, n int) error
}

// batchWork processes one batch inside Tasks.Compute, so it must not use the host.
type batchWork func(h *batch.Header, raw []byte, coders *batch.Coders) error

func (w *segmentWalk) run() error {
	buffers := w.log.shared.host.Buffers
	buf := buffers.Get(compactStep)
	defer func() { buf.Release() }()
	for w.pos < w.x.size {
		h, err := w.x.header(w.pos)
		if err != nil {
			return err
		}
		n := max(int(min(w.x.size-w.pos, compactStep)), h.Size())
		if n > buf.Cap() {
			buf.Release()
			buf = buffers.Get(n)
		}
		if !w.options.Pace(n) {
			return ErrEnded
		}
		buf.Resize(n)
		if err := w.x.read(buf.Bytes(), w.pos); err != nil {
			return err
		}
		w.log.shared.compactionRead.Add(int64(n))
		done, err := w.compute(buf.Bytes())
		if err == nil && w.after != nil {
			err = w.after(w.x, w.pos, done)
		}
		if err != nil {
			return err
		}
		w.pos += int64(done)
	}
	return nil
}

// compute verifies and processes the complete batches at the start of b, and returns their total size.
func (w *segmentWalk) compute(b []byte) (done int, err error) {
	coders := w.log.shared.coders.Get()
	defer w.log.shared.coders.Put(coders)
	w.log.shared.host.Tasks.Compute("compaction", len(b), func() {
		if done, err = w.view.verifyBatches(b, &w.at); err != nil {
			err = w.x.corrupt(w.pos+int64(done), err)
			return
		}
		err = batch.Batches(b[:done], func(h *batch.Header, raw []byte) error { return w.do(h, raw, coders) })
	})
	return done, err
}
