package records

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition/batch"
)

// rejected are the batches that were refused on a connection because their partition is not served here, or not yet; see
// shard.TurnedAway. Such a batch may have come again elsewhere, and leadership may be here by now: then the partition knows
// the producer, and its sequence decides.
//
// It belongs to the read task.
type rejectedBatches = shard.TurnedAway[rejectedKey]

type rejectedKey struct {
	topic    string
	id       wire.UUID
	index    int32
	producer int64
	epoch    int16
}

// willBeRetried says that a refused batch will be sent again.
func willBeRetried(code wire.ErrorCode) bool {
	switch code {
	case wire.ErrNotLeaderOrFollower, wire.ErrLeaderNotAvailable, wire.ErrUnknownTopicOrPartition, wire.ErrUnknownTopicId:
		return true
	}
	return false
}

// noteRejected remembers a refused batch.
func (k *clientState) noteRejected(key rejectedKey, records []byte, now host.Instant) {
	h, err := batch.Parse(records)
	if err != nil || !h.Idempotent() {
		return
	}
	key.producer, key.epoch = h.ProducerID, h.ProducerEpoch
	k.rejected.Note(key, h.BaseSequence, now)
}

// followsRejected says that a batch comes after one that was refused and has not come again.
func (k *clientState) followsRejected(key rejectedKey, h *batch.Header, now host.Instant) bool {
	if !h.Idempotent() {
		return false
	}
	key.producer, key.epoch = h.ProducerID, h.ProducerEpoch
	return k.rejected.Precedes(key, h.BaseSequence, now)
}
