package records

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition/batch"
)

// rejectedBatches are the batches of a connection that were rejected because this broker did not serve their partition; see
// shard.RejectedBatches. Such a batch may have been retried elsewhere before the leadership came here. The partition then knows the
// producer, and the sequence number decides.
//
// It belongs to the read task.
type rejectedBatches = shard.RejectedBatches[rejectedKey]

type rejectedKey struct {
	topic    string
	id       wire.UUID
	index    int32
	producer int64
	epoch    int16
}

// willBeRetried reports whether producers retry a batch after this error.
func willBeRetried(code wire.ErrorCode) bool {
	switch code {
	case wire.ErrNotLeaderOrFollower, wire.ErrLeaderNotAvailable, wire.ErrUnknownTopicOrPartition, wire.ErrUnknownTopicId:
		return true
	}
	return false
}

// noteRejected records a rejected batch.
func (k *clientState) noteRejected(key rejectedKey, records []byte, now host.Instant) {
	h, err := batch.Parse(records)
	if err != nil || !h.Idempotent() {
		return
	}
	key.producer, key.epoch = h.ProducerID, h.ProducerEpoch
	k.rejected.Note(key, h.BaseSequence, now)
}

// followsRejected reports whether a batch follows a rejected one that has not been retried, or may do so because its
// connection was delayed for longer than rejections are remembered.
func (k *clientState) followsRejected(key rejectedKey, h *batch.Header, now host.Instant) bool {
	if !h.Idempotent() {
		return false
	}
	key.producer, key.epoch = h.ProducerID, h.ProducerEpoch
	delayed := now < k.producer.delayedUntil && h.BaseSequence != 0
	return k.rejected.Precedes(key, h.BaseSequence, now) || delayed
}

// highestRejected returns the evidence that a gap before a batch is this broker's doing. Unlike followsRejected it
// ignores delays, which overload can renew without end.
func (k *clientState) highestRejected(key rejectedKey, h *batch.Header, now host.Instant) shard.Rejection {
	key.producer, key.epoch = h.ProducerID, h.ProducerEpoch
	return k.rejected.Highest(key, now)
}
