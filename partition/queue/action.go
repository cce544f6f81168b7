package queue

import "math"

// Kind is the kind of an action.
type Kind uint8

// The kinds. Their numbers are stored.
const (
	// Open begins the queue at Start, unless it exists with the same or a newer epoch.
	Open Kind = iota
	// Take locks Available or never delivered records for Owner, and raises their count. Offsets that it skips beyond
	// Next become Available with count 0.
	Take
	// Resolve gives unfinished offsets, also beyond Next, the state of their span.
	Resolve
	// Again makes finished offsets Available with count 0. The start goes back if it must.
	Again
	// Reset is Open for an altered offset: nothing of the queue is remembered.
	Reset
	// Close deletes the queue, unless it has a newer epoch.
	Close
	// Archive makes Archiving offsets Archived: their dead letters are written.
	Archive
	// Renew gives the records that Owner has locked the timer of their span.
	Renew
)

// Span is the offsets from First up to, but not including, End.
type Span struct {
	First, End int64
	// State, Cause and Undelivered are for Resolve. State may not be Locked. Undelivered takes one from the count.
	State       State
	Cause       Cause
	Undelivered bool
	// Millis and Until are the timer for Take, Renew, and a Resolve to Available.
	Millis uint32
	Until  int64
}

// Action is one change of a queue.
type Action struct {
	Kind  Kind
	Group string
	// Epoch is compared with the queue's by Open, Reset and Close. The other kinds are ignored unless it is the queue's.
	Epoch Epoch
	// Start is for Open and Reset.
	Start int64
	// Owner is for Take and Renew. If a Resolve has one, only records that this owner has locked change.
	Owner string
	// Spans take effect in order. Ascending spans are the cheapest.
	Spans []Span
}

// Apply returns the queue after an action. It is total and pure: it ignores what does not fit, and then returns q
// itself. q may be nil, and the result is nil after Close.
func Apply(q *Queue, a Action) *Queue {
	order := 1
	if q != nil {
		order = a.Epoch.Compare(q.Epoch)
	}
	switch a.Kind {
	case Open, Reset:
		if order > 0 && a.Start >= 0 {
			return &Queue{Group: a.Group, Epoch: a.Epoch, Start: a.Start, Next: a.Start}
		}
	case Close:
		if order >= 0 {
			return nil
		}
	case Take, Resolve, Again, Archive, Renew:
		if q != nil && a.Epoch == q.Epoch {
			return a.edit(q)
		}
	}
	return q
}

// edit applies the spans, in one pass over the ranges for each ascending run.
func (a *Action) edit(q *Queue) *Queue {
	e := newEditor(q, len(a.Spans))
	for _, s := range a.Spans {
		if s.First < e.at && e.begun {
			e = newEditor(e.finish(), 1)
		}
		if s = a.clip(s, e.q); s.First >= s.End {
			continue
		}
		for e.skipTo(s.First); e.at < s.End; {
			r := e.next(s.End)
			e.replace(r, a.change(r, s))
		}
	}
	return e.finish()
}

// clip limits a span to the offsets that the action can change.
func (a *Action) clip(s Span, q *Queue) Span {
	if a.Kind == Resolve && (s.State == Locked || s.State > Archived || s.Cause > Aborted) {
		return Span{}
	}
	if a.Kind == Again {
		s.First = max(s.First, 0)
	} else {
		s.First = max(s.First, q.Start)
	}
	if a.Kind != Take && (a.Kind != Resolve || a.Owner != "") {
		s.End = min(s.End, q.Next)
	}
	return s
}

// change returns what the action makes of a range within a span.
func (a *Action) change(r Range, s Span) Range {
	switch {
	case a.Kind == Take && r.State == Available:
		r.State, r.Cause, r.Owner = Locked, NoCause, a.Owner
		r = r.withTimer(s)
		if r.Count < math.MaxInt16 {
			r.Count++
		}
	case a.Kind == Resolve && !r.State.Finished() && (a.Owner == "" || a.Owner == r.Owner):
		if s.Undelivered && r.Count > 0 {
			r.Count--
		}
		return r.resolved(s.State, s.Cause).withTimer(s)
	case a.Kind == Renew && r.State == Locked && r.Owner == a.Owner:
		return r.withTimer(s)
	case a.Kind == Again && r.State.Finished():
		return r.resolved(Available, NoCause)
	case a.Kind == Archive && r.State == Archiving:
		return r.resolved(Archived, r.Cause)
	}
	return r
}

// resolved returns the range in a state other than Locked, without the fields that this state does not have.
func (r Range) resolved(state State, cause Cause) Range {
	r.State, r.Cause, r.Owner = state, cause, ""
	r.Millis, r.Until = 0, 0
	if state.Finished() {
		r.Count = 0
	}
	if state == Acknowledged {
		r.Cause = NoCause
	}
	return r
}

// Trim archives the offsets below a log start, except those that wait for their dead letter. It returns q itself if
// there are none.
func Trim(q *Queue, logStart int64) *Queue {
	if q == nil || q.Start >= logStart {
		return q
	}
	e := newEditor(q, 1)
	for e.at < logStart {
		r := e.next(logStart)
		if r.State == Available || r.State == Locked {
			e.replace(r, r.resolved(Archived, Gap))
		} else {
			e.push(r)
		}
	}
	return e.finish()
}

// Rewind fits a queue to a log that may have lost its offsets from end on. All locks end, since their owners may hold
// records that no longer exist and whose offsets will be used again.
func Rewind(q *Queue, end int64) *Queue {
	e := newEditor(q, 0)
	for next := min(q.Next, end); e.at < next; {
		r := e.next(next)
		if r.State == Locked {
			r = r.resolved(Available, Expired)
		}
		e.push(r)
	}
	return e.build(min(q.Next, end))
}
