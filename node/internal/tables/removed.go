package tables

import (
	"millrace/node/internal/tables/commit"
	"millrace/partition"
	"millrace/partition/batch"
)

// removedOffsets sums up the offsets without a record that a read of the log has passed. Compaction leaves many short
// runs of them, so they become one gap.
type removedOffsets struct {
	earlier commit.Gap
	// last is kept apart, because the read does not pass it if it stops at the record that follows.
	last commit.Gap
}

// add is a logVisitor.compacted.
func (r *removedOffsets) add(from, end int64) {
	r.earlier = r.gap(from)
	r.last = commit.Gap{From: from, To: end, Removed: end - from}
}

// gap returns the gap of a read that has stopped at next. Its Removed is 0 if there is none.
func (r *removedOffsets) gap(next int64) commit.Gap {
	switch {
	case r.last.Removed == 0 || r.last.To > next:
		return r.earlier
	case r.earlier.Removed == 0:
		return r.last
	}
	return commit.Gap{From: r.earlier.From, To: r.last.To, Removed: r.earlier.Removed + r.last.Removed}
}

// countRemoved returns how many offsets compaction has removed from a log, from an offset on.
func (s *Service) countRemoved(log *partition.Log, from int64) (int64, error) {
	view := log.View()
	from, end := max(from, view.LogStart), min(view.CompactionReach(), view.LastStable)
	if from >= end {
		return 0, nil
	}
	var removed removedOffsets
	v := logVisitor{record: func(*batch.Record) bool { return true }, compacted: removed.add}
	next, err := s.readLog(log, from, end, v)
	return removed.gap(next).Removed, err
}
