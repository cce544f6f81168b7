package share

import (
	"cmp"
	"slices"

	"millrace/node/host"
)

// KeyHold is a reason for which an ordered queue reads no further keys, and so delivers nothing after some offset.
type KeyHold uint8

// The reasons.
const (
	NoHold KeyHold = iota
	// HoldLimit means that Config.MaxWaiting records wait.
	HoldLimit
	// HoldBarrier means that a batch cannot be inspected.
	HoldBarrier
	// HoldAbsent means that a record which is locked or waits for its dead letter is no longer in the log.
	HoldAbsent
	// HoldMemory means that waiting records fill Config.MaxKeyBytes.
	HoldMemory
)

// KeysKnown returns the offset below which the keys of all unfinished records are known. The queue must be open and ordered.
func (q *Queue) KeysKnown() int64 { return q.applied.NextUnfinished(q.order.known) }

// KeyHold returns why no further keys are read, with the offset of the first record that this concerns.
func (q *Queue) KeyHold(logStart int64, now host.Instant) (KeyHold, int64) {
	o := q.order
	if o == nil {
		return NoHold, 0
	}
	next := q.KeysKnown()
	switch {
	case o.barrier.Len() > 0:
		return HoldBarrier, q.applied.NextUnfinished(o.barrier.First)
	case (next < logStart || (o.absent && next == o.known)) && q.inFlight(next):
		return HoldAbsent, next
	case q.atKeyLimit(now):
		return HoldLimit, next
	case o.outOfMemory && q.keysAbove(reportMark) && q.waiting(now) > 0:
		return HoldMemory, next
	}
	return NoHold, 0
}

// atKeyLimit stays true until keys are read without reaching the limit, or half of the records have gone. A key that moves takes
// the queue just below its limit with every record, and the report must not come and go with that.
func (q *Queue) atKeyLimit(now host.Instant) bool {
	limit, waiting := int64(q.config.MaxWaiting), q.waiting(now)
	return limit > 0 && (waiting >= limit || (q.order.filled && waiting > limit/2))
}

// BehindKey counts the records that wait for another record of their key.
func (q *Queue) BehindKey(now host.Instant) int64 {
	if q.order == nil {
		return 0
	}
	return q.waits.pending(now).behindKey
}

// Awaited returns what an offset that is behind its key waits for. before is the unfinished record of the key that precedes it, and
// current the one whose turn it is: the key's locked record, or else its first. If the offset is the first, both are the locked one.
func (q *Queue) Awaited(offset int64) (before, current int64) {
	x := &q.order.index
	own := x.search(offset)
	first, _ := x.first(x.records[own].key)
	before, current = -1, x.records[first].offset
	outOfTurn := x.chains[x.records[own].key].outOfTurn > 0
	for at := first; at < own || outOfTurn; at = int(x.records[at].next) {
		r := &x.records[at]
		if r.outOfTurn && outOfTurn {
			current, outOfTurn = r.offset, false
		}
		if at < own && !r.finished {
			before = r.offset
		}
		if r.next == 0 {
			break
		}
	}
	if before < 0 {
		before = current
	}
	return before, current
}

// WaitingKey is a key with more than one unfinished record.
type WaitingKey struct {
	// First is the offset of its first unfinished record, and Waiting counts those after it.
	First, Waiting int64
}

// MostWaiting returns up to n keys, those with the most waiting records first. The queue must be open and ordered.
func (q *Queue) MostWaiting(n int) (keys []WaitingKey) {
	x := &q.order.index
	for _, c := range x.chains { //host:ordered the order compares offsets, which differ
		if c.unfinished < 2 {
			continue
		}
		k := WaitingKey{x.records[c.first].offset, int64(c.unfinished - 1)}
		at, _ := slices.BinarySearchFunc(keys, k, func(a, b WaitingKey) int {
			return cmp.Or(cmp.Compare(b.Waiting, a.Waiting), cmp.Compare(a.First, b.First))
		})
		keys = slices.Insert(keys, at, k)
		keys = keys[:min(len(keys), n)]
	}
	return keys
}
