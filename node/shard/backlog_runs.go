package shard

import "slices"

// This file arranges a backlog into runs of one partition, which can be staged.

// arrangeBacklog returns how many requests to propose now. That is 0 while they wait for a round of the WriteScheduler.
func (r *replica) arrangeBacklog() int {
	a, all := &r.admitter, len(r.admitter.backlog)
	if r.machine != nil || r.o.NoStaging {
		return all
	}
	inRounds := r.wal.Shortage().Bytes > 0
	switch {
	case inRounds && r.awaitsRound():
		return 0
	case all == 1 || r.throttleAllows(a.backlog) < all: // under the throttle, the order decides who waits
	case inRounds || a.backlogReaches(r.o.LargeBatch):
		a.sortRuns()
	}
	return all
}

// backlogCanGrow reports whether the backlog has a small batch whose run may become long enough to be staged. That is
// expected if its partition has recently had such a run, or if the clients keep enough in flight for each partition.
func (a *admitter) backlogCanGrow() bool {
	if len(a.backlog) >= maxRecords {
		return false
	}
	pending, small := a.inflight.bytes, false
	// A checkpoint empties changed, and its writes make the wait for a round longest.
	active := max(len(a.partitions.changed), len(a.partitions.lastCaptured))
	enough := active * a.o.LargeBatch / saturatedDivisor
	for _, q := range a.backlog {
		pending += len(q.batch.Bytes)
		if q.kind == kindBatch && len(q.batch.Bytes) < a.o.LargeBatch {
			if p := a.partitions.byID[q.partition]; p != nil && p.staging.large {
				return true
			}
			small = true
		}
	}
	return small && pending >= enough
}

// sortRuns makes the batches of each partition adjacent in the backlog.
// A partition's batches keep their order, and none passes a marker or a request of another kind. Only requests within
// the limit on in-flight bytes move, so that none is overtaken repeatedly.
func (a *admitter) sortRuns() {
	room, from := a.inflight.limit-a.inflight.bytes, 0
	for i, q := range a.backlog {
		room -= len(q.batch.Bytes)
		if q.kind == kindBatch && q.marker == nil && room > 0 {
			continue
		}
		sortByPartition(a.backlog[from:i])
		from = i + 1
	}
	sortByPartition(a.backlog[from:])
}

func sortByPartition(batches []*request) {
	slices.SortStableFunc(batches, func(a, b *request) int { return a.partition.Compare(b.partition) })
}
