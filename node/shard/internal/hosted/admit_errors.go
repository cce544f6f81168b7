package hosted

import (
	"errors"

	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/batch"
)

// This file decides when a request gets a permanent error. Clients do not retry those, so a leader must be sure of one.

// refuseSequence fails a batch that the partition's producer table has rejected with result.
func (a *Admitter) refuseSequence(q *Request, p *hostedPartition, result Result) {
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
func (q *Request) repeatUnknownProducer(result Result) Result {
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
func (a *Admitter) refuseAsLeader(q *Request, result Result) {
	if a.quorum.Peers == 0 { // a single replica cannot be deposed, so its leadership needs no confirmation
		q.answer(result)
		return
	}
	a.deferRefusal(q, result, nil)
}

// Refusal is an error that a leader may return only after a majority has confirmed its leadership. A deposed leader
// lacks a producer's later batches, and a wrong sequence error is fatal to the producer.
type Refusal struct {
	// Pending is nil if no caller waits for the result.
	Pending *Pending
	Result  Result
	// log, for a conditional append, must reach Result.BaseOffset first.
	log *partition.Log
}

// deferRefusal releases a request, and leaves its error to the replica.
func (a *Admitter) deferRefusal(q *Request, result Result, log *partition.Log) {
	q.drop()
	a.refusals = append(a.refusals, Refusal{Pending: q.pending, Result: result, log: log})
}

// refusal converts an error of the producer table to a Result.
func refusal(err error) Result {
	if e, ok := errors.AsType[*batch.Error](err); ok {
		return Result{Error: wire.ErrorCode(e.Code), Message: e.Message}
	}
	return Result{Error: wire.ErrUnknownServerError, Message: err.Error()}
}
