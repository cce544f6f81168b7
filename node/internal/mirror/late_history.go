package mirror

import (
	"fmt"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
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
		// If nothing can be compared, the fetch goes on: it only adds a lost topic.
		match, _, err := s.compareBelow(partition.ID{Topic: w.topic.ID, Index: p.Index}, p, cut)
		if err != nil {
			return "", err
		}
		if match == batchesDiffer {
			return fmt.Sprintf("partition %d has other records below offset %d there", p.Index, cut), nil
		}
	}
	return "", nil
}

// compareBelow compares a partition and its source below an offset, by the recorded histories or else the last batches. The
// result is batchMissing if neither can tell. The histories have shown the offsets below proved to be equal.
func (s *syncer) compareBelow(id partition.ID, from source.Partition, cut int64) (_ batchMatch, proved int64, _ error) {
	logs, err := s.client.Histories(true, source.Position{Partition: from})
	if err != nil {
		return batchMissing, 0, err
	}
	ours, unread := s.queryLog(logQuery{ID: id, Kind: queryHistory})
	if logs != nil && logs[0].Err == nil && unread == nil {
		c := history.Compare(ours.History.Until(cut), logs[0].History)
		proved = c.Common
		switch {
		case c.Conflicts():
			return batchesDiffer, proved, nil
		case proved >= cut:
			return batchesEqual, proved, nil
		}
	}
	match, _, _ := s.prober(id, from)(cut - 1) // a batch that cannot be read counts as missing
	return match, proved, nil
}

// prober returns a function that compares the batches of a partition and its source at an offset.
func (s *syncer) prober(id partition.ID, from source.Partition) func(int64) (batchMatch, int64, error) {
	x := &comparison{client: s.client, from: from, read: func(offset int64) ([]byte, error) {
		a, err := s.queryLog(logQuery{ID: id, Kind: queryBatch, Value: offset})
		return a.Batch, err
	}}
	return x.probe
}

// rewriteCheck is the result of a search for records that a restored source has written below the failover. It holds while the
// source has the same ends and connections: a return to a snapshot breaks those.
type rewriteCheck struct {
	ends   []int64
	dialed host.Instant
	// offsets counts those at which the source may have other records.
	offsets int64
	// retryAt is set if some partition could not be compared.
	retryAt host.Instant
}

// watchRewrites returns the number of offsets below the failover at which a topic's source may have records of its own.
func (s *syncer) watchRewrites(w *watched) int64 {
	if len(w.partitions) == 0 {
		return 0
	}
	name, c := w.topic.Name, s.rewrites[w.topic.ID]
	due := c.retryAt != 0 && s.now() >= c.retryAt
	if due || c.dialed != s.client.Dialed() || !slices.Equal(c.ends, w.ends) {
		var err error
		if c, err = s.checkRewrites(w); err != nil {
			s.notef("topic %s cannot be compared with the source: %v", name, err)
			return s.Late[name]
		}
		if s.rewrites == nil {
			s.rewrites = map[catalog.ID]rewriteCheck{}
		}
		s.rewrites[w.topic.ID] = c
	}
	if c.offsets > 0 {
		reason := fmt.Sprintf("the source was restored, and may have other records at %d offsets: "+
			"stop its producers; a failback there sets those records aside", c.offsets)
		s.setTopicProblem(name, codeRewritten, reason)
	}
	return c.offsets
}

func (s *syncer) checkRewrites(w *watched) (rewriteCheck, error) {
	c := rewriteCheck{ends: w.ends, dialed: s.client.Dialed()}
	starts, err := s.client.Offsets(source.Earliest, w.partitions...)
	if err != nil {
		return c, err
	}
	for i, p := range w.partitions {
		id, end := partition.ID{Topic: w.topic.ID, Index: p.Index}, w.ends[i]
		cut := min(offsetAt(w.cutover.Ends, p.Index), end)
		shrunk := end < offsetAt(w.cutover.Fetched, p.Index)
		if shrunk { // it is unknown whether its late writes are still those that were fetched
			c.offsets += end - max(cut, min(starts[i], end))
		}
		if starts[i] >= cut {
			continue
		}
		match, proved, err := s.compareBelow(id, p, cut)
		if err != nil {
			return c, err
		}
		if match == batchMissing {
			c.retryAt = s.now().Add(time.Minute)
		}
		if match == batchesDiffer || (match == batchMissing && shrunk) {
			common, _ := equalUntil(max(proved, starts[i]), cut-1, s.prober(id, p)) // after an error, more offsets count
			c.offsets += max(cut-common, 1)
		}
	}
	return c, nil
}
