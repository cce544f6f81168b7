package queue

import "slices"

// detailedRanges is the number of ranges above which adjacent finished ranges are merged, whatever their outcomes.
const detailedRanges = 512

// editor copies a queue in one ascending pass, in which its user replaces ranges.
type editor struct {
	q *Queue
	// at is the first offset that is not copied yet. The ranges of q that end after it are rest, unread and tail.
	at         int64
	rest, tail []Range
	unread     []*page
	buffer     []Range // backs rest
	// The result is pages and out. paged is the sum of pages and unread.
	pages []*page
	out   []Range
	paged tally
	// spans is how many spans are expected, for the capacity of out.
	spans int
	// begun says that a range was read, changed that one was replaced by another.
	begun, changed bool
}

func newEditor(q *Queue, spans int) editor {
	if len(q.pages) > 0 {
		return editor{q: q, at: q.Start, unread: q.pages, tail: q.Ranges, paged: q.paged, spans: spans}
	}
	return editor{q: q, at: q.Start, rest: q.Ranges, spans: spans}
}

// skipTo copies everything below offset unchanged. Before the pass has begun, offset may be below the start.
func (e *editor) skipTo(offset int64) {
	e.at = min(e.at, offset)
	for e.at < offset {
		e.sharePages(offset)
		e.push(e.next(offset))
		if len(e.out) == 0 || e.at <= e.q.Start {
			continue
		}
		// These follow an unchanged range, so none of them merges.
		if n := len(e.rest) - len(rangesFrom(e.rest, offset)); n > 0 {
			e.out = append(e.out, e.rest[:n]...)
			e.at, e.rest = e.rest[n-1].End, e.rest[n:]
		}
	}
}

// sharePages takes over the pages that end before offset without decoding them. It does nothing if the first of them
// must be joined with what was written: because their ranges merge, or because that is too little for a page.
func (e *editor) sharePages(offset int64) {
	if len(e.unread) == 0 || e.at != e.unread[0].first || e.unread[0].end >= offset {
		return
	}
	var head Range
	e.unread[0].read(0, &head)
	n := len(e.out)
	if n == 0 && head.State.Finished() {
		return
	}
	if n > 0 && (n < pageRanges/4 || alike(&e.out[n-1], &head) || bothFinished(&e.out[n-1], &head)) {
		return
	}
	e.pack(n)
	shared := slices.Clip(e.unread[:pagesBelow(e.unread, offset-1)])
	if len(e.pages) == 0 {
		e.pages = shared
	} else {
		e.pages = append(e.pages, shared...)
	}
	e.at, e.unread = shared[len(shared)-1].end, e.unread[len(shared):]
}

// pack moves the first n written ranges into pages of even sizes.
func (e *editor) pack(n int) {
	if n == 0 {
		return
	}
	count := (n + pageRanges - 1) / pageRanges
	e.pages = slices.Grow(e.pages, count+len(e.unread))
	for i := range count {
		p := newPage(e.out[i*n/count : (i+1)*n/count])
		e.pages = append(e.pages, p)
		e.paged.add(p.tally, 1)
	}
	e.out = append(e.out[:0], e.out[n:]...)
}

// packLong limits the unpacked ranges of a large queue. The last ones stay, since new deliveries change them.
func (e *editor) packLong() {
	if len(e.out) >= 3*pageRanges {
		e.pack((len(e.out)/pageRanges - 1) * pageRanges)
	}
}

// refill reports whether q has more ranges, and makes rest begin with the next.
func (e *editor) refill() bool {
	switch {
	case len(e.rest) > 0:
	case len(e.unread) > 0:
		e.buffer = e.unread[0].appendTo(slices.Grow(e.buffer[:0], pageRanges))
		e.paged.add(e.unread[0].tally, -1)
		e.rest, e.unread = e.buffer, e.unread[1:]
		e.packLong()
	default:
		e.rest, e.tail = e.tail, nil
	}
	return len(e.rest) > 0
}

// next reads the longest uniform range from the current offset that ends at limit or before.
func (e *editor) next(limit int64) Range {
	r := Range{First: e.at, End: limit, State: Available}
	switch {
	case e.at < e.q.Start:
		r.End, r.State = min(limit, e.q.Start), Acknowledged
	case e.refill():
		r = e.rest[0]
		r.First = e.at
		if r.End > limit {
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
	case n == 0 && len(e.pages) == 0 && r.State.Finished():
	case n == 0:
		e.out = append(slices.Grow(e.out, len(e.rest)+2*e.spans+1), r)
	case alike(&e.out[n-1], &r):
		e.out[n-1].End = r.End
	case len(e.q.pages) > 0 && bothFinished(&e.out[n-1], &r):
		e.out[n-1] = Range{First: e.out[n-1].First, End: r.End, State: Acknowledged}
	default:
		e.out = append(e.out, r)
	}
}

func alike(a, b *Range) bool {
	if a.Until != b.Until || a.Millis != b.Millis {
		return false
	}
	return a.State == b.State && a.Count == b.Count && a.Cause == b.Cause && a.Owner == b.Owner
}

func bothFinished(a, b *Range) bool { return a.State.Finished() && b.State.Finished() }

// finish copies the rest. It returns the original queue if nothing was changed.
func (e *editor) finish() *Queue {
	if !e.changed {
		return e.q
	}
	e.skipTo(max(e.at, e.q.Next))
	return e.build(e.at)
}

// build makes a queue of the written ranges, which end at next. It has pages exactly if it has more than MaxRanges
// ranges, so that all replicas merge the same finished ranges.
func (e *editor) build(next int64) *Queue {
	for _, p := range e.unread {
		e.paged.add(p.tally, -1)
	}
	if len(e.out) > detailedRanges {
		e.out = mergeFinished(e.out)
	}
	q := &Queue{Group: e.q.Group, Epoch: e.q.Epoch, Start: next, Next: next, Ranges: e.out}
	if int(e.paged.ranges)+len(e.out) > MaxRanges {
		e.packLong()
		q.pages, q.paged, q.Ranges = e.pages, e.paged, slices.Clone(e.out)
		q.Start = q.pages[0].first
		return q
	}
	if len(e.pages) > 0 {
		q.Ranges = (&Queue{pages: e.pages, Ranges: e.out}).From(0)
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
		if last := &ranges[n-1]; bothFinished(last, &ranges[i]) {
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
