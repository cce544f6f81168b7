package shard

import (
	"errors"

	"millrace/net/wire"
	"millrace/partition/batch"
)

// This file decides when a request gets a permanent error. Clients do not retry those, so a leader must be sure of one.

// refuseSequence fails a batch that the partition's producer table has rejected with result.
func (a *admitter) refuseSequence(q *request, p *hostedPartition, result Result) {
	result = q.repeatUnknownProducer(result)
	if result.Error == wire.ErrOutOfOrderSequenceNumber && a.retryMayCloseGap(q, p, p.admission.producerTable()) {
		q.answer(Result{
			Error:   wire.ErrNotLeaderOrFollower,
			Message: "an earlier batch of this producer is missing, and may have been rejected with a retriable error",
		})
		return
	}
	a.refuseAsLeader(q, result)
}

// repeatUnknownProducer gives the UNKNOWN_PRODUCER_ID of a reused sequence also to the out-of-order batches that follow
// it on the connection. librdkafka would keep a batch with any other error for a retry, which it never sends, and its
// commit would wait until the transaction times out.
func (q *request) repeatUnknownProducer(result Result) Result {
	if q.client == nil {
		return result
	}
	epoch := producerEpoch{q.batch.ProducerID, q.batch.ProducerEpoch}
	switch {
	case result.Error == wire.ErrUnknownProducerId:
		q.client.failed.Store(&epoch)
	case result.Error == wire.ErrOutOfOrderSequenceNumber && *q.client.failed.Load() == epoch:
		return Result{Error: wire.ErrUnknownProducerId, Message: "an earlier batch of the producer has reused a sequence"}
	}
	return result
}

// refuseAsLeader fails a request with a permanent error that is right only if this replica has the newest log. A
// deposed leader returns NOT_LEADER_OR_FOLLOWER instead.
func (a *admitter) refuseAsLeader(q *request, result Result) {
	if len(a.tracker.peers) == 0 { // a single replica cannot be deposed, so its leadership needs no confirmation
		q.answer(result)
		return
	}
	a.reads.refuse(q, result)
}

// refusal converts an error of the producer table to a Result.
func refusal(err error) Result {
	if e, ok := errors.AsType[*batch.Error](err); ok {
		return Result{Error: wire.ErrorCode(e.Code), Message: e.Message}
	}
	return Result{Error: wire.ErrUnknownServerError, Message: err.Error()}
}
