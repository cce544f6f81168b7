package share

import (
	"cmp"
	"slices"

	"millrace/node/host"
)

// turns makes the ready keys of an ordered queue take turns. A pass is the records that were ready when it was listed,
// so it has each key once, and the next record of that key waits for a later pass. If the lowest offset came first,
// a burst on a few keys would starve all keys after it.
//
// A pass only selects among the records that the schedule has as due, so it cannot break their order.
type turns struct {
	// next fills up the last plans of current. It is listed only once, so that current ends even if plans prefer
	// the lower offsets of next.
	current, next spanMap[struct{}]
}

// inTurn returns the due records whose turn it is, in ascending order: as many as wanted, if there are so many.
func (q *Queue) inTurn(log Span, records int64, now host.Instant) []candidate {
	t := &q.order.turns
	found, missing := q.dueIn(&t.current, log, records, now)
	if len(found) == 0 {
		t.current, t.next = t.next, nil
		found, missing = q.dueIn(&t.current, log, records, now)
	}
	if missing == 0 {
		return found
	}
	if t.next == nil {
		t.next = q.listPass(log, now)
	}
	more, _ := q.dueIn(&t.next, log, missing, now)
	found = append(found, more...)
	slices.SortFunc(found, func(a, b candidate) int { return cmp.Compare(a.First, b.First) })
	return found
}

// listPass returns the offsets that are due, apart from those of the current pass.
func (q *Queue) listPass(log Span, now host.Instant) (pass spanMap[struct{}]) {
	for due := range q.readableDue(log, now) {
		for piece, listed := range q.order.turns.current.pieces(due) {
			if listed == nil {
				pass = append(pass, spanEntry[struct{}]{Span: piece})
			}
		}
	}
	return pass
}

// dueIn returns the first due records of a pass, and how many it lacks. It drops the part of the pass before them.
func (q *Queue) dueIn(pass *spanMap[struct{}], log Span, records int64, now host.Instant) ([]candidate, int64) {
	var found []candidate
	for _, e := range *pass {
		for c := range q.due(Span{max(e.First, log.First), min(e.End, log.End)}, now) {
			if len(found) == 0 {
				(*pass)[0].First = c.First
			}
			c.End = min(c.End, c.First+records)
			found = append(found, c)
			records -= c.Len()
			if records == 0 {
				return found, 0
			}
		}
		if len(found) == 0 {
			*pass = (*pass)[1:]
		}
	}
	return found, records
}
