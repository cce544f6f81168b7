package share

import (
	"slices"
	"time"

	"millrace/node/host"
	"millrace/partition/queue"
)

// inheritMargin is added to the end of an inherited timer. That end was computed before its write, and by the wall
// clock of another broker.
const inheritMargin = time.Second

// Times are what a worker without a session has chosen in place of the group's configs.
type Times struct {
	// Lock is 0 if none is chosen. A renewal then repeats the last one.
	Lock time.Duration `json:"lock,omitempty"`
	// Delay replaces the back-off of a release, unless it is nil.
	Delay *time.Duration `json:"delay,omitempty"`
}

// wallTime is a reading of the wall clock, in milliseconds since 1970.
type wallTime struct {
	millis int64
	at     host.Instant
}

// SetWall gives the queue the wall time. It must precede the Update with a new queue, and each use of chosen times.
func (q *Queue) SetWall(wall time.Time, now host.Instant) { q.wall = wallTime{wall.UnixMilli(), now} }

// timed returns a span with a timer that begins now.
func (q *Queue) timed(s queue.Span, d time.Duration) queue.Span {
	s.Millis = uint32(d.Milliseconds())
	s.Until = max(q.wall.millis+d.Milliseconds(), 1)
	return s
}

// timerLength returns the chosen lock or delay of a range, or 0.
func timerLength(r queue.Range) time.Duration { return time.Duration(r.Millis) * time.Millisecond }

// lockDuration returns the full length of the lock of a range.
func (q *Queue) lockDuration(r queue.Range) time.Duration {
	if r.Until != 0 {
		return timerLength(r)
	}
	return q.config.LockDuration
}

// inheritTimer continues a lock or delay that began under an earlier leader. Its length limits what is left, so that a
// wrong wall clock cannot hold a record for longer than that.
func (q *Queue) inheritTimer(r queue.Range) {
	left := min(max(r.Until-q.wall.millis+inheritMargin.Milliseconds(), 0), int64(r.Millis))
	s, end := Span{r.First, r.End}, q.wall.at.Add(time.Duration(left)*time.Millisecond)
	if r.State == queue.Locked {
		q.setLock(s, lock{owner: r.Owner, deadline: end, inherited: true, origin: s})
		return
	}
	q.setOrigin(s)
	q.delayUntil(s, end, q.wall.at)
}

// delayUntil schedules released records for the end of their chosen delay.
func (q *Queue) delayUntil(s Span, end, now host.Instant) {
	if end > now {
		q.setWait(s, backoffUntil(end))
	} else {
		q.waits.set(s, noWait)
	}
}

// ChooseLock sets the lock of a take that is not proposed yet.
func (q *Queue) ChooseLock(w *Write, d time.Duration) {
	for _, a := range w.Actions {
		if a.Kind != queue.Take {
			continue
		}
		for i, s := range a.Spans {
			a.Spans[i] = q.timed(s, d)
		}
	}
}

// chooseDelay sets the delay of the records that a write releases. Those at the delivery limit are given up regardless.
func (q *Queue) chooseDelay(w *Write, d time.Duration) {
	for _, a := range w.Actions {
		for i, s := range a.Spans {
			if s.State == queue.Available {
				a.Spans[i] = q.timed(s, d)
			}
		}
	}
}

// RenewalLock returns the chosen lock that acknowledgements renew for, or 0 if the group's config applies. Records
// whose locks differ all get the longest, since a response reports one duration.
func (q *Queue) RenewalLock(acks []Ack, t Times) time.Duration {
	if q.applied == nil || !slices.ContainsFunc(acks, func(a Ack) bool { return a.Type == Renew }) {
		return 0
	}
	if t.Lock > 0 {
		return t.Lock
	}
	var longest time.Duration
	chosen := false
	for _, a := range acks {
		for _, r := range q.ranges(a.Span) {
			chosen = chosen || r.Until != 0
			longest = max(longest, q.lockDuration(r))
		}
	}
	if !chosen {
		return 0
	}
	return longest
}

// renewed restarts the locks of a span whose renewal is applied.
func (q *Queue) renewed(s Span, now host.Instant) {
	var held []spanEntry[lock]
	for part, r := range q.ranges(s) {
		for piece, old := range q.locks.pieces(part) {
			if old != nil {
				l := *old
				l.deadline = now.Add(q.lockDuration(r))
				held = append(held, spanEntry[lock]{piece, l})
			}
		}
	}
	for _, e := range held {
		q.setLock(e.Span, e.value)
	}
}
