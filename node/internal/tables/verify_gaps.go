package tables

import (
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/node/internal/tables/commit"
)

// unrecordedGap has the offsets after a table's that the log has dropped. A table records them only when it continues.
type unrecordedGap struct {
	partition int32
	// logStart ends the deleted offsets. removed counts those that compaction has removed after it.
	logStart, removed int64
}

// findUnrecordedGaps adds the gap of a partition, if it has one.
func (s *verifyStep) findUnrecordedGaps(gaps []unrecordedGap, from verifySource) (_ []unrecordedGap, err error) {
	view, tableEnd := from.log.View(), s.state.Position.Of(from.Partition).Next
	gap := unrecordedGap{partition: from.Partition, logStart: min(view.LogStart, view.LastStable)}
	if s.state.Position.Mode == commit.Appends {
		if gap.removed, err = s.countRemoved(from.log, max(tableEnd, gap.logStart)); err != nil {
			return nil, fmt.Errorf("read partition %d: %w", from.Partition, err)
		}
	}
	if gap.logStart > tableEnd || gap.removed > 0 {
		gaps = append(gaps, gap)
	}
	return gaps, nil
}

// countUnrecordedGaps moves the offsets of gaps from a result's pending ones to its gaps.
func (s *verifyStep) countUnrecordedGaps(result *adminapi.TableComparison, gaps []unrecordedGap) error {
	if len(gaps) == 0 {
		return nil
	}
	// The table may have got the records since the page began, and the log may then have dropped them.
	now, err := s.table.Load()
	if err != nil {
		return err
	}
	for _, gap := range gaps {
		next := now.Position.Of(gap.partition).Next
		result.GapOffsets += max(gap.logStart-next, 0)
		if next == s.state.Position.Of(gap.partition).Next {
			result.GapOffsets += gap.removed
		}
	}
	result.Pending = max(result.Pending-result.GapOffsets, 0)
	result.UnacceptedOffsets = result.GapOffsets
	return nil
}
