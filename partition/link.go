package partition

import (
	"fmt"
	"slices"

	"millrace/node/host"
)

// Linkable reports whether every segment with Base < end and Bytes >= minBytes is rolled and covered by a durable
// checkpoint, as Fill.Link requires.
func (v *View) Linkable(end, minBytes int64) bool {
	counts := func(r *rolledSegment) bool { return r.info.Base < end && r.info.Bytes >= minBytes }
	blocks := func(r *rolledSegment) bool { return counts(r) && v.awaitsCheckpoint(r) }
	return !counts(&v.active) && !slices.ContainsFunc(v.rolled, blocks)
}

// RolledEnd returns the base offset of the active segment.
func (v *View) RolledEnd() int64 { return v.active.info.Base }

// awaitsCheckpoint reports whether a rolled segment's files may still change: recovery could truncate the segment, or
// its index may not be completely written.
func (v *View) awaitsCheckpoint(r *rolledSegment) bool {
	return (r.info.Generation == 0 && r.info.Base >= v.durableEnd.base) || r.entriesFrom < r.info.Entries
}

// Link fills the hole, or a prefix of it, by hard-linking a segment file of from, which is the same partition in
// another shard on this disk. If that is impossible it returns false, and the caller must copy the batches.
//
// A file that may still change is never linked. After a crash, from truncates the segment that its checkpoint lists as
// active, which would destroy records of this log too.
func (f *Fill) Link(from *Log, file SegmentInfo) (bool, error) {
	linker, ok := f.log.shared.host.Disk.(host.Linker)
	if !ok || f.seg != nil || file.vacant() || file.End > f.hole.End {
		return false, nil
	}
	// The file may begin before the hole only if the extra offsets are below the log start.
	if file.Base < f.hole.Start && f.hole.Start > f.log.View().LogStart {
		return false, nil
	}
	v := from.View()
	i := slices.IndexFunc(v.rolled, func(r *rolledSegment) bool { return nameOf(&r.info) == nameOf(&file) })
	if i < 0 || v.rolled[i].seg.overlong {
		return false, nil
	}
	r := v.rolled[i]
	if v.awaitsCheckpoint(r) || !r.seg.ref.Acquire() {
		return false, nil
	}
	defer r.seg.ref.Release()
	if err := f.initSegment(r.info.Base); err != nil {
		return false, err
	}
	generation := f.info.Generation
	f.info = r.info
	f.info.Generation, f.aborted = generation, r.aborted
	f.seg.exists, f.seg.unverifiedBytes = true, r.seg.unverifiedBytes
	f.seg.sparse = r.seg.sparse
	f.next = r.info.End
	err := linker.Link(r.seg.name+logSuffix, f.seg.name+logSuffix)
	if err == nil && r.info.Entries > 0 {
		err = linker.Link(r.seg.name+indexSuffix, f.seg.name+indexSuffix)
	}
	if err != nil {
		f.Abandon()
		f.next, f.info = -1, SegmentInfo{}
		f.log.shared.host.Log.Info("cannot hard-link a segment; copying it", "segment", r.seg.name, "reason",
			fmt.Sprint(err))
		return false, nil
	}
	return true, nil
}
