package queue

import (
	"iter"
	"slices"
	"sort"
)

// pageRanges is the most ranges in a page. A change of one offset decodes and encodes its page.
const pageRanges = 64

// tally sums up ranges.
type tally struct {
	ranges, bytes                 int32
	unfinished, locked, archiving int64
}

func tallyOf(ranges []Range) tally {
	t := tally{ranges: int32(len(ranges)), bytes: int32(rangeBytes * len(ranges))}
	for i := range ranges {
		r := &ranges[i]
		if r.Until != 0 {
			t.bytes += timerBytes
		}
		switch r.State {
		case Locked:
			t.locked += r.End - r.First
			t.bytes += int32(len(r.Owner))
		case Archiving:
			t.archiving += r.End - r.First
		case Acknowledged, Archived:
			continue
		}
		t.unfinished += r.End - r.First
	}
	return t
}

// add adds o if sign is 1, and subtracts it if sign is -1.
func (t *tally) add(o tally, sign int32) {
	t.ranges += sign * o.ranges
	t.bytes += sign * o.bytes
	t.unfinished += int64(sign) * o.unfinished
	t.locked += int64(sign) * o.locked
	t.archiving += int64(sign) * o.archiving
}

// page is consecutive ranges in about three bytes each. It is immutable, and exists only in memory.
type page struct {
	first, end int64
	tally
	// data has for each range: what appendRange writes | if Locked: owner b.
	data string
}

func newPage(ranges []Range) *page {
	b := make([]byte, 0, 8*pageRanges)
	for i := range ranges {
		b = appendRange(b, &ranges[i])
		if ranges[i].State == Locked {
			b = appendString(b, ranges[i].Owner)
		}
	}
	p := &page{first: ranges[0].First, end: ranges[len(ranges)-1].End, tally: tallyOf(ranges), data: string(b)}
	p.bytes = int32(len(b))
	return p
}

func (p *page) uvarint(at int) (value int64, next int) {
	for shift := 0; ; shift += 7 {
		c := p.data[at]
		at++
		value |= int64(c&0x7f) << shift
		if c < 0x80 {
			return value, at
		}
	}
}

// read replaces r by the range that follows it, which is encoded at a position. It returns the next position.
func (p *page) read(at int, r *Range) int {
	offsets, at := p.uvarint(at)
	state := p.data[at]
	at++
	var millis, until int64
	if state&flagTimer != 0 {
		state &^= flagTimer
		millis, at = p.uvarint(at)
		until, at = p.uvarint(at)
	}
	r.Millis, r.Until = uint32(millis), until
	count, at := p.uvarint(at)
	r.First, r.End = r.End, r.End+offsets
	r.State, r.Cause, r.Count, r.Owner = State(state&stateMask), Cause(state>>causeShift), int16(count), ""
	if r.State != Locked {
		return at
	}
	size, at := p.uvarint(at)
	r.Owner = p.data[at : at+int(size)]
	return at + int(size)
}

func (p *page) appendTo(ranges []Range) []Range {
	for at, r := 0, (Range{End: p.first}); at < len(p.data); {
		at = p.read(at, &r)
		ranges = append(ranges, r)
	}
	return ranges
}

// pagesBelow returns how many pages end at or before an offset.
func pagesBelow(pages []*page, offset int64) int {
	return sort.Search(len(pages), func(i int) bool { return pages[i].end > offset })
}

func rangesFrom(ranges []Range, offset int64) []Range {
	return ranges[sort.Search(len(ranges), func(i int) bool { return ranges[i].End > offset }):]
}

// Scan yields the ranges from the one that contains offset on: all for an offset below Start, none from Next on.
func (q *Queue) Scan(offset int64) iter.Seq[Range] {
	return func(yield func(Range) bool) {
		for _, p := range q.pages[pagesBelow(q.pages, offset):] {
			for at, r := 0, (Range{End: p.first}); at < len(p.data); {
				at = p.read(at, &r)
				if r.End > offset && !yield(r) {
					return
				}
			}
		}
		slices.Values(rangesFrom(q.Ranges, offset))(yield)
	}
}

// InFlight yields the Locked and Archiving ranges, without decoding the pages that have none.
func (q *Queue) InFlight(yield func(Range) bool) {
	visit := func(ranges []Range) bool {
		for _, r := range ranges {
			if (r.State == Locked || r.State == Archiving) && !yield(r) {
				return false
			}
		}
		return true
	}
	buffer := make([]Range, 0, pageRanges)
	for _, p := range q.pages {
		if p.locked+p.archiving > 0 && !visit(p.appendTo(buffer)) {
			return
		}
	}
	visit(q.Ranges)
}

// At returns the state of an offset.
func (q *Queue) At(offset int64) State {
	if offset < q.Start {
		return Acknowledged
	}
	for r := range q.Scan(offset) {
		return r.State
	}
	return Available
}

// NextUnfinished returns the first unfinished offset from one on.
func (q *Queue) NextUnfinished(offset int64) int64 {
	for r := range q.Scan(offset) {
		if !r.State.Finished() {
			return max(r.First, offset)
		}
	}
	return max(q.Next, offset)
}
