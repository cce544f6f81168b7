package share

import (
	"time"

	"millrace/node/host"
	"millrace/partition/queue"
)

// RangeStatus is a range of the replicated state with what only the leader knows of it.
type RangeStatus struct {
	queue.Range
	// LockLeft is the time until the lock of a locked range expires.
	LockLeft time.Duration
	// Inherited is set for a lock that an earlier leader began.
	Inherited bool
	// DueIn is the time until an available range may be delivered; 0 if it may be now.
	DueIn time.Duration
	// ByTimestamp is set if the range waits for its timestamp rather than for its back-off.
	ByTimestamp bool
}

// Ranges describes the offsets from the start up to the last one that was delivered or found to be delayed.
func (q *Queue) Ranges(now host.Instant) (list []RangeStatus) {
	if q.applied == nil {
		return nil
	}
	all := Span{q.applied.Start, q.applied.Next}
	if n := len(q.waits); n > 0 {
		all.End = max(all.End, q.waits[n-1].End)
	}
	for part, r := range q.ranges(all) {
		for piece, l := range q.locks.pieces(part) {
			for span, w := range q.waits.pieces(piece) {
				s := RangeStatus{Range: *r}
				s.First, s.End = span.First, span.End
				if l != nil && r.State == queue.Locked {
					s.LockLeft, s.Inherited = max(l.deadline.Sub(now), 0), l.inherited
				}
				if w != nil && r.State == queue.Available && w.due > now {
					s.DueIn, s.ByTimestamp = w.due.Sub(now), w.byTimestamp
				}
				list = append(list, s)
			}
		}
	}
	return list
}

// Delayed counts the records that wait for their back-off or their timestamp.
func (q *Queue) Delayed(now host.Instant) (n int64) {
	for _, e := range q.waits {
		if e.value.due > now {
			n += e.Len()
		}
	}
	return n
}
