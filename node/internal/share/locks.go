package share

import (
	"slices"
	"time"

	"millrace/node/host"
	"millrace/partition/queue"
)

// ending is what it means when a lock reaches its deadline.
type ending uint8

const (
	expired      ending = iota
	sessionEnded        // the holder has left
	undelivered         // the holder never received the records
)

// lock is the timer of locked records.
type lock struct {
	owner    string
	deadline host.Instant
	end      ending
	// inherited is set for a lock that an earlier leader began.
	inherited bool
	// origin is the span in which the records were first delivered.
	origin Span
	load   *Load
}

func (q *Queue) setLock(s Span, l lock) {
	q.locks.set(s, l)
	q.next = min(q.next, l.deadline)
}

// Next returns when Expire must be called, and when delayed records may be due.
func (q *Queue) Next() host.Instant { return q.next }

// Expire returns the write that ends the locks whose deadline has passed, or nil.
func (q *Queue) Expire(now host.Instant) *Write {
	if now < q.next {
		return nil
	}
	q.next = q.retryAt
	if now < q.retryAt {
		return nil
	}
	q.next = q.waits.pending(now).next
	w := q.newWrite()
	for _, e := range q.locks {
		if e.value.deadline > now {
			q.next = min(q.next, e.value.deadline)
			continue
		}
		for part, r := range q.idle(e.Span) {
			q.add(w, queue.Resolve, e.value.owner, q.afterLock(part, r.Count, e.value))
			if e.value.end == expired {
				w.Expired += part.Len()
			}
			if e.value.end == expired && !e.value.inherited {
				w.Overdue += part.Len()
			}
			e.value.load.unlock(e.value.end)
		}
	}
	return q.begin(w)
}

// afterLock returns what becomes of records whose lock ends without an acknowledgement.
func (q *Queue) afterLock(s Span, count int16, l lock) queue.Span {
	if l.end == undelivered {
		return queue.Span{First: s.First, End: s.End, State: queue.Available, Undelivered: true}
	}
	cause := queue.Expired
	if l.end == sessionEnded {
		cause = queue.Released
	}
	if l.inherited {
		return queue.Span{First: s.First, End: s.End, State: queue.Available, Cause: cause}
	}
	return q.returned(s, count, cause)
}

// returned returns what becomes of records that come back after their count-th delivery.
func (q *Queue) returned(s Span, count int16, cause queue.Cause) queue.Span {
	if count >= q.config.DeliveryLimit {
		return q.discarded(s, queue.Exhausted)
	}
	return queue.Span{First: s.First, End: s.End, State: queue.Available, Cause: cause}
}

// discarded archives records, by way of the dead letter topic if the group has one.
func (q *Queue) discarded(s Span, cause queue.Cause) queue.Span {
	if q.config.DeadLetters {
		return queue.Span{First: s.First, End: s.End, State: queue.Archiving, Cause: cause}
	}
	return queue.Span{First: s.First, End: s.End, State: queue.Archived, Cause: cause}
}

// Held returns the holders for which selects returns true, and the number of records whose locks have not ended.
func (q *Queue) Held(selects func(member string) bool, now host.Instant) (members []string, records int64) {
	for _, e := range q.locks {
		if e.value.deadline > now && selects(e.value.owner) {
			members = append(members, e.value.owner)
			records += e.Len()
		}
	}
	slices.Sort(members)
	return slices.Compact(members), records
}

// Release makes the locks of a member whose session has ended due for Expire, including those of its takes in flight.
func (q *Queue) Release(member string, now host.Instant) {
	for i := range q.locks {
		if l := &q.locks[i].value; l.owner == member && l.deadline > now {
			l.deadline, l.end = now, sessionEnded
			q.next = min(q.next, now)
		}
	}
	for _, w := range q.takes {
		w.abandoned = w.abandoned || w.member == member
	}
}

// Abandon reports that the records of a take have not reached the member and never will. The delivery does not count.
func (q *Queue) Abandon(w *Write, now host.Instant) {
	if w.generation != q.generation || w.abandoned {
		return
	}
	w.abandoned = true
	if slices.Contains(q.takes, w) {
		return
	}
	var held []spanEntry[lock]
	for _, d := range w.Deliveries {
		for part, r := range q.idle(d.Span) {
			for piece, l := range q.locks.pieces(part) {
				if l != nil && l.owner == w.member && r.Count == d.Count {
					held = append(held, spanEntry[lock]{piece, *l})
				}
			}
		}
	}
	for _, e := range held {
		e.value.deadline, e.value.end = now, undelivered
		q.setLock(e.Span, e.value)
	}
}

// Extend postpones the deadlines of a member whose acknowledgements the broker will not read for a time.
func (q *Queue) Extend(member string, by time.Duration, now host.Instant) {
	for i := range q.locks {
		if l := &q.locks[i].value; l.owner == member && l.deadline > now {
			l.deadline = l.deadline.Add(by)
		}
	}
}

// Awaits reports whether a write is in flight, or a member for which present returns true holds a lock.
func (q *Queue) Awaits(present func(member string) bool) bool {
	return len(q.busy) > 0 || slices.ContainsFunc(q.locks, func(e spanEntry[lock]) bool { return present(e.value.owner) })
}

// locked counts the records that are locked or about to be, without those that are being acknowledged.
func (q *Queue) locked() (n int64) {
	for _, e := range q.locks {
		for piece, busy := range q.busy.pieces(e.Span) {
			if busy == nil {
				n += piece.Len()
			}
		}
	}
	for _, w := range q.takes {
		for _, d := range w.Deliveries {
			n += d.Len()
		}
	}
	return n
}
