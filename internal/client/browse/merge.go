package browse

import (
	"context"
	"slices"
	"time"
)

// precedes reports whether one time comes before another in the order of the search.
func (s *Search) precedes(a, b time.Time) bool {
	if s.backward() {
		return a.After(b)
	}
	return a.Before(b)
}

// merge takes up to n matches from the scans, by timestamp. It stops at a match that another partition may still
// precede, and sets awaited. Follow cannot come back to a match, so it gets them all once its budget is spent.
func (s *Search) merge(ctx context.Context, n int, spent bool) ([]Match, error) {
	var matches []Match
	var from []*scan
	var queues [][]Match
	s.awaited = nil
	for len(matches) < n {
		best := s.firstQueued()
		if best == nil {
			break
		}
		if s.Start != End || !spent {
			if s.awaited = s.mayPrecede(best.queue[0].Timestamp.Time); len(s.awaited) > 0 {
				break
			}
		}
		matches, from, queues = append(matches, best.queue[0]), append(from, best), append(queues, best.queue)
		best.queue = best.queue[1:]
	}
	outOfOrder, err := s.findOutOfOrder(ctx, matches, from)
	if err != nil || len(outOfOrder) > 0 {
		for i, c := range slices.Backward(from) {
			c.queue = queues[i]
		}
		s.awaited = outOfOrder
		return nil, err
	}
	s.totals.Matched += int64(len(matches))
	return matches, nil
}

// firstQueued returns the scan whose next match comes first, or nil.
func (s *Search) firstQueued() (best *scan) {
	for _, c := range s.scans {
		if len(c.queue) > 0 && (best == nil || s.precedes(c.queue[0].Timestamp.Time, best.queue[0].Timestamp.Time)) {
			best = c
		}
	}
	return best
}

// mayPrecede returns the scans that have not yet been searched as far as a time.
func (s *Search) mayPrecede(at time.Time) (scans []*scan) {
	for _, c := range s.scans {
		if c.hungry() && (!s.Selective() || c.reached.IsZero() || s.precedes(c.reached, at)) {
			scans = append(scans, c)
		}
	}
	return scans
}

// findOutOfOrder returns the scans whose unsearched records include one that is newer than the last of the matches.
// Producers choose timestamps, so the time that a scan has reached does not prove that, but the leaders' indexes do.
// They cannot find the oldest record, so this is only for a search that goes backward.
func (s *Search) findOutOfOrder(ctx context.Context, matches []Match, from []*scan) ([]*scan, error) {
	if s.Start != Newest || !s.Selective() || len(matches) == 0 {
		return nil, nil
	}
	// A partition with one of the matches stays in the order of its offsets, and has to report that match first.
	scans := slices.DeleteFunc(slices.Clone(s.scans), func(c *scan) bool {
		return !c.hungry() || slices.Contains(from, c)
	})
	var partitions []int32
	for _, c := range scans {
		partitions = append(partitions, c.partition)
	}
	newer, err := s.source.offsets(ctx, partitions, max(matches[len(matches)-1].Timestamp.UnixMilli()+1, 0))
	return slices.DeleteFunc(scans, func(c *scan) bool {
		offset, listed := newer[c.partition]
		return !listed || offset < 0 || offset >= c.high
	}), err
}
