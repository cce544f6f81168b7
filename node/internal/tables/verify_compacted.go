package tables

import (
	"crypto/sha256"
	"slices"

	"millrace/node/internal/tables/commit"
	"millrace/partition"
	"millrace/partition/batch"
)

// skipCompactable keeps a window from reporting the superseded records and tombstones in a recorded gap as missing.
// Replicas compact independently, so the leader that wrote the rows may have dropped records that this one still has.
func (s *verifyStep) skipCompactable(w *verifyWindow, log *partition.Log) error {
	var candidates []expectedRow
	gaps := compactionGaps(s.state.Position, int32(w.partition))
	for _, r := range w.records {
		for len(gaps) > 0 && gaps[0].To <= r.offset {
			gaps = gaps[1:]
		}
		if !r.seen && len(gaps) > 0 && gaps[0].From <= r.offset {
			candidates = append(candidates, r)
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	view, f := log.View(), newCompactionFilter(candidates)
	if _, err := s.readCommitted(log, max(candidates[0].offset, view.LogStart), view.LastStable, f.visit); err != nil {
		return err
	}
	f.skipBefore(w.end)
	for i := range w.records {
		if len(candidates) > 0 && candidates[0].offset == w.records[i].offset {
			w.records[i].seen, candidates = candidates[0].seen, candidates[1:]
		}
	}
	return nil
}

// compactionGaps returns the ranges of a partition in which a table has recorded removals by compaction, in order.
// Gaps that it counts but no longer lists can be anywhere.
func compactionGaps(p commit.Position, partition int32) []commit.Gap {
	var listed int64
	for _, g := range p.Gaps {
		listed += g.Offsets()
	}
	if listed != p.Missing {
		return []commit.Gap{{Partition: partition, To: p.Of(partition).Next}}
	}
	isOther := func(g commit.Gap) bool { return g.Partition != partition || g.Removed == 0 }
	return slices.DeleteFunc(slices.Clone(p.Gaps), isOther)
}

// compactionFilter marks the records that compaction may remove as seen, from a second read of the log.
type compactionFilter struct {
	unread []expectedRow
	// latest has the records without a row that are the last of their key so far.
	latest map[[sha256.Size]byte]*expectedRow
}

func newCompactionFilter(records []expectedRow) *compactionFilter {
	return &compactionFilter{unread: records, latest: map[[sha256.Size]byte]*expectedRow{}}
}

// skipBefore marks the records that the log has dropped since the first read.
func (f *compactionFilter) skipBefore(offset int64) {
	for ; len(f.unread) > 0 && f.unread[0].offset < offset; f.unread = f.unread[1:] {
		f.unread[0].seen = true
	}
}

// visit reports whether later records can change the result.
func (f *compactionFilter) visit(r *batch.Record) bool {
	f.skipBefore(r.Offset)
	key := sha256.Sum256(r.Key)
	if earlier := f.latest[key]; earlier != nil && r.Key != nil {
		earlier.seen = true
		delete(f.latest, key)
	}
	if len(f.unread) > 0 && f.unread[0].offset == r.Offset {
		record := &f.unread[0]
		if r.Value == nil {
			record.seen = true
		} else if !record.seen && r.Key != nil {
			f.latest[key] = record
		}
		f.unread = f.unread[1:]
	}
	return len(f.unread) > 0 || len(f.latest) > 0
}
