package share

import (
	"cmp"
	"slices"

	"millrace/node/host"
	"millrace/partition/queue"
)

// Delivery is a span of records that a member acquires, with their delivery count.
type Delivery struct {
	Span
	Count int16
}

// Write is a change of the replicated state. The caller proposes Actions as one entry and reports the outcome to Complete.
type Write struct {
	Actions []queue.Action
	// Deliveries are the records that a take is meant to lock.
	Deliveries []Delivery
	// Load, which the caller of Take may set, measures how long the member takes for the deliveries.
	Load *Load
	// Expired counts the records whose locks ran out, and Overdue those of them that this leader has delivered.
	Expired, Overdue int64

	// markers are the offsets of Read.Marker.
	markers    []Delivery
	generation int
	member     string
	abandoned  bool
	// unindexed is set if the offsets are missing from the index of keys, which relies on this write to archive them.
	unindexed bool
}

// Delivers reports whether a take has anything for the response.
func (w *Write) Delivers() bool { return len(w.Deliveries)+len(w.markers) > 0 }

// GivenUp counts the records that the write gives up without a dead letter.
func (w *Write) GivenUp() (records int64) {
	for _, a := range w.Actions {
		for _, s := range a.Spans {
			if s.State == queue.Archived && (s.Cause == queue.Rejected || s.Cause == queue.Exhausted) {
				records += s.End - s.First
			}
		}
	}
	return records
}

// Letters counts the records that the write gives up for the dead letter topic.
func (w *Write) Letters() (records int64) {
	for _, a := range w.Actions {
		for _, s := range a.Spans {
			if s.State == queue.Archiving {
				records += s.End - s.First
			}
		}
	}
	return records
}

func (q *Queue) newWrite() *Write { return &Write{generation: q.generation} }

// add appends a span to the write's action of a kind and owner.
func (q *Queue) add(w *Write, kind queue.Kind, owner string, s queue.Span) {
	i := slices.IndexFunc(w.Actions, func(a queue.Action) bool { return a.Kind == kind && a.Owner == owner })
	if i < 0 {
		i = len(w.Actions)
		w.Actions = append(w.Actions, queue.Action{Kind: kind, Group: q.applied.Group, Epoch: q.applied.Epoch, Owner: owner})
	}
	a := &w.Actions[i]
	if n := len(a.Spans); n > 0 {
		joined := s
		joined.First, joined.End = a.Spans[n-1].First, s.First
		if joined == a.Spans[n-1] {
			a.Spans[n-1].End = s.End
			return
		}
	}
	a.Spans = append(a.Spans, s)
}

// spans counts the spans of all actions.
func (w *Write) spans() (n int) {
	for _, a := range w.Actions {
		n += len(a.Spans)
	}
	return n
}

// begin makes the offsets of a write busy. It returns nil if the write changes nothing.
func (q *Queue) begin(w *Write) *Write {
	if len(w.Actions) == 0 {
		return nil
	}
	for _, a := range w.Actions {
		for _, s := range a.Spans {
			q.busy.set(Span{s.First, s.End}, struct{}{})
		}
	}
	return w
}

// Complete ends a write, which was applied or has failed. Update must have been called since. For a take it returns the records
// that may go to the member, whose locks begin now.
func (q *Queue) Complete(w *Write, applied bool, now host.Instant) (acquired []Delivery) {
	if w.generation != q.generation {
		return nil
	}
	q.takes = slices.DeleteFunc(q.takes, func(other *Write) bool { return other == w })
	if !applied {
		q.retryAt = now.Add(retryAfter)
		q.next = min(q.next, q.retryAt)
	}
	if !applied && w.unindexed {
		q.discardKeys(now)
	}
	for _, a := range w.Actions {
		for _, s := range a.Spans {
			q.busy.clear(Span{s.First, s.End})
			if applied && a.Kind == queue.Resolve {
				q.resolved(s, now)
			}
			if applied && a.Kind == queue.Renew {
				q.renewed(Span{s.First, s.End}, now)
			}
		}
	}
	acquired = q.beginLocks(w, applied, now)
	if w.abandoned || !applied {
		return nil
	}
	return withMarkers(acquired, w.markers)
}

// withMarkers merges two ascending lists of deliveries, and joins adjacent ones.
func withMarkers(acquired, markers []Delivery) (joined []Delivery) {
	if len(markers) == 0 {
		return acquired
	}
	all := slices.Concat(acquired, markers)
	slices.SortFunc(all, func(a, b Delivery) int { return cmp.Compare(a.First, b.First) })
	for _, d := range all {
		joined = appendDelivery(joined, d)
	}
	return joined
}

// appendDelivery appends a delivery, or extends the last one by it.
func appendDelivery(list []Delivery, d Delivery) []Delivery {
	if n := len(list); n > 0 && list[n-1].End == d.First && list[n-1].Count == d.Count {
		list[n-1].End = d.End
		return list
	}
	return append(list, d)
}

// resolved ends the locks of a span, and begins the back-off of the records that are available again.
func (q *Queue) resolved(s queue.Span, now host.Instant) {
	whole := Span{s.First, s.End}
	q.waits.clear(whole)
	// The applied state decides, not the span: a replay may have followed the write.
	for part, r := range q.ranges(whole) {
		switch {
		case r.State != queue.Available:
		case r.Until != 0:
			q.delayUntil(part, now.Add(timerLength(r)), now)
		case s.Undelivered || r.Count == 0:
			q.waits.set(part, noWait)
		default:
			q.backOff(part, r.Count, now)
		}
	}
	for _, l := range q.locks.pieces(whole) {
		if l != nil && s.State == queue.Available {
			q.setOrigin(l.origin)
		}
	}
	q.locks.clear(whole)
	if q.order != nil {
		q.keysResolved(s)
	}
}

// beginLocks starts the timers of what a take has locked. That can be less than it asked for, since the log start may have moved.
func (q *Queue) beginLocks(w *Write, applied bool, now host.Instant) (acquired []Delivery) {
	for _, d := range w.Deliveries {
		for part, r := range q.ranges(d.Span) {
			if r.State != queue.Locked || r.Owner != w.member {
				continue
			}
			acquired = append(acquired, Delivery{part, r.Count})
			w.Load.lock(part.Len(), now)
			for piece, origin := range q.origins.pieces(part) {
				l := lock{owner: w.member, deadline: now.Add(q.lockDuration(r)), origin: part, load: w.Load}
				if origin != nil && r.Count > 1 {
					l.origin = *origin
				}
				if w.abandoned || !applied {
					l.deadline, l.end = now, undelivered
				}
				q.setLock(piece, l)
			}
			q.waits.clear(part)
		}
	}
	return acquired
}
