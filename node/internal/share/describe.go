package share

import (
	"iter"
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
	// BehindKey is set if each record of an available range waits for another of its key. DueIn is 0 then.
	BehindKey bool
}

// Ranges describes the offsets of a span from the start up to the last one that was delivered or found to wait.
func (q *Queue) Ranges(within Span, now host.Instant) iter.Seq[RangeStatus] {
	return func(yield func(RangeStatus) bool) {
		if q.applied == nil {
			return
		}
		end := q.Unread()
		if q.order != nil {
			end = max(end, q.order.known)
		}
		for part, r := range q.ranges(Span{within.First, min(within.End, end)}) {
			if !q.describe(part, r, now, yield) {
				return
			}
		}
	}
}

// describe yields a part of a range, divided by its timers. It returns false once yield has.
func (q *Queue) describe(part Span, r queue.Range, now host.Instant, yield func(RangeStatus) bool) bool {
	if r.State == queue.Available {
		for piece, w := range q.waits.within(part, nil) {
			r.First, r.End = piece.First, piece.End
			s := RangeStatus{Range: r, BehindKey: w.isBehindKey()}
			if w.due() > now && !s.BehindKey {
				s.DueIn, s.ByTimestamp = w.due().Sub(now), w.byTimestamp()
			}
			if !yield(s) {
				return false
			}
		}
		return true
	}
	for piece, l := range q.locks.pieces(part) {
		r.First, r.End = piece.First, piece.End
		s := RangeStatus{Range: r}
		if l != nil && r.State == queue.Locked {
			s.LockLeft, s.Inherited = max(l.deadline.Sub(now), 0), l.inherited
		}
		if !yield(s) {
			return false
		}
	}
	return true
}

// Delayed counts the records that wait for their back-off or their timestamp.
func (q *Queue) Delayed(now host.Instant) int64 {
	return q.waits.pending(now).delayed
}
