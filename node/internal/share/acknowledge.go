package share

import (
	"math"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/queue"
)

// AckType is the protocol's acknowledgement type.
type AckType int8

// The acknowledgement types.
const (
	Gap AckType = iota
	Accept
	Release
	Reject
	Renew
)

// Batch is an acknowledgement batch as a client sends it: one type for all offsets, or one for each.
type Batch = wire.ShareAcknowledgeRequestAcknowledgementBatch

// Ack acknowledges a span of records.
type Ack struct {
	Span
	Type AckType
}

// ParseAcks validates the batches of one partition. renew says whether the request may renew locks.
func ParseAcks(batches []Batch, renew bool) ([]Ack, wire.ErrorCode) {
	var acks []Ack
	last, overlap := int64(0), false
	for i, b := range batches {
		types := int64(len(b.AcknowledgeTypes))
		if b.FirstOffset < last || b.FirstOffset > b.LastOffset || b.LastOffset == math.MaxInt64 ||
			types == 0 || (types > 1 && b.LastOffset-b.FirstOffset != types-1) {
			return nil, wire.ErrInvalidRequest
		}
		overlap = overlap || (i > 0 && b.FirstOffset == last)
		last = b.LastOffset
		for j, t := range b.AcknowledgeTypes {
			a := Ack{Span{b.FirstOffset + int64(j), b.FirstOffset + int64(j) + 1}, AckType(t)}
			if a.Type < Gap || a.Type > Renew || (a.Type == Renew && !renew) {
				return nil, wire.ErrInvalidRequest
			}
			if types == 1 {
				a.End = b.LastOffset + 1
			}
			if n := len(acks); n > 0 && acks[n-1].End == a.First && acks[n-1].Type == a.Type {
				acks[n-1].End = a.End
			} else if n == maxAcks {
				return nil, wire.ErrInvalidRequest
			} else {
				acks = append(acks, a)
			}
		}
	}
	if overlap { // Kafka's validation lets this pass, and then finds the shared offset acknowledged
		return nil, wire.ErrInvalidRecordState
	}
	return acks, wire.ErrNone
}

// maxAcks limits the spans of one partition in a request.
const maxAcks = 1 << 16

// Acknowledge decides on a member's acknowledgements, which succeed or fail together. The write is nil if nothing has to be stored.
// repeated says that an earlier leader may have stored them already; records that are no longer locked then count as acknowledged
// if their state is the one asked for.
func (q *Queue) Acknowledge(member string, acks []Ack, repeated bool, now host.Instant) (*Write, wire.ErrorCode) {
	if q.applied == nil {
		return nil, wire.ErrUnknownTopicOrPartition
	}
	w := q.newWrite()
	var renewed []spanEntry[lock]
	for _, a := range acks {
		a.First = max(a.First, q.applied.Start)
		if a.Len() <= 0 {
			continue
		}
		if code := q.checkAck(member, a, repeated, now); code != wire.ErrNone {
			return nil, code
		}
		for piece, l := range q.locks.pieces(a.Span) {
			switch {
			case l == nil:
			case a.Type == Renew:
				renewed = append(renewed, spanEntry[lock]{piece, *l})
			default:
				for part, r := range q.ranges(piece) {
					q.add(w, queue.Resolve, l.owner, q.acknowledged(part, r.Count, a.Type))
				}
			}
		}
	}
	for _, e := range renewed {
		e.value.deadline = now.Add(q.config.LockDuration)
		q.setLock(e.Span, e.value)
	}
	q.measure(acks, now)
	return q.begin(w), wire.ErrNone
}

// measure reports valid acknowledgements to the loads of their records.
func (q *Queue) measure(acks []Ack, now host.Instant) {
	for _, a := range acks {
		for piece, l := range q.locks.pieces(a.Span) {
			if l != nil {
				l.load.acknowledge(piece.Len(), a.Type, &q.config, now)
			}
		}
	}
}

// withoutRecords reports whether offsets are finished and had no record. A response names transaction markers without
// locking them, so their acknowledgement must succeed. A large queue merges finished ranges and loses their causes;
// the client's word counts then.
func (q *Queue) withoutRecords(s Span, t AckType) bool {
	for _, r := range q.ranges(s) {
		gap := r.Cause == queue.Gap || t == Gap
		if !gap || !r.State.Finished() {
			return false
		}
	}
	return true
}

// checkAck returns NONE if the member holds all offsets of an acknowledgement.
func (q *Queue) checkAck(member string, a Ack, repeated bool, now host.Instant) wire.ErrorCode {
	if a.End > q.applied.Next && len(q.applied.Ranges) > 0 {
		return wire.ErrInvalidRequest
	}
	if a.End > q.applied.Next || q.busy.overlaps(a.Span) || (a.Type == Renew && !q.config.Renew) {
		return wire.ErrInvalidRecordState
	}
	for piece, l := range q.locks.pieces(a.Span) {
		if l == nil && repeated && a.Type != Renew && q.stored(piece, a.Type) {
			continue
		}
		if l == nil && q.withoutRecords(piece, a.Type) {
			continue
		}
		// A lock that this leader began belongs to a later delivery than a repeated acknowledgement.
		if l == nil || l.deadline <= now || (repeated && !l.inherited) {
			return wire.ErrInvalidRecordState
		}
		if l.owner != member {
			return wire.ErrInvalidRecordState
		}
	}
	return wire.ErrNone
}

// Refusal returns Kafka's message for acknowledgements that [Queue.Acknowledge] has just refused.
func (q *Queue) Refusal(member string, acks []Ack, now host.Instant) string {
	for _, a := range acks {
		a.First = max(a.First, q.applied.Start)
		if a.Len() <= 0 || q.checkAck(member, a, false, now) == wire.ErrNone {
			continue
		}
		switch {
		case a.End > q.applied.Next && len(q.applied.Ranges) == 0:
			return "Batch record not found. The request batch offsets are not found in the cache."
		case a.First >= q.applied.Next:
			return "Batch record not found. The first offset in request is past acquired records."
		case a.End > q.applied.Next:
			return "Batch record not found. The last offset in request is past acquired records."
		case a.Type == Renew && !q.config.Renew:
			return "Renewing acquisition locks is not enabled for the group."
		}
		for _, l := range q.locks.pieces(a.Span) {
			if l != nil && l.owner != member {
				return "Member is not the owner of batch record"
			}
		}
		break
	}
	return "The batch cannot be acknowledged. The batch is not in the acquired state."
}

// stored reports whether records are in the state that an acknowledgement leads to.
func (q *Queue) stored(s Span, t AckType) bool {
	for part, r := range q.ranges(s) {
		if q.withoutRecords(part, t) {
			continue
		}
		want := q.acknowledged(part, r.Count, t).State
		if r.State != want && (want != queue.Archiving || r.State != queue.Archived) {
			return false
		}
	}
	return true
}

// acknowledged returns what becomes of records that are acknowledged after their count-th delivery.
func (q *Queue) acknowledged(s Span, count int16, t AckType) queue.Span {
	switch t {
	case Accept:
		return queue.Span{First: s.First, End: s.End, State: queue.Acknowledged}
	case Release:
		return q.returned(s, count, queue.Released)
	case Reject:
		return q.discarded(s, queue.Rejected)
	}
	return queue.Span{First: s.First, End: s.End, State: queue.Archived, Cause: queue.Gap}
}
