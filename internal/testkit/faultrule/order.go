package faultrule

import (
	"maps"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
)

// A broker that rejects an idempotent batch with a retriable error also rejects the producer's next ones, until the
// retry. Otherwise they could overtake a first batch, which librdkafka then takes for delivered. The broker does not
// see an injected error, so the connection keeps that order for it.

// retryWait is how long later batches wait for a retry, as on a broker.
const retryWait = 10 * time.Second

// producerPartition identifies one epoch of a producer in a partition.
type producerPartition struct {
	topic    string
	topicID  wire.UUID
	index    int32
	producer int64
	epoch    int16
}

// sequenced is an idempotent batch of a request.
type sequenced struct {
	producerPartition
	sequence int32
}

// failedBatch is a producer's first batch that awaits its retry.
type failedBatch struct {
	sequence int32
	until    time.Time
}

// sequencedBatches returns the idempotent batches of a request, which may be nil.
func sequencedBatches(q *wire.ProduceRequest) (all []sequenced) {
	if q == nil || q.Acks == 0 {
		return nil
	}
	for _, t := range q.TopicData {
		for _, p := range t.PartitionData {
			h, err := batch.Parse(p.Records)
			if err == nil && h.Idempotent() {
				key := producerPartition{t.Name, t.TopicId, p.Index, h.ProducerID, h.ProducerEpoch}
				all = append(all, sequenced{key, h.BaseSequence})
			}
		}
	}
	return all
}

// keepOrder rejects a produce request in which a batch would overtake a failed one. sent are the batches that it had
// before the rules were applied.
func (c *conn) keepOrder(k *call, sent []sequenced) {
	maps.DeleteFunc(c.failed, func(_ producerPartition, f failedBatch) bool { return k.began.After(f.until) })
	if k.rule == nil && len(c.failed) == 0 {
		return
	}
	var forwarded []sequenced
	if !k.withheld {
		forwarded = sequencedBatches(k.request.(*wire.ProduceRequest))
	}
	if k.rule != nil && k.rule.code.Retriable() {
		c.noteFailed(k, slices.DeleteFunc(sent, func(b sequenced) bool { return slices.Contains(forwarded, b) }))
	}
	if !slices.ContainsFunc(forwarded, c.overtakes) {
		for _, b := range forwarded {
			delete(c.failed, b.producerPartition)
		}
		return
	}
	c.noteFailed(k, forwarded)
	k.withheld, k.replacement = true, notLeader(k.request.(*wire.ProduceRequest))
	if k.edit != nil {
		k.edit(k.replacement)
	}
}

func (c *conn) overtakes(b sequenced) bool {
	f, failed := c.failed[b.producerPartition]
	return failed && batch.SequenceBefore(f.sequence, b.sequence)
}

func (c *conn) noteFailed(k *call, batches []sequenced) {
	if c.failed == nil {
		c.failed = map[producerPartition]failedBatch{}
	}
	for _, b := range batches {
		if !c.overtakes(b) {
			c.failed[b.producerPartition] = failedBatch{b.sequence, k.began.Add(retryWait)}
		}
	}
}

// notLeader returns the response that makes a client retry all batches of a request.
func notLeader(q *wire.ProduceRequest) *wire.ProduceResponse {
	response := wire.NewProduceResponse()
	f := failure{code: wire.ErrNotLeaderOrFollower, message: "an earlier batch got an injected error"}
	for _, p := range table()[wire.KeyProduce].place(f.code, false).pathsOf(0) {
		f.mirror(fields(q), fields(response), p.steps)
	}
	return response
}
