package share

import (
	"iter"
	"math"
	"slices"
	"sort"

	"millrace/node/host"
)

// wait is the instant from which records may be delivered. Its two lowest bits are flags, which keeps an entry of the
// schedule at 24 bytes.
type wait int64

const (
	// forTimestamp is set if the instant is the records' timestamp rather than the end of their back-off.
	forTimestamp wait = 1
	// behindKey is set while the records wait for others of their keys. They are not due then, whatever the instant.
	behindKey wait = 2
	waitFlags      = forTimestamp | behindKey
)

// noWait marks records that have no back-off, and whose timestamp is not known to lie ahead.
const noWait wait = math.MinInt64

func backoffUntil(due host.Instant) wait { return (wait(due) + waitFlags) &^ waitFlags }
func timestampAt(due host.Instant) wait  { return backoffUntil(due) | forTimestamp }

func (w wait) byTimestamp() bool { return w&forTimestamp != 0 }
func (w wait) isBehindKey() bool { return w&behindKey != 0 }

func (w wait) due() host.Instant {
	if w.isBehindKey() {
		return host.Never
	}
	return host.Instant(w &^ waitFlags)
}

// bucketEntries is the size of a bucket after a split. 256 entries fill a size class of the allocator.
const bucketEntries = 256

// schedule maps available offsets to their waits. It is ordered by offset and divided into buckets that know their
// next due time, so a search for due records skips the buckets without one.
type schedule struct {
	buckets []bucket // none is empty
	entries int
}

type bucket struct {
	waits spanMap[wait]
	// hasDue and notDue are valid before next.
	notDue
	hasDue bool
}

// notDue counts the offsets that wait for a due time, the first of which is next, and those that wait for their key.
type notDue struct {
	next               host.Instant
	delayed, behindKey int64
}

func newBucket(waits spanMap[wait]) bucket {
	return bucket{waits: waits, next: noWait.due()}
}

func (b *bucket) refresh(now host.Instant) {
	if now < b.next {
		return
	}
	b.notDue, b.hasDue = notDue{next: host.Never}, false
	for _, e := range b.waits {
		switch due := e.value.due(); {
		case e.value.isBehindKey():
			b.behindKey += e.Len()
		case due > now:
			b.next = min(b.next, due)
			b.delayed += e.Len()
		default:
			b.hasDue = true
		}
	}
}

// search returns the index of the first bucket that ends above an offset.
func (s *schedule) search(offset int64) int {
	return sort.Search(len(s.buckets), func(i int) bool {
		waits := s.buckets[i].waits
		return waits[len(waits)-1].End > offset
	})
}

// replace stores the changed entries of bucket i. It splits, joins or removes the bucket, so that memory stays
// proportional to the entries. The buckets before i keep their positions.
func (s *schedule) replace(i int, waits spanMap[wait]) {
	s.entries += len(waits) - len(s.buckets[i].waits)
	switch n := len(waits); {
	case n == 0:
		s.buckets = slices.Delete(s.buckets, i, i+1)
		return
	case n >= 2*bucketEntries:
		s.buckets = slices.Insert(s.buckets, i+1, newBucket(slices.Clone(waits[bucketEntries:])))
		waits = slices.Clone(waits[:bucketEntries])
	case i+1 < len(s.buckets) && n+len(s.buckets[i+1].waits) <= bucketEntries:
		waits = slices.Concat(waits, s.buckets[i+1].waits)
		s.buckets = slices.Delete(s.buckets, i+1, i+2)
	case n < len(s.buckets[i].waits) && n+16 < cap(waits)*3/4 && i+1 < len(s.buckets):
		waits = slices.Clone(waits)
	}
	s.buckets[i] = newBucket(waits)
}

func (s *schedule) clear(span Span) {
	for i := min(s.search(span.End), len(s.buckets)-1); i >= 0; i-- {
		waits := s.buckets[i].waits
		last := waits[0].First <= span.First
		if waits.overlaps(span) {
			waits.clear(span)
			s.replace(i, waits)
		}
		if last {
			return
		}
	}
}

// set maps the offsets of a span, which is not empty, to w.
func (s *schedule) set(span Span, w wait) {
	s.clear(span)
	i := max(min(s.search(span.First), len(s.buckets)-1), 0)
	if len(s.buckets) == 0 {
		s.buckets = []bucket{{}}
	}
	waits := s.buckets[i].waits
	waits.set(span, w)
	s.replace(i, waits)
}

// within yields the entries, cut to a span, of the buckets that pass a filter. The schedule must not change meanwhile.
func (s *schedule) within(span Span, filter func(*bucket) bool) iter.Seq2[Span, wait] {
	return func(yield func(Span, wait) bool) {
		for i := s.search(span.First); i < len(s.buckets) && span.Len() > 0; i++ {
			b := &s.buckets[i]
			if b.waits[0].First >= span.End {
				return
			}
			if filter != nil && !filter(b) {
				continue
			}
			for _, e := range b.waits[b.waits.search(span.First):] {
				if e.First >= span.End || !yield(Span{max(e.First, span.First), min(e.End, span.End)}, e.value) {
					return
				}
			}
		}
	}
}

// slice returns a copy of the entries within a span.
func (s *schedule) slice(span Span) (waits spanMap[wait]) {
	for piece, w := range s.within(span, nil) {
		waits = append(waits, spanEntry[wait]{piece, w})
	}
	return waits
}

// due yields the offsets of a span whose wait is over.
func (s *schedule) due(span Span, now host.Instant) iter.Seq[Span] {
	return func(yield func(Span) bool) {
		hasDue := func(b *bucket) bool {
			b.refresh(now)
			return b.hasDue
		}
		for piece, w := range s.within(span, hasDue) {
			if w.due() <= now && !yield(piece) {
				return
			}
		}
	}
}

// pending sums up the offsets that are not due.
func (s *schedule) pending(now host.Instant) notDue {
	sum := notDue{next: host.Never}
	for i := range s.buckets {
		b := &s.buckets[i]
		b.refresh(now)
		sum.delayed += b.delayed
		sum.behindKey += b.behindKey
		sum.next = min(sum.next, b.next)
	}
	return sum
}

// changeTimestamps replaces each wait for a timestamp by what change returns for it.
func (s *schedule) changeTimestamps(change func(wait) wait) {
	for i, b := range s.buckets {
		for j := range b.waits {
			if w := &b.waits[j].value; w.byTimestamp() {
				*w = change(*w&^behindKey) | *w&behindKey
			}
		}
		s.buckets[i] = newBucket(b.waits)
	}
}

// clearBehindKey removes that flag from an offset on. It builds the schedule anew, so that entries which only the flag
// kept apart merge.
func (s *schedule) clearBehindKey(from int64) {
	old := s.buckets
	*s = schedule{}
	for _, b := range old {
		for _, e := range b.waits {
			if e.First < from {
				s.set(Span{e.First, min(e.End, from)}, e.value)
			}
			if e.End > from {
				s.set(Span{max(e.First, from), e.End}, e.value&^behindKey)
			}
		}
	}
}
