package partition

import (
	"errors"
	"fmt"

	"millrace/internal/base/crc"
	"millrace/internal/storage/iosched"
	"millrace/partition/batch"
)

// scrubStep is the read size in bytes for verification and salvage, unless a single batch is larger.
const scrubStep = 256 << 10

// Verify reads one segment file from disk, as far as a durable checkpoint covers it, and verifies each batch's CRC,
// offset contiguity and leader epoch. It ignores the cache. It returns nil if the segment is valid or no longer part of
// the log, ErrCorrupt if it is corrupt, and another error if that cannot be determined. pace is called with the size of
// each piece before it is read; if it returns false, Verify stops and returns nil. Any task may call it.
func (l *Log) Verify(base, generation int64, pace func(bytes int) bool) error {
	v := l.view.Load()
	i := v.segmentAt(base)
	if info := v.segment(i).info; v.Dropped || info.Base != base || info.Generation != generation {
		return nil
	}
	x := l.shared.pin(v, i)
	if x == nil {
		return nil
	}
	defer x.close()
	info := v.segment(i).info
	x.chunks, x.class = nil, iosched.Scrub
	if v.afterCheckpoint(&info) {
		return nil
	}
	x.size = v.checkpointed(&info)
	err := x.verify(v, info, pace, nil)
	if l.isDropped() {
		return nil // a failure proves nothing: closing the log discarded its unwritten tail
	}
	if err != nil {
		return fmt.Errorf("verify segment %s: %w", x.seg.name, err)
	}
	return nil
}

// verify checks the segment's first x.size bytes. If found is not nil, it receives each run of verified batches. If
// pace returns false, verify stops and returns nil.
func (x *segmentReader) verify(v *View, info SegmentInfo, pace func(bytes int) bool, found func(batches []byte) error) error {
	at := scanPosition{next: info.Base, sparse: info.Sparse}
	finished, err := x.verifyFrom(v, 0, &at, pace, found)
	if finished && x.size == info.Bytes {
		return at.checkEnd(&info)
	}
	return err
}

// verifyFrom is verify for the batches from position pos on, without the check of the segment's end. It advances at.
func (x *segmentReader) verifyFrom(
	v *View, pos int64, at *scanPosition, pace func(bytes int) bool, found func(batches []byte) error,
) (finished bool, _ error) {
	buf := x.shared.host.Buffers.Get(int(min(x.size-pos, scrubStep)))
	defer func() { buf.Release() }()
	for pos < x.size {
		n := int(min(x.size-pos, int64(len(buf.Bytes()))))
		if !pace(n) {
			return false, nil
		}
		b := buf.Bytes()[:n]
		if err := x.read(b, pos); err != nil {
			return false, err
		}
		h, err := x.parse(b, pos)
		if err != nil {
			return false, err
		}
		if h.Size() > n { // the batch is larger than the buffer
			buf.Release()
			buf = x.shared.host.Buffers.Get(h.Size())
			continue
		}
		var done int
		x.shared.host.Tasks.Compute("scrub", n, func() { done, err = v.verifyBatches(b, at) })
		if err != nil {
			return false, x.corrupt(pos+int64(done), err)
		}
		if found != nil {
			if err := found(b[:done]); err != nil {
				return false, err
			}
		}
		pos += int64(done)
	}
	return true, nil
}

// scanPosition is the state of a sequential verification of a segment's batches.
type scanPosition struct {
	// next is the base offset that the next batch must have; in a sparse segment, its minimum.
	next   int64
	sparse bool
	sum    uint32
}

// batchPrefixBytes is the size of a batch's base offset, length and leader epoch, which its CRC does not cover. In a
// sparse segment, SegmentInfo.Sum covers them.
const batchPrefixBytes = 16

// advance sets the next expected offset to the one after the batch. In a sparse segment it also adds the batch's prefix
// to the checksum.
func (c *scanPosition) advance(h *batch.Header, raw []byte) {
	c.next = h.LastOffset() + 1
	if c.sparse {
		c.sum = crc.Update(c.sum, raw[:batchPrefixBytes])
	}
}

// checkEnd verifies the end offset, and a sparse segment's offset checksum, after a scan of the whole segment.
func (c *scanPosition) checkEnd(info *SegmentInfo) error {
	switch {
	case (!c.sparse && c.next != info.End) || c.next > info.End:
		return fmt.Errorf("it ends at offset %d instead of %d: %w", c.next, info.End, ErrCorrupt)
	case c.sparse && c.sum != info.Sum:
		return fmt.Errorf("offset checksum mismatch: %w", ErrCorrupt)
	}
	return nil
}

// scanBytes is the size of one read of a verification or scan, unless a single batch is larger.
const scanBytes = 1 << 20

// checkOnce verifies the pieces that overlap the positions [pos, end), if they were written before the log was opened
// and have not been verified through h yet. checkSparse does so for a sparse segment.
func (x *segmentReader) checkOnce(v *View, h *handle, pos, end int64) error {
	piece := x.shared.verifiedBytes
	for k := pos / piece; k*piece < min(end, x.seg.unverifiedBytes); k++ {
		if h.checked[k].Load() > 0 {
			continue
		}
		if err := x.checkPiece(v, k*piece, min((k+1)*piece, x.seg.unverifiedBytes, x.size)); err != nil {
			return err
		}
		h.checked[k].Add(1)
	}
	return nil
}

// checkAll verifies every batch of the segment, its end offset and, if it is sparse, its offset checksum.
func (x *segmentReader) checkAll(v *View) error {
	x.seg.ref.Acquire() // for y, which releases it; cannot fail because x pins the segment
	// Include the chunks: the end of an imported segment may be only in memory.
	y := &segmentReader{shared: x.shared, seg: x.seg, entries: x.entries, entriesFrom: x.entriesFrom, size: x.size,
		sendable: x.size, info: x.info, rolled: true, chunks: x.chunks, states: make([]chunkState, len(x.chunks))}
	y.class, y.awaited = x.class, x.awaited
	defer y.close()
	return y.verify(v, x.info, func(int) bool { return true }, nil)
}

// checkPiece verifies all batches that overlap the positions [from, to). It reads from the given chunks where they
// apply, and otherwise from the file.
func (x *segmentReader) checkPiece(v *View, from, to int64, memory ...*chunk) error {
	size := x.size
	if len(memory) == 0 {
		size = min(size, x.seg.unverifiedBytes) // later bytes may not be in the file yet
	}
	x.seg.ref.Acquire() // for y, which releases it; cannot fail because the segment is pinned
	y := &segmentReader{shared: x.shared, seg: x.seg, entries: x.entries, entriesFrom: x.entriesFrom, size: size,
		sendable: size, info: x.info, rolled: x.rolled, chunks: memory, states: make([]chunkState, len(memory))}
	y.class, y.awaited = x.class, x.awaited
	defer y.close()
	e, err := y.lookup(func(e indexEntry) bool { return int64(e.pos) <= from })
	if err != nil {
		return err
	}
	pos, at := int64(e.pos), scanPosition{next: x.seg.base + int64(e.rel), sparse: x.info.Sparse}
	buf := x.shared.host.Buffers.Get(int(min(to-pos, scanBytes)))
	defer func() { buf.Release() }()
	for pos < to {
		b, err := y.header(pos)
		if err != nil {
			return err
		}
		if batchEnd := pos + int64(b.Size()); batchEnd <= from && b.BaseOffset == at.next {
			pos, at.next = batchEnd, b.LastOffset()+1
			continue
		}
		n := max(b.Size(), int(min(to-pos, scanBytes)))
		if n > len(buf.Bytes()) {
			buf.Release()
			buf = x.shared.host.Buffers.Get(n)
		}
		if err := y.read(buf.Bytes()[:n], pos); err != nil {
			return err
		}
		done, err := v.verifyBatches(buf.Bytes()[:n], &at)
		if err != nil {
			return x.corrupt(pos+int64(done), err)
		}
		pos += int64(done)
	}
	return nil
}

var errEpoch = errors.New("its leader epoch does not match its offsets")

// verifyBatches checks the offsets, CRC and leader epoch of the batches in b, advances c, and returns the length of the
// valid prefix. An incomplete batch at the end of b is an error only if it is the first.
func (v *View) verifyBatches(b []byte, c *scanPosition) (int, error) {
	at := 0
	for len(b)-at >= batch.HeaderSize {
		h, err := batch.Parse(b[at:])
		misplaced := h.BaseOffset < c.next || (!c.sparse && h.BaseOffset != c.next)
		if err == nil && (misplaced || h.LastOffsetDelta < 0) {
			err = fmt.Errorf("it has offset %d instead of %d", h.BaseOffset, c.next)
		}
		if err != nil {
			return at, err
		}
		if h.Size() > len(b)-at {
			break
		}
		if err := batch.CheckCRC(b[at : at+h.Size()]); err != nil {
			return at, err
		}
		if !v.epochMatches(&h) {
			return at, errEpoch
		}
		c.advance(&h, b[at:])
		at += h.Size()
	}
	if at == 0 {
		return 0, errors.New("it is truncated")
	}
	return at, nil
}
