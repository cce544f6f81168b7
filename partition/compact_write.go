package partition

import (
	"fmt"

	"millrace/internal/storage/iosched"
	"millrace/partition/batch"
)

// compactGroup rewrites a group of segments as one file. A single segment in which no batch changes is not rewritten.
func (c *Compaction) compactGroup(g segmentGroup) error {
	out := &compactionOutput{log: c.log, class: iosched.Compaction, replaces: g}
	first, last := &g[0].info, &g[len(g)-1].info
	out.info.FirstWall, out.info.LastWall, out.info.Sparse = first.FirstWall, last.LastWall, true
	w := groupWriter{Compaction: c, out: out, lazy: len(g) == 1}
	if err := out.initSegment(first.Base); err != nil {
		return err
	}
	for _, r := range g {
		if err := c.scanSegment(r, r.info.Base, w.batch, w.afterRead); err != nil {
			out.abandon()
			return err
		}
	}
	if w.lazy {
		out.abandon()
		return nil // nothing has changed
	}
	if err := w.flush(); err != nil {
		out.abandon()
		return err
	}
	out.info.End = last.End
	out.keepStable()
	if err := out.finish(); err != nil {
		return err
	}
	c.outputs = append(c.outputs, out)
	c.stats.Files += len(g)
	return nil
}

// measure returns the size that a segment would have after compaction, and whether any batch would change. It updates
// c.open as compactGroup does.
func (c *Compaction) measure(r *rolledSegment) (size int64, changed bool, err error) {
	var scratch []byte
	filter := func(h *batch.Header, raw []byte, coders *batch.Coders) error {
		filtered, result, err := c.filterBatch(scratch[:0], h, raw, coders)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		scratch = filtered
		size += int64(len(filtered))
		changed = changed || !result.Same
		return nil
	}
	err = c.scanSegment(r, r.info.Base, filter, nil)
	return size, changed, err
}

// groupWriter writes the surviving records of a segmentGroup.
type groupWriter struct {
	*Compaction
	out *compactionOutput
	// pending buffers filtered batches until the next flush.
	pending []byte
	// lazy is true while a single segment has been read without any change, so that nothing has been written. changed
	// is set by the first batch that changes.
	lazy, changed bool
	// pieces holds the sizes of the reads made while lazy, for copyUnchangedPrefix.
	pieces []int
}

// batch filters one batch into w.pending. It runs inside Tasks.Compute.
func (w *groupWriter) batch(h *batch.Header, raw []byte, coders *batch.Coders) error {
	pending, result, err := w.filterBatch(w.pending, h, raw, coders)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	w.pending = pending
	w.changed = w.changed || !result.Same
	w.stats.Records += int64(result.Records)
	w.stats.Kept += int64(result.Kept)
	w.stats.Tombstones += int64(result.Tombstones)
	return nil
}

// afterRead runs after n input bytes have been filtered. It flushes the output once compactStep bytes are buffered.
// While w.lazy is set and no batch has changed, it discards the output instead.
func (w *groupWriter) afterRead(x *segmentReader, pos int64, n int) error {
	w.stats.Read += int64(n)
	if w.lazy && !w.changed {
		w.pieces = append(w.pieces, n)
		w.pending = w.pending[:0]
		return nil
	}
	if w.lazy {
		w.lazy = false
		if err := w.copyUnchangedPrefix(x); err != nil {
			return err
		}
	}
	if len(w.pending) < compactStep {
		return nil
	}
	return w.flush()
}

// copyUnchangedPrefix rereads the input that preceded the first change, and copies it to the output.
func (w *groupWriter) copyUnchangedPrefix(x *segmentReader) error {
	pending := w.pending
	at := scanPosition{next: x.info.Base, sparse: x.info.Sparse}
	var pos int64
	for _, n := range w.pieces {
		w.pending = make([]byte, n)
		if err := x.read(w.pending, pos); err != nil {
			return err
		}
		// Verify again: a faulty disk may return different bytes on a second read.
		if done, err := w.view.verifyBatches(w.pending, &at); err != nil || done < n {
			return x.corrupt(pos+int64(done), err)
		}
		if err := w.flush(); err != nil {
			return err
		}
		pos += int64(n)
	}
	w.pending, w.pieces = pending, nil
	return nil
}

func (w *groupWriter) flush() error {
	if len(w.pending) == 0 {
		return nil
	}
	if !w.options.Pace(len(w.pending)) {
		return ErrEnded
	}
	if w.out.info.Bytes+int64(len(w.pending)) > maxSegmentBytes {
		return fmt.Errorf("segment %s exceeds the maximum size", w.out.seg.name)
	}
	if !w.fits(int64(len(w.pending))) {
		return errNoSpace
	}
	w.out.seg.charge.add(w.log.shared.compactionOutput, int64(len(w.pending)))
	if err := w.out.write(w.pending); err != nil {
		return err
	}
	w.log.shared.compactionWritten.Add(int64(len(w.pending)))
	w.stats.Written += int64(len(w.pending))
	w.pending = w.pending[:0]
	return nil
}
