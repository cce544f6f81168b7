package partition

import (
	"errors"
	"slices"
)

// heldBy returns the offset ranges that sorted, disjoint segments cover. Adjacent ranges are merged.
func heldBy(segments []SegmentInfo) []OffsetRange { return appendHeld(nil, segments) }

// appendHeld is heldBy for segments that follow the ranges of out. It may extend the last of those in place.
func appendHeld(out []OffsetRange, segments []SegmentInfo) []OffsetRange {
	for i := range segments {
		s := &segments[i]
		switch {
		case s.Base == s.End:
		case len(out) > 0 && out[len(out)-1].End == s.Base:
			out[len(out)-1].End = s.End
		default:
			out = append(out, OffsetRange{s.Base, s.End})
		}
	}
	return out
}

// holesIn returns the parts of [start, end) that held does not cover. held must be sorted and disjoint.
func holesIn(start, end int64, held []OffsetRange) []OffsetRange {
	var out []OffsetRange
	for _, r := range held {
		if r.End <= start {
			continue
		}
		if r.Start > start {
			out = append(out, OffsetRange{start, min(r.Start, end)})
		}
		start = max(start, r.End)
	}
	if start < end {
		out = append(out, OffsetRange{start, end})
	}
	return out
}

// insertSegment puts a segment into its place in an ascending list.
func insertSegment(segments []SegmentInfo, s SegmentInfo) []SegmentInfo {
	i, _ := slices.BinarySearchFunc(segments, s.Base, compareForInsert)
	return slices.Insert(segments, i, s)
}

// withoutSegments deletes the replaced segments from segments, in place.
func withoutSegments(segments []SegmentInfo, replaced []*rolledSegment) []SegmentInfo {
	return slices.DeleteFunc(segments, func(s SegmentInfo) bool {
		return slices.ContainsFunc(replaced, func(r *rolledSegment) bool { return nameOf(&r.info) == nameOf(&s) })
	})
}

// compareForInsert compares an existing segment with the base offset of one to insert. An empty segment with the same
// base sorts first. That keeps the list sorted by End too, which the binary search by offset relies on.
func compareForInsert(a SegmentInfo, base int64) int {
	if a.Base == base && a.End == base {
		return -1
	}
	return compare(a.Base, base)
}

// Held returns the offset ranges that local segments cover, sorted and disjoint.
func (v *View) Held() []OffsetRange { return heldBy(v.infos()) }

// Holes returns the ranges of [LogStart, End) that are neither held nor in the object store, sorted and disjoint.
func (v *View) Holes() []OffsetRange {
	if v.Whole {
		return nil
	}
	return holesIn(v.PendingFrom(), v.End, v.Held())
}

// HasCorruptRange reports whether the log lacks records because a segment is corrupt.
func (v *View) HasCorruptRange() bool { return v.damaged && !v.Whole }

// infos describes the rolled segments, followed by the active one.
func (v *View) infos() []SegmentInfo {
	out := make([]SegmentInfo, v.Segments())
	for i := range out {
		out[i] = v.segment(i).info
	}
	return out
}

// Whole reports whether the published log has every offset between its start and its end, locally or in the object
// store.
func (l *Log) Whole() bool { return l.view.Load().Whole }

func (l *Log) isComplete() bool {
	n := len(l.rolled)
	if !l.hasHoles && (n == 0 || l.rolled[n-1].info.End == l.info.Base) {
		return l.firstBase() <= l.neededFrom()
	}
	return l.remote != nil && len(holesIn(l.neededFrom(), l.end, heldBy(l.segments()))) == 0
}

// MarkDamaged hides a corrupt segment from readers, after rolling it if it is active. Its range becomes a hole. It
// returns false if the segment is unknown, already marked, or active and empty, or if the log is closed or dropped. The
// file is kept until other files cover the whole range, since its valid batches may be the last copy.
func (l *Log) MarkDamaged(base, generation int64) bool {
	if l.dropped || l.closed {
		return false
	}
	if l.info.Base == base && l.info.Generation == generation {
		l.Roll()
	}
	i := slices.IndexFunc(l.rolled, func(r *rolledSegment) bool {
		return r.info.Base == base && r.info.Generation == generation
	})
	if i < 0 {
		return false
	}
	r := l.rolled[i]
	l.damaged = append(slices.Clip(l.damaged), r)
	l.setRolled(slices.Delete(slices.Clone(l.rolled), i, i+1))
	l.tail.discardChunks(r.seg)
	l.incarnation++
	l.dirty = true
	l.Publish()
	return true
}

// discardChunks removes a segment's chunks from future views.
func (t *tail) discardChunks(g *segment) {
	t.chunks = slices.DeleteFunc(slices.Clone(t.chunks), func(c *chunk) bool { return c.seg == g })
}

// releaseCorrupt schedules a corrupt file for deletion once each of its offsets is in another segment, a pending fill
// or the object store, or is below the log start.
func (l *Log) releaseCorrupt() {
	if len(l.damaged) == 0 {
		return
	}
	held := heldBy(l.plannedSegments(false))
	l.damaged = slices.DeleteFunc(slices.Clone(l.damaged), func(r *rolledSegment) bool {
		if len(holesIn(max(r.info.Base, l.neededFrom()), r.info.End, held)) > 0 {
			return false
		}
		l.awaitingCheckpoint = append(l.awaitingCheckpoint, r.seg)
		return true
	})
}

// discardFillsBelow removes the pending fills with End <= offset, and schedules their files for deletion.
func (l *Log) discardFillsBelow(offset int64) {
	l.fills = slices.DeleteFunc(slices.Clone(l.fills), func(f *pendingFill) bool {
		if f.info.End > offset {
			return false
		}
		l.awaitingCheckpoint = append(l.awaitingCheckpoint, f.seg)
		return true
	})
}

// commitFills adds the fills and compaction outputs of the now durable checkpoint to the rolled segments. It returns
// the segments that they replace, which the caller must release.
func (l *Log) commitFills() (replaced []*rolledSegment) {
	rolled, fills := l.rolled, l.fills[:0:0]
	for _, f := range l.fills {
		if !f.begun {
			fills = append(fills, f)
			continue
		}
		r := &rolledSegment{seg: f.seg, info: f.info, entriesFrom: f.info.Entries, aborted: f.aborted}
		if len(f.replaces) > 0 {
			rolled = slices.DeleteFunc(slices.Clone(rolled), func(old *rolledSegment) bool {
				gone := slices.ContainsFunc(f.replaces, func(r *rolledSegment) bool { return r.seg == old.seg })
				if gone {
					old.seg.charge.add(l.shared.compactionReplaced, old.info.Bytes)
					replaced = append(replaced, old)
					l.tail.discardChunks(old.seg)
				}
				return gone
			})
		}
		f.seg.charge.release()
		i, _ := slices.BinarySearchFunc(rolled, f.info.Base, func(a *rolledSegment, base int64) int {
			return compareForInsert(a.info, base)
		})
		rolled = slices.Insert(slices.Clone(rolled), i, r)
	}
	if l.compaction != nil && l.compaction.begun {
		l.marks, l.compaction = l.compaction.marks, nil
	}
	if len(fills) == len(l.fills) {
		return nil
	}
	l.fills = fills
	l.setRolled(rolled)
	return replaced
}

// reportCorrupt calls Options.OnCorrupt, if set, for segment i of v if err is ErrCorrupt.
func (l *Log) reportCorrupt(v *View, i int, err error) {
	if l.shared.o.OnCorrupt != nil && errors.Is(err, ErrCorrupt) {
		s := v.segment(i)
		l.shared.o.OnCorrupt(l.id, s.info.Base, s.info.Generation)
	}
}
