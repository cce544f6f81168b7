package records

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/batchorder"
	"millrace/partition"
	"millrace/partition/batch"
)

// This file notes the retriable errors of idempotent batches, so that no later batch overtakes one; see package
// batchorder. A shard notes its own errors.

// idOf returns the ID under which the batches for a topic of a request are noted. known may be nil.
func (p *produceRun) idOf(t *wire.ProduceRequestTopicProduceData, known *catalog.Topic) [16]byte {
	switch {
	case known != nil:
		return known.ID
	case p.req.Version >= 13:
		return t.TopicId
	}
	return batchorder.IDOfName(t.Name)
}

// noteRejected notes a batch that gets a retriable error before it reaches a shard. It runs in the read task, and so
// before the next batch of the connection is judged.
func (p *produceRun) noteRejected(id partition.ID, records []byte) {
	h, err := batch.Parse(records)
	if err == nil && h.Idempotent() {
		p.req.Broker.Rejections.Note(batchorder.Of(id, &h))
	}
}

// noteFailed notes the error of a batch that a shard or the forwarder has taken. That covers the batches whose entry
// was lost with a leadership, or has timed out.
func (p *produceRun) noteFailed(part *producedPartition) {
	if part.pending != nil && part.idempotent && part.code.Retriable() {
		p.req.Broker.Rejections.Note(part.order)
	}
}

// followsRejected reports whether a batch that is to be forwarded follows one that this broker has rejected.
func (p *produceRun) followsRejected(part *producedPartition) bool {
	byName := part.order
	byName.Partition.Topic = batchorder.IDOfName(part.topic.Name)
	return p.req.Broker.Rejections.Follows(part.order) || p.req.Broker.Rejections.Follows(byName)
}
