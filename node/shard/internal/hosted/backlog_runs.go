package hosted

import (
	"slices"

	"millrace/node/shard/internal/entry"
)

// This file arranges a backlog into runs of one partition, which can be staged.

// RunsCanGrow reports whether the backlog has a small batch whose run may become long enough to be staged. That is
// expected if its partition has recently had such a run, or if the clients keep enough in flight for each partition.
func (a *Admitter) RunsCanGrow() bool {
	if len(a.backlog) >= maxRecords {
		return false
	}
	pending, small := a.inflight.bytes, false
	// A checkpoint empties Partitions.changed, and its writes make the wait for a round of the write scheduler longest.
	active := max(len(a.partitions.changed), len(a.partitions.lastCaptured))
	enough := active * a.o.LargeBatch / saturatedDivisor
	for _, q := range a.backlog {
		pending += len(q.batch.Bytes)
		if q.kind == entry.KindBatch && len(q.batch.Bytes) < a.o.LargeBatch {
			if p := a.partitions.byID[q.partition]; p != nil && p.staging.large {
				return true
			}
			small = true
		}
	}
	return small && pending >= enough
}

// SortRuns makes the batches of each partition adjacent in the backlog.
// A partition's batches keep their order, and none passes a transaction marker or a request of another kind. Only
// requests within the limit on in-flight bytes move, so that none is overtaken repeatedly.
func (a *Admitter) SortRuns() {
	room, from := a.inflight.limit-a.inflight.bytes, 0
	for i, q := range a.backlog {
		room -= len(q.batch.Bytes)
		if q.kind == entry.KindBatch && q.marker == nil && room > 0 {
			continue
		}
		sortByPartition(a.backlog[from:i])
		from = i + 1
	}
	sortByPartition(a.backlog[from:])
}

func sortByPartition(batches []*Request) {
	slices.SortStableFunc(batches, func(a, b *Request) int { return a.partition.Compare(b.partition) })
}
