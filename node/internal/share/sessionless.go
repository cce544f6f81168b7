package share

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/queue"
)

// AcknowledgeSessionless is Acknowledge for a member of package httpmember, whose ID names one delivery.
//
// It succeeds only if the member holds every offset now. Kafka's rules also accept offsets below the start, which would
// report success for a record that another member has finished. The type Gap returns records that never reached a
// worker: their delivery does not count. INVALID_CONFIG means that the group does not allow renewals.
//
// LEADER_NOT_AVAILABLE asks for another attempt, since a write of these offsets is in flight. It may be a renewal,
// after which the member still holds them.
func (q *Queue) AcknowledgeSessionless(member string, acks []Ack, t Times, now host.Instant) (*Write, wire.ErrorCode) {
	for _, a := range acks {
		if a.Type == Renew && !q.config.Renew {
			return nil, wire.ErrInvalidConfig
		}
		if q.busy.overlaps(a.Span) {
			return nil, wire.ErrLeaderNotAvailable
		}
		if q.applied == nil || q.checkAck(member, a, false, now) != wire.ErrNone {
			return nil, wire.ErrInvalidRecordState
		}
		// checkAck passes offsets without a record, but a receipt for one is stale.
		for _, l := range q.locks.pieces(a.Span) {
			if l == nil && a.Type != Gap {
				return nil, wire.ErrInvalidRecordState
			}
		}
	}
	if d := q.RenewalLock(acks, t); d > 0 {
		return q.renewFor(member, acks, d)
	}
	if !slices.ContainsFunc(acks, func(a Ack) bool { return a.Type == Gap }) {
		w, code := q.Acknowledge(member, acks, false, now)
		if w != nil && t.Delay != nil {
			q.chooseDelay(w, *t.Delay)
		}
		return w, code
	}
	w := q.newWrite()
	for _, a := range acks {
		if a.Type != Gap {
			return nil, wire.ErrInvalidRequest
		}
		q.add(w, queue.Resolve, member, q.afterLock(a.Span, 0, lock{end: undelivered}))
	}
	return q.begin(w), wire.ErrNone
}

// FirstReturning returns the first offset that valid acknowledgements release for another delivery. A record at the
// delivery limit is given up instead.
func (q *Queue) FirstReturning(member string, acks []Ack, now host.Instant) (offset int64, found bool) {
	invalid := func(a Ack) bool { return q.checkAck(member, a, false, now) != wire.ErrNone }
	if q.applied == nil || slices.ContainsFunc(acks, invalid) {
		return 0, false
	}
	for _, a := range acks {
		for part, r := range q.ranges(a.Span) {
			if a.Type == Release && r.State == queue.Locked && r.Count < q.config.DeliveryLimit {
				return part.First, true
			}
		}
	}
	return 0, false
}

// renewFor returns the write that renews a member's locks for a chosen time.
func (q *Queue) renewFor(member string, acks []Ack, d time.Duration) (*Write, wire.ErrorCode) {
	w := q.newWrite()
	for _, a := range acks {
		if a.Type != Renew {
			return nil, wire.ErrInvalidRequest
		}
		q.add(w, queue.Renew, member, q.timed(queue.Span{First: a.First, End: a.End}, d))
	}
	return q.begin(w), wire.ErrNone
}

// Finished reports whether an open queue will deliver none of the acknowledged offsets again, short of a replay.
func (q *Queue) Finished(acks []Ack) bool {
	for _, a := range acks {
		for _, r := range q.ranges(a.Span) {
			if r.State == queue.Available || r.State == queue.Locked {
				return false
			}
		}
	}
	return true
}
