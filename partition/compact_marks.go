package partition

import "slices"

// Cleaned returns the offset below which the log is compacted.
func (v *View) Cleaned() int64 {
	if n := len(v.Marks); n > 0 {
		return max(v.LogStart, v.Marks[n-1].Offset)
	}
	return v.LogStart
}

// CompactionReach returns the offset below which a record may have caused the removal of an older one with its key. It
// is above Cleaned while a compaction is only partly installed. A prefix of the log that ends before it may lack keys.
func (v *View) CompactionReach() int64 { return max(v.Cleaned(), v.compactionReach) }

// Settled returns the offset below which this replica is compacted and all delete horizons have passed at time wall, so
// that consumers are no longer entitled to its tombstones. It returns 0 if the log has holes or corrupt files, or is
// dropped.
func (v *View) Settled(wall int64) (settled int64) {
	if !v.Whole || v.damaged || v.Dropped {
		return 0
	}
	for _, m := range v.Marks {
		if m.Horizon <= wall {
			settled = m.Offset
		}
	}
	return settled
}

// Incarnation returns an opaque number that changes when the log is reopened, loses records or is repaired, any of
// which may invalidate an earlier result of Settled or Cleaned.
func (v *View) Incarnation() int64 { return v.incarnation }

// marksBelow returns marks clamped to offset, for a log whose records from offset on are no longer known to be
// compacted.
func marksBelow(marks []CleanMark, offset int64) []CleanMark {
	n := 0
	for n < len(marks) && marks[n].Offset <= offset {
		n++
	}
	if n == len(marks) {
		return marks
	}
	out := slices.Clone(marks[:n+1])
	out[n].Offset = offset
	return out
}

// maxMarks limits the number of compaction marks. Beyond it, addMark merges two adjacent ones.
const maxMarks = 16

// addMark returns marks extended to offset with the given delete horizon. Of the marks whose horizon has passed at time
// wall, it keeps only the last. A later horizon than the given one is shortened to it: it comes from a longer
// delete.retention.ms or from a clock that was ahead, and would hold back all tombstones that follow.
func addMark(marks []CleanMark, offset, horizon, wall int64) []CleanMark {
	if n := len(marks); n > 0 {
		last := marks[n-1]
		if offset <= last.Offset && last.Horizon <= horizon {
			return marks
		}
		offset = max(offset, last.Offset)
	}
	var out []CleanMark
	for i, m := range marks {
		outdated := i+1 < len(marks) && marks[i+1].Horizon <= wall
		if !outdated && m.Horizon < horizon && m.Offset < offset {
			out = append(out, m)
		}
	}
	out = append(out, CleanMark{offset, horizon})
	if n := len(out); n > maxMarks {
		out = slices.Delete(out, n-3, n-2)
	}
	return out
}

// checkpointMarks returns the marks to store in a checkpoint. The last one is repeated if the compaction reach is
// beyond it, which changes nothing for a reader that only uses the marks.
func (l *Log) checkpointMarks() []CleanMark {
	marks := l.marks
	if l.compaction != nil && l.compaction.begun {
		marks = l.compaction.marks
	}
	n := len(marks)
	if n == 0 || l.compactionReach <= marks[n-1].Offset {
		return marks
	}
	return append(slices.Clip(marks), marks[n-1])
}

// restoreMarks is the inverse of checkpointMarks. The exact reach is not stored, but no compaction reads the active
// segment.
func (l *Log) restoreMarks(c *Checkpoint) {
	l.marks = slices.Clone(c.Marks)
	n := len(l.marks)
	switch {
	case n == 0:
	case n > 1 && l.marks[n-1] == l.marks[n-2]:
		l.marks = l.marks[:n-1]
		l.compactionReach = c.Segments[len(c.Segments)-1].Base
	default:
		l.compactionReach = l.marks[n-1].Offset
	}
}
