package mirror

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
	"millrace/node/shard"
	"millrace/partition/batch"
)

// forwardBytes is the size from which a request takes no further batch.
const forwardBytes = 4 << 20

// forwardRequest is a Produce request to a broker of the source. A forwarder has at most one for each broker.
type forwardRequest struct {
	runner *runner
	leader string
	// lanes, batches and payload are parallel, and empty once the response has been handled.
	lanes   []*lane
	batches []*forwardedBatch
	payload []source.Batch
	bytes   int
	// response is nil until the request is sent.
	response *host.Future[forwardResponse]
	// throttledUntil is when the source permits the next request.
	throttledUntil host.Instant
}

type forwardResponse struct {
	*source.Produced
	err error
}

// requestFor returns the request that takes the next batch for a broker, or nil if the batch must wait.
func (f *forwarder) requestFor(r *runner, leader string) *forwardRequest {
	i := slices.IndexFunc(f.requests, func(q *forwardRequest) bool { return q.runner == r && q.leader == leader })
	if i < 0 {
		i = len(f.requests)
		f.requests = append(f.requests, &forwardRequest{runner: r, leader: leader})
	}
	if q := f.requests[i]; q.response == nil && q.bytes < forwardBytes {
		return q
	}
	return nil
}

func (q *forwardRequest) add(l *lane, b *forwardedBatch, to source.Partition) {
	payload := b.Batch.Bytes
	if b.Batch.LogAppendTime() { // validation has stamped it, and Kafka refuses that from a producer
		payload = slices.Clone(payload)
		batch.StampTime(payload, false, b.Batch.MaxTimestamp)
	}
	q.lanes = append(q.lanes, l)
	q.batches = append(q.batches, b)
	q.payload = append(q.payload, source.Batch{Partition: to, Bytes: payload})
	q.bytes += len(payload)
}

func (f *forwarder) sendRequests() {
	permit := func(there source.Security) error { return f.mayForward(there, f.authenticated) }
	for _, q := range f.requests {
		if q.response != nil || len(q.batches) == 0 {
			continue
		}
		q.response = host.NewFuture[forwardResponse](f.broker.Host.Tasks)
		q.response.Watch(f.waiter)
		f.tasks.Tasks().Go("mirror.forward", func() {
			produced, err := q.runner.writers.Produce(q.payload, permit)
			q.response.Set(forwardResponse{produced, err})
		})
	}
}

// collectResponses handles the responses that have arrived, and forgets the requests that no longer delay another.
func (f *forwarder) collectResponses() {
	f.requests = slices.DeleteFunc(f.requests, func(q *forwardRequest) bool {
		if len(q.batches) > 0 {
			response, arrived := q.response.Try()
			if !arrived {
				return false
			}
			f.handle(q, response)
		}
		return f.now() >= q.throttledUntil
	})
}

func (f *forwarder) handle(q *forwardRequest, response forwardResponse) {
	for i, l := range q.lanes {
		l.sending = false
		failure := response.err
		if failure == nil {
			q.throttledUntil = f.now().Add(response.Throttle)
			failure = l.answered(q.batches[i], &response.Partitions[i], response.Throttle)
		} else {
			l.unanswered(q.batches[i], failure)
		}
		// An anonymous client of a secured cluster is that client's problem.
		if errors.Is(failure, errOpenCluster) && !f.authenticated && f.broker.Authenticates() {
			continue
		}
		q.runner.noteForwarded(l.id, len(q.payload[i].Bytes), failure)
	}
	q.lanes, q.batches, q.payload = nil, nil, nil
}

// unanswered handles a batch whose request has failed.
func (l *lane) unanswered(b *forwardedBatch, failure error) {
	switch {
	case errors.Is(failure, errOpenCluster):
		l.finish(b, shard.Result{Error: wire.ErrTopicAuthorizationFailed, Message: failure.Error()})
	case errors.Is(failure, source.ErrOutcomeUnknown):
		l.undecided(b, failure)
	default:
		l.requeue(b, failure)
	}
}

// answered handles the source's result for a batch. It returns an error unless that concerns only the client.
func (l *lane) answered(b *forwardedBatch, a *wire.ProduceResponsePartitionProduceResponse, pause time.Duration) error {
	failure := source.Check(a.ErrorCode, "WRITE on the topic, and no fence")
	message := core.StringValue(a.ErrorMessage)
	if a.ErrorCode == wire.ErrOutOfOrderSequenceNumber && l.doubtsRejection(b) {
		l.requeue(b, failure) // the source may have been truncated, which is about to pause the partition
		return failure
	}
	switch a.ErrorCode {
	case wire.ErrNone:
		b.answer = shard.Result{BaseOffset: a.BaseOffset, LogAppendTime: a.LogAppendTimeMs, Value: pause}
		l.written = append(l.written, b)
		l.blockedSince = 0
	case wire.ErrMessageTooLarge, wire.ErrRecordListTooLarge, wire.ErrInvalidRecord, wire.ErrInvalidTimestamp,
		wire.ErrUnsupportedCompressionType, wire.ErrUnsupportedForMessageFormat,
		wire.ErrOutOfOrderSequenceNumber, wire.ErrUnknownProducerId, wire.ErrInvalidProducerEpoch:
		l.finish(b, shard.Result{Error: a.ErrorCode, Message: message, Value: pause})
		return nil
	case wire.ErrInvalidTopicException: // a Millrace source refuses a second hop
		l.finish(b, shard.Result{Error: wire.ErrPolicyViolation, Message: message})
		failure = errors.New("the source refuses the topic")
	case wire.ErrTopicAuthorizationFailed, wire.ErrPolicyViolation: // the fence of a voided cutover is about to end
		l.requeue(b, failure)
	default: // even with NOT_LEADER_OR_FOLLOWER, Kafka may have written it
		l.undecided(b, failure)
	}
	if failure != nil && message != "" {
		return fmt.Errorf("%w (%.200s)", failure, message)
	}
	return failure
}

// requeue tries a batch again that the source has certainly not written.
func (l *lane) requeue(b *forwardedBatch, why error) {
	b.endFlight()
	l.queued = slices.Insert(l.queued, 0, b)
	l.block(why)
}

// undecided leaves the retry of a batch to its producer, because the source may have written it.
func (l *lane) undecided(b *forwardedBatch, why error) {
	l.fail(b, wire.ErrRequestTimedOut, why)
	l.failQueued(errNotForwarded, why)
}
