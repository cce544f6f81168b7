package share

import (
	"iter"
	"sort"

	"millrace/node/host"
	"millrace/partition/queue"
)

// Want is what a fetch asks of a queue.
type Want struct {
	// Log is the part of the partition that may be delivered.
	Log     Span
	Records int64
	// Exact is the acquire mode record_limit. Otherwise the delivery goes on to the end of the last batch.
	Exact bool
}

// Plan is the offsets that a fetch should read. Only one plan of a queue may be between Pick and Take.
type Plan struct {
	// Deliveries ascend. They have the counts that the records will have.
	Deliveries []Delivery
	Records    int64
	// Isolated is set for records near the delivery limit, which should not share a response with others.
	Isolated bool
	// ReadKeys is the offsets whose keys the fetch should read for Learn. They follow the deliveries.
	ReadKeys Span

	// reach is the end of the available offsets that continue the last delivery.
	reach int64
	// logEnd is the end of the offsets whose keys could be read.
	logEnd int64
	exact  bool
	// more is set if records are due that the plan leaves out.
	more       bool
	generation int
	order      *keyOrder
}

// Empty reports that a fetch has nothing to read.
func (p *Plan) Empty() bool { return p.Records == 0 && p.ReadKeys.Len() == 0 }

// candidate is a span that is due, with the number of its deliveries so far.
type candidate struct {
	Span
	count  int16
	origin Span
	// expired is set if the last delivery ended with its lock.
	expired bool
}

// largeDelivery is the size above which a delivery whose lock has expired is taken to have been too much work.
const largeDelivery = 32

// TooManyRanges reports that the replicated state is at its limit. No records from its Next on are delivered.
func (q *Queue) TooManyRanges() bool {
	return q.applied != nil && q.config.MaxRanges > 0 && q.applied.Len() >= q.config.MaxRanges
}

// TooManyWaiting reports that the schedule is at its limit. No records after those in it are read. An ordered queue has HoldLimit instead.
func (q *Queue) TooManyWaiting() bool {
	return q.order == nil && q.config.MaxWaiting > 0 && q.waits.entries > q.config.MaxWaiting // one entry is the unread end of the log
}

// Unread returns the offset from which no record was delivered or found to be delayed.
func (q *Queue) Unread() int64 { return max(q.applied.Next, q.delayedEnd) }

// due yields what may be delivered now, in ascending order.
func (q *Queue) due(log Span, now host.Instant) iter.Seq[candidate] {
	return func(yield func(candidate) bool) {
		if q.TooManyRanges() {
			log.End = min(log.End, q.applied.Next)
		} else if q.TooManyWaiting() {
			log.End = min(log.End, q.Unread())
		}
		for span := range q.readableDue(log, now) {
			for part, r := range q.idle(span) {
				if r.State == queue.Available && !q.candidates(part, r, yield) {
					return
				}
			}
		}
	}
}

// candidates yields a part of an available range, divided by origin. It returns false once yield has.
func (q *Queue) candidates(part Span, r queue.Range, yield func(candidate) bool) bool {
	if r.Count == 0 {
		return yield(candidate{Span: part})
	}
	for piece, origin := range q.origins.pieces(part) {
		c := candidate{piece, r.Count, Span{r.First, r.End}, r.Cause == queue.Expired}
		if origin != nil {
			c.origin = *origin
		}
		if !yield(c) {
			return false
		}
	}
	return true
}

// Pick plans a delivery. The plan has no records if there is nothing to deliver.
func (q *Queue) Pick(want Want, now host.Instant) Plan {
	if q.order != nil {
		return q.pickInOrder(want, now)
	}
	if q.cursor > want.Log.First {
		if p := q.pick(want, q.due(Span{q.cursor, want.Log.End}, now), now); p.Records > 0 {
			return p
		}
	}
	return q.pick(want, q.due(want.Log, now), now)
}

// pick plans a delivery of the first candidates, which ascend.
func (q *Queue) pick(want Want, candidates iter.Seq[candidate], now host.Instant) Plan {
	p := Plan{exact: want.Exact, generation: q.generation, order: q.order}
	if q.applied == nil || now < q.retryAt {
		return p
	}
	most := min(want.Records, q.config.MaxLocks-q.locked())
	limit := q.config.DeliveryLimit
	threshold := max(1, (limit+1)/2)
	var origin Span
	for c := range candidates {
		// Its member gets less from now on, but the same records would overload each other member in turn.
		if c.expired && c.origin.Len() > largeDelivery {
			p.exact = true
			most = min(most, max(1, c.origin.Len()>>(3*c.count)))
		}
		near, last := c.count >= threshold, c.count >= max(1, limit-1)
		if p.Records >= most || (p.Records > 0 && (last || near != p.Isolated || (p.Isolated && c.origin != origin))) {
			p.more = true
			break
		}
		if near && p.Records == 0 {
			p.Isolated, p.exact, origin = true, true, c.origin
			most = min(most, max(1, origin.Len()>>(c.count-threshold+1)))
			if last {
				most = 1
			}
		}
		p.reach = c.End
		c.End = c.First + min(c.Len(), most-p.Records)
		p.Records += c.Len()
		p.more = c.End < p.reach
		p.Deliveries = appendDelivery(p.Deliveries, Delivery{c.Span, c.count + 1})
	}
	return p
}

// Within returns the offsets of s that the plan delivers unless they are withheld, in ascending order.
func (p *Plan) Within(s Span) (spans []Span, records int64) {
	last := len(p.Deliveries) - 1
	for i := sort.Search(last, func(i int) bool { return p.Deliveries[i].End > s.First }); i <= last; i++ {
		d := p.Deliveries[i].Span
		if i == last && !p.exact {
			d.End = p.reach
		}
		d = Span{max(d.First, s.First), min(d.End, s.End)}
		if d.Len() <= 0 {
			break
		}
		spans = append(spans, d)
		records += d.Len()
	}
	return spans, records
}

// Read is what a fetch found when it read a plan.
type Read struct {
	// End is the offset up to which the plan was read. It may lie before or after the plan's end.
	End      int64
	withheld spanMap[withheld]
}

// withheld says why offsets are not delivered: they are archived for a cause, or else delayed.
type withheld struct {
	cause queue.Cause
	due   host.Instant
	// marker is set for a transaction marker that the response names as acquired.
	marker bool
}

// Skip archives offsets that have no record for the group.
func (r *Read) Skip(s Span, cause queue.Cause) {
	if s.Len() > 0 {
		r.withheld.set(s, withheld{cause: cause})
	}
}

// Marker archives a transaction marker like Skip, but has the response name it as acquired, as Kafka does. Java passes
// its offset to the commit callback, from which programs learn that a transaction was passed.
func (r *Read) Marker(s Span) { r.withheld.set(s, withheld{cause: queue.Gap, marker: true}) }

// named reports whether the response names offsets with this outcome as acquired.
func (w *withheld) named() bool { return w == nil || w.marker }

// Delay keeps records whose timestamp has not come. They may lie beyond the plan and beyond End.
func (r *Read) Delay(s Span, due host.Instant) { r.withheld.set(s, withheld{due: due}) }

// outcomes yields the offsets that a read decides, each with the reason not to deliver it or nil.
func (p *Plan) outcomes(r *Read) iter.Seq2[Delivery, *withheld] {
	return func(yield func(Delivery, *withheld) bool) {
		for i, d := range p.Deliveries {
			end := d.End
			if i == len(p.Deliveries)-1 {
				end = p.reach
			}
			for piece, why := range r.withheld.pieces(Span{d.First, min(end, r.End)}) {
				if why.named() && p.exact {
					piece.End = min(piece.End, d.End)
				}
				if piece.Len() > 0 && !yield(Delivery{piece, d.Count}, why) {
					return
				}
			}
		}
	}
}

// Delivers returns how many offsets the response would name after a read.
func (p *Plan) Delivers(r *Read) (n int64) {
	for d, why := range p.outcomes(r) {
		if why.named() {
			n += d.Len()
		}
	}
	return n
}

// Take returns the write that locks what was read for a member and archives what was skipped, or nil if there is neither.
func (q *Queue) Take(member string, p *Plan, r *Read) *Write {
	if !q.isCurrent(p) {
		return nil
	}
	w := q.newWrite()
	w.member = member
	q.advance(p, r)
	for d, why := range p.outcomes(r) {
		q.markRead(d.Span)
		switch {
		case why == nil:
			w.Deliveries = append(w.Deliveries, d)
			q.add(w, queue.Take, member, queue.Span{First: d.First, End: d.End})
		case why.cause != queue.NoCause:
			q.add(w, queue.Resolve, "", queue.Span{First: d.First, End: d.End, State: queue.Archived, Cause: why.cause})
			if why.marker {
				w.markers = append(w.markers, d)
			}
		}
	}
	for _, e := range r.withheld {
		if e.value.cause == queue.NoCause {
			q.delay(e.Span, e.value.due)
		} else if q.order != nil {
			q.archiveBehindKey(w, e.Span, e.value.cause)
		}
	}
	if len(w.Deliveries) > 0 {
		q.takes = append(q.takes, w)
	}
	return q.begin(w)
}

// advance moves the cursor past a plan if the backlog is large, and back to the start once new records have had their
// turn. Lowest first, records that keep falling due would starve those after them, and each would cost a read of its
// batch; in passes, a read serves all that fell due in the batch since the last pass.
func (q *Queue) advance(p *Plan, r *Read) {
	q.cursor = 0
	if n := len(p.Deliveries); n > 0 && len(q.waits.buckets) > 1 {
		if end := min(p.Deliveries[n-1].End, r.End); end <= q.Unread() {
			q.cursor = end
		}
	}
}

// delay makes the available records of a span wait for their timestamp, unless they wait longer for their back-off.
func (q *Queue) delay(s Span, due host.Instant) {
	if s.First >= q.Unread() && q.TooManyWaiting() {
		return
	}
	for _, e := range q.waits.slice(s) {
		if e.value.due() < due {
			q.setWait(e.Span, timestampAt(due))
			q.delayedEnd = max(q.delayedEnd, e.End)
		}
	}
}
