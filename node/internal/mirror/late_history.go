package mirror

import (
	"fmt"

	"millrace/node/internal/mirror/source"
	"millrace/partition"
	"millrace/partition/history"
)

// whyNotContinued returns why the offsets of a topic's source beyond the failover are not all that only the source has, or "".
func (s *syncer) whyNotContinued(w *watched) (string, error) {
	for i, p := range w.partitions {
		if fetched := offsetAt(w.cutover.Fetched, p.Index); w.ends[i] < fetched {
			return fmt.Sprintf("partition %d ends at offset %d there, but has had %d", p.Index, w.ends[i], fetched), nil
		}
		cut := offsetAt(w.cutover.Ends, p.Index)
		if cut == 0 {
			continue
		}
		differs, err := s.differsBelow(partition.ID{Topic: w.topic.ID, Index: p.Index}, p, cut)
		if err != nil {
			return "", err
		}
		if differs {
			return fmt.Sprintf("partition %d has other records below offset %d there", p.Index, cut), nil
		}
	}
	return "", nil
}

// differsBelow reports whether the recorded histories, or else the last batches, show that a partition and its source differ
// below an offset. If neither can, the fetch goes on: it only adds a lost topic.
func (s *syncer) differsBelow(id partition.ID, from source.Partition, cut int64) (bool, error) {
	logs, err := s.client.Histories(true, source.Position{Partition: from})
	if err != nil {
		return false, err
	}
	ours, unread := s.queryLog(logQuery{ID: id, Kind: queryHistory})
	if logs != nil && logs[0].Err == nil && unread == nil {
		c := history.Compare(ours.History.Until(cut), logs[0].History)
		if c.Conflicts() || c.Common >= cut {
			return c.Conflicts(), nil
		}
	}
	ours, unread = s.queryLog(logQuery{ID: id, Kind: queryBatch, Value: cut - 1})
	theirs, err := s.client.Read(from, cut-1, 1)
	if unread == nil && err == nil {
		if match := compareBatches(cut-1, ours.Batch, theirs); match != batchMissing {
			return match == batchesDiffer, nil
		}
	}
	return false, nil
}
