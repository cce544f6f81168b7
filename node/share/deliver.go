package share

import (
	"iter"

	"millrace/node/host"
	"millrace/partition/queue"
)

// maxWaits limits the spans of delayed records. At the limit the leader reads no further until some are delivered.
const maxWaits = 10_000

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

	// reach is the end of the available offsets that continue the last delivery.
	reach      int64
	exact      bool
	generation int
}

// candidate is a span that is due, with the number of its deliveries so far.
type candidate struct {
	Span
	count  int16
	origin Span
}

// due yields what may be delivered now, in ascending order.
func (q *Queue) due(log Span, now host.Instant) iter.Seq[candidate] {
	return func(yield func(candidate) bool) {
		if q.applied.Full() {
			log.End = min(log.End, q.applied.Next)
		} else if n := len(q.waits); n >= maxWaits {
			log.End = min(log.End, max(q.applied.Next, q.waits[n-1].End))
		}
		for part, r := range q.idle(log) {
			if r.State != queue.Available {
				continue
			}
			for piece, w := range q.waits.pieces(part) {
				c := candidate{piece, r.Count, Span{r.First, r.End}}
				if w != nil && w.origin.Len() > 0 {
					c.origin = w.origin
				}
				if (w == nil || w.due <= now) && !yield(c) {
					return
				}
			}
		}
	}
}

// Pick plans a delivery. The plan has no records if there is nothing to deliver.
func (q *Queue) Pick(want Want, now host.Instant) Plan {
	p := Plan{exact: want.Exact, generation: q.generation}
	if q.applied == nil || now < q.retryAt {
		return p
	}
	most := min(want.Records, q.config.MaxLocks-q.locked())
	limit := q.config.DeliveryLimit
	threshold := max(2, (limit+1)/2)
	var origin Span
	for c := range q.due(want.Log, now) {
		near, last := limit > 2 && c.count >= threshold, limit > 2 && c.count >= limit-1
		if p.Records >= most || p.Records > 0 && (last || near != p.Isolated || p.Isolated && c.origin != origin) {
			break
		}
		if near && p.Records == 0 {
			p.Isolated, p.exact, origin = true, true, c.origin
			if most = min(most, max(1, origin.Len()>>(c.count-threshold+1))); last {
				most = 1
			}
		}
		p.reach = c.End
		c.End = c.First + min(c.Len(), most-p.Records)
		p.Records += c.Len()
		if n := len(p.Deliveries); n > 0 && p.Deliveries[n-1].End == c.First && p.Deliveries[n-1].Count == c.count+1 {
			p.Deliveries[n-1].End = c.End
		} else {
			p.Deliveries = append(p.Deliveries, Delivery{c.Span, c.count + 1})
		}
	}
	return p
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
}

// Skip archives offsets that have no record for the group.
func (r *Read) Skip(s Span, cause queue.Cause) {
	if s.Len() > 0 {
		r.withheld.set(s, withheld{cause: cause})
	}
}

// Delay keeps records whose timestamp has not come.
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
				if why == nil && p.exact {
					piece.End = min(piece.End, d.End)
				}
				if piece.Len() > 0 && !yield(Delivery{piece, d.Count}, why) {
					return
				}
			}
		}
	}
}

// Delivers returns how many records Take would lock after a read.
func (p *Plan) Delivers(r *Read) (n int64) {
	for d, why := range p.outcomes(r) {
		if why == nil {
			n += d.Len()
		}
	}
	return n
}

// Take returns the write that locks what was read for a member and archives what was skipped, or nil if there is neither.
func (q *Queue) Take(member string, p *Plan, r *Read) *Write {
	if p.generation != q.generation {
		return nil
	}
	w := q.newWrite()
	w.member = member
	for d, why := range p.outcomes(r) {
		switch {
		case why == nil:
			w.Deliveries = append(w.Deliveries, d)
			q.add(w, queue.Take, member, queue.Span{First: d.First, End: d.End})
		case why.cause != queue.NoCause:
			q.add(w, queue.Resolve, "", queue.Span{First: d.First, End: d.End, State: queue.Archived, Cause: why.cause})
		default:
			q.setWait(d.Span, wait{due: why.due, byTimestamp: true})
		}
	}
	if len(w.Deliveries) > 0 {
		q.takes = append(q.takes, w)
	}
	return q.begin(w)
}
