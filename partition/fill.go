package partition

import (
	"fmt"

	"millrace/internal/storage/iosched"
	"millrace/partition/batch"
)

// Fill builds a segment file for a hole from the batches of another replica or of a corrupt file. One task at a time
// may use it. Its offsets are neither readable nor held until the owner has accepted it (Log.Take) and the next
// checkpoint is durable.
type Fill struct {
	segmentBuilder
	hole OffsetRange
	// next is the offset after the range covered so far, or -1 if the fill is empty.
	next   int64
	epochs *View
}

// pendingFill is a file from a fill or compaction that the owner has accepted, and that waits for a durable checkpoint.
type pendingFill struct {
	seg  *segment
	info SegmentInfo
	// replaces lists the input segments if the file is the output of a compaction.
	replaces []*rolledSegment
	// aborted lists the aborted transactions whose markers are in the file.
	aborted []AbortedTransaction
	// begun is true if the pending checkpoint lists the file.
	begun bool
}

// StartFill starts a fill for a hole; it may end up covering only a prefix. Any task may call it. The fill must end
// with Log.Take or Abandon.
func (l *Log) StartFill(hole OffsetRange) *Fill {
	builder := segmentBuilder{log: l, class: iosched.Copy}
	return &Fill{segmentBuilder: builder, hole: hole, next: -1, epochs: l.view.Load()}
}

// Next returns the first offset of the hole that the fill does not cover yet.
func (f *Fill) Next() int64 { return max(f.next, f.hole.Start) }

// Bytes returns the number of bytes written.
func (f *Fill) Bytes() int64 { return f.info.Bytes }

// Full reports whether the fill has reached the end of the hole.
func (f *Fill) Full() bool { return f.next >= f.hole.End }

// Source copies the source segment's entry times, which retention needs, and its Sparse flag. Call it before Write.
func (f *Fill) Source(s SegmentInfo) {
	f.info.FirstWall, f.info.LastWall, f.info.Sparse = s.FirstWall, s.LastWall, s.Sparse
}

// Reach extends the fill to offset, but at most to the end of the hole, without adding batches. The caller asserts that
// compaction removed all records in [Next, offset) at the source. It has no effect unless the source is sparse.
func (f *Fill) Reach(offset int64) error {
	offset = min(offset, f.hole.End)
	if !f.info.Sparse || offset <= f.Next() {
		return nil
	}
	if f.seg == nil {
		if err := f.initSegment(f.hole.Start); err != nil {
			return err
		}
	}
	f.next, f.info.End = offset, offset
	return nil
}

// Agrees returns false only if the source s is sparse, the fill has the same size, and their offset checksums differ. A
// partial copy cannot be compared, and always agrees.
func (f *Fill) Agrees(s SegmentInfo) bool {
	return !s.Sparse || f.info.Bytes != s.Bytes || f.info.Sum == s.Sum
}

// Write appends the complete batches in b, after verifying the CRC, offsets and leader epoch of each. It ignores
// batches after the end of the hole. more reports whether part of the hole remains.
//
// ErrCorrupt leaves the fill unchanged. After a disk error the file's contents are unknown, so it is deleted and the
// fill is empty again.
func (f *Fill) Write(b []byte) (more bool, err error) {
	n, next, err := f.check(b)
	if err != nil {
		return false, fmt.Errorf("repair %v at offset %d: %w", f.log.id, f.Next(), err)
	}
	if n == 0 {
		err := f.Reach(next)
		return !f.Full(), err
	}
	if err := f.put(b[:n]); err != nil {
		f.abandon()
		f.next = -1
		return false, fmt.Errorf("repair %v: %w", f.log.id, err)
	}
	f.next, f.info.End = next, next
	return !f.Full(), nil
}

// misplaced reports whether a batch's offsets cannot continue a fill that ends at next (-1 if the fill is empty).
func (f *Fill) misplaced(h *batch.Header, next int64) bool {
	switch {
	case h.BaseOffset < 0 || h.LastOffsetDelta < 0:
		return true
	case f.info.Sparse:
		return h.BaseOffset < next || h.LastOffset() < f.hole.Start
	case next < 0:
		return h.BaseOffset > f.hole.Start || h.LastOffset() < f.hole.Start
	}
	return h.BaseOffset != next
}

// check verifies the batches of b that fall into the hole, and returns their total size and the offset after them.
func (f *Fill) check(b []byte) (n int, next int64, err error) {
	next = f.next
	for n < len(b) {
		h, err := batch.Parse(b[n:])
		if err == nil && f.info.Sparse && h.BaseOffset >= f.hole.End {
			return n, f.hole.End, nil // compaction removed the rest of the hole's offsets
		}
		switch {
		case err != nil:
			return 0, 0, fmt.Errorf("%w: %w", ErrCorrupt, err)
		case h.Size() > len(b)-n:
			return 0, 0, fmt.Errorf("truncated batch of %d bytes: %w", h.Size(), ErrCorrupt)
		case f.misplaced(&h, next):
			return 0, 0, fmt.Errorf("a batch has offsets %d to %d: %w", h.BaseOffset, h.LastOffset(), ErrCorrupt)
		case h.LastOffset() >= f.hole.End:
			return 0, 0, fmt.Errorf("a batch has offsets %d to %d, but the gap ends at %d: %w",
				h.BaseOffset, h.LastOffset(), f.hole.End, ErrCorrupt)
		case !f.epochs.epochMatches(&h):
			return 0, 0, fmt.Errorf("a batch at offset %d has leader epoch %d: %w", h.BaseOffset, h.LeaderEpoch, ErrCorrupt)
		case f.info.Bytes+int64(n+h.Size()) > maxSegmentBytes:
			return 0, 0, fmt.Errorf("segment exceeds the maximum size")
		}
		if err := batch.CheckCRC(b[n : n+h.Size()]); err != nil {
			return 0, 0, fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		n += h.Size()
		next = h.LastOffset() + 1
		if next >= f.hole.End {
			break
		}
	}
	return n, next, nil
}

// epochMatches reports whether a batch's leader epoch, which its CRC does not cover, agrees with the log's epoch
// history. It returns true for offsets outside that history.
func (v *View) epochMatches(h *batch.Header) bool {
	if len(v.Epochs) == 0 || h.BaseOffset < v.Epochs[0].Start || h.BaseOffset >= v.End {
		return true
	}
	return v.EpochOf(h.BaseOffset) == h.LeaderEpoch
}

// put writes verified batches, and starts the segment if they are the first.
func (f *Fill) put(b []byte) error {
	if f.seg == nil {
		h, err := batch.Parse(b)
		if err == nil && f.info.Sparse {
			h.BaseOffset = min(h.BaseOffset, f.hole.Start)
		}
		if err == nil {
			err = f.initSegment(h.BaseOffset)
		}
		if err != nil {
			return err
		}
	}
	return f.write(b)
}

// Finish syncs and closes the file and writes its index, after which the owner may Take the fill. It returns false if
// the fill is empty.
func (f *Fill) Finish() (bool, error) {
	if f.seg == nil {
		return false, nil
	}
	if err := f.finish(); err != nil {
		return false, err
	}
	return true, nil
}

// Abandon deletes the fill's file. It has no effect on an empty fill or after a successful Take.
func (f *Fill) Abandon() { f.abandon() }

// Take accepts a finished fill, whose offsets are held once the next checkpoint to begin is durable. It abandons the
// fill and returns false if the fill is entirely below the log start, overlaps a segment or pending fill, or was
// started on another Log, or if the log is closed or dropped. For an empty or unfinished fill it only returns false.
// Only the owner calls it.
func (l *Log) Take(f *Fill) bool {
	if f.seg == nil || f.file != nil {
		return false
	}
	if f.log != l || l.closed || l.dropped || f.info.End <= l.logStart || l.overlaps(f.info) {
		f.Abandon()
		return false
	}
	t := &pendingFill{seg: f.seg, info: f.info, aborted: f.aborted}
	f.seg = nil
	l.fills = append(l.fills[:len(l.fills):len(l.fills)], t)
	l.invalidateMarks(t.info.Base)
	l.dirty = true
	l.assertInvariants()
	return true
}

// overlaps reports whether s overlaps a segment or pending fill, or extends beyond the active segment's base offset.
func (l *Log) overlaps(s SegmentInfo) bool {
	for _, have := range l.segments() {
		overlaps := s.Base < have.End && have.Base < s.End
		if overlaps || s.End > l.info.Base {
			return true
		}
	}
	for _, f := range l.fills {
		if s.Base < f.info.End && f.info.Base < s.End {
			return true
		}
	}
	return false
}

// Wanted returns the holes for which no fill is pending. Only the owner calls it.
func (l *Log) Wanted() []OffsetRange {
	return holesIn(l.neededFrom(), l.end, heldBy(l.plannedSegments(false)))
}
