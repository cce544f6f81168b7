package share

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/queue"
)

// AcknowledgeSessionless is Acknowledge for a member of package httpmember, whose ID names one delivery.
//
// It succeeds only if the member holds every offset now. Kafka's rules also accept offsets below the start, which would
// report success for a record that another member has finished. The type Gap returns records that never reached a
// worker: their delivery does not count. INVALID_CONFIG means that the group does not allow renewals.
func (q *Queue) AcknowledgeSessionless(member string, acks []Ack, now host.Instant) (*Write, wire.ErrorCode) {
	for _, a := range acks {
		if a.Type == Renew && !q.config.Renew {
			return nil, wire.ErrInvalidConfig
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
	if !slices.ContainsFunc(acks, func(a Ack) bool { return a.Type == Gap }) {
		return q.Acknowledge(member, acks, false, now)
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
