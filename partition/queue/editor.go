package queue

// detailedRanges is the number of ranges above which adjacent finished ranges are merged, whatever their outcomes.
const detailedRanges = 512

// editor copies a queue in one ascending pass, in which its user replaces ranges.
type editor struct {
	q *Queue
	// at is the first offset that is not copied yet; rest are the ranges of q that end after it.
	at   int64
	rest []Range
	out  []Range
	// spans is how many spans are expected, for the capacity of out.
	spans int
	// begun says that a range was read, changed that one was replaced by another.
	begun, changed bool
}

func newEditor(q *Queue, spans int) editor {
	return editor{q: q, at: q.Start, rest: q.Ranges, spans: spans}
}

// skipTo copies everything below offset unchanged. Before the pass has begun, offset may be below the start.
func (e *editor) skipTo(offset int64) {
	e.at = min(e.at, offset)
	for e.at < offset {
		e.push(e.next(offset))
	}
}

// next reads the longest uniform range from the current offset that ends at limit or before.
func (e *editor) next(limit int64) Range {
	r := Range{First: e.at, End: limit, State: Available}
	switch {
	case e.at < e.q.Start:
		r.End, r.State = min(limit, e.q.Start), Acknowledged
	case len(e.rest) > 0:
		r = e.rest[0]
		if r.First = e.at; r.End > limit {
			r.End = limit
		} else {
			e.rest = e.rest[1:]
		}
	}
	e.at, e.begun = r.End, true
	return r
}

// replace writes to in the place of from.
func (e *editor) replace(from, to Range) {
	e.changed = e.changed || from != to || to.End > e.q.Next
	e.push(to)
}

// push writes a range. Finished ranges at the front are dropped, which moves the start.
func (e *editor) push(r Range) {
	n := len(e.out)
	switch {
	case n == 0 && r.State.Finished():
	case n == 0:
		e.out = append(make([]Range, 0, len(e.rest)+2*e.spans+1), r)
	case alike(&e.out[n-1], &r):
		e.out[n-1].End = r.End
	default:
		e.out = append(e.out, r)
	}
}

func alike(a, b *Range) bool {
	return a.State == b.State && a.Count == b.Count && a.Cause == b.Cause && a.Owner == b.Owner
}

// finish copies the rest. It returns the original queue if nothing was changed.
func (e *editor) finish() *Queue {
	if !e.changed {
		return e.q
	}
	if e.at < e.q.Start {
		e.push(e.next(e.q.Start))
	}
	if len(e.rest) > 0 {
		e.push(e.next(e.rest[0].End))
	}
	for len(e.out) == 0 && len(e.rest) > 0 {
		e.push(e.next(e.rest[0].End))
	}
	e.out = append(e.out, e.rest...) // these were not alike before
	return e.build(max(e.at, e.q.Next))
}

// build makes a queue of the written ranges, which end at next.
func (e *editor) build(next int64) *Queue {
	q := &Queue{Group: e.q.Group, Epoch: e.q.Epoch, Start: next, Next: next, Ranges: e.out}
	if len(q.Ranges) > detailedRanges {
		q.Ranges = mergeFinished(q.Ranges)
	}
	if len(q.Ranges) > 0 {
		q.Start = q.Ranges[0].First
	}
	return q
}

// mergeFinished makes one Acknowledged range of each run of finished ranges, in place.
func mergeFinished(ranges []Range) []Range {
	n := 1
	for i := 1; i < len(ranges); i++ {
		if last := &ranges[n-1]; last.State.Finished() && ranges[i].State.Finished() {
			last.End, last.State, last.Cause = ranges[i].End, Acknowledged, NoCause
			continue
		}
		if n != i {
			ranges[n] = ranges[i]
		}
		n++
	}
	return ranges[:n]
}
