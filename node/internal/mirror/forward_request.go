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

// forwardRequest is one round trip to a broker of the source. A forwarder has at most one for each broker.
type forwardRequest struct {
	runner *runner
	leader string
	// flights is empty once the response has been handled. payload has the batches of each pipelined Produce request.
	flights []flight
	payload [][]source.Batch
	bytes   int
	// response is nil until the request is sent.
	response *host.Future[forwardResponse]
	// throttledUntil is when the source permits the next request.
	throttledUntil host.Instant
}

// flight is a lane's part of a forwardRequest. Its write i is at places[i] of Produce request i.
type flight struct {
	lane   *lane
	writes []*sourceWrite
	places []int
}

// writeResult is the source's result for one write.
type writeResult = wire.ProduceResponsePartitionProduceResponse

type forwardResponse struct {
	produced []*source.Produced
	err      error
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

func (q *forwardRequest) add(l *lane, writes []*sourceWrite, to source.Partition) {
	sent := flight{lane: l, writes: writes}
	for i, w := range writes {
		payload := w.Bytes
		if w.LogAppendTime() { // validation has stamped it, and Kafka refuses that from a producer
			payload = slices.Clone(payload)
			batch.StampTime(payload, false, w.MaxTimestamp)
		}
		if i == len(q.payload) {
			q.payload = append(q.payload, nil)
		}
		sent.places = append(sent.places, len(q.payload[i]))
		q.payload[i] = append(q.payload[i], source.Batch{Partition: to, Bytes: payload})
		q.bytes += len(payload)
	}
	q.flights = append(q.flights, sent)
}

func (f *forwarder) sendRequests() {
	permit := func(there source.Security) error { return f.mayForward(there, f.authenticated) }
	for _, q := range f.requests {
		if q.response != nil || len(q.flights) == 0 {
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
		if len(q.flights) > 0 {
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
	var pause time.Duration
	if response.err == nil {
		pause = response.produced[len(response.produced)-1].Throttle
		q.throttledUntil = f.now().Add(pause)
	}
	for _, sent := range q.flights {
		l, failure, size := sent.lane, response.err, 0
		l.sending, l.accepted = nil, nextSequence{}
		if failure == nil {
			var results []writeResult
			for i, place := range sent.places {
				results = append(results, response.produced[i].Partitions[place])
			}
			size, failure = l.answered(sent.writes, results, pause)
		} else {
			l.unanswered(partsOf(sent.writes), failure)
		}
		// An anonymous client of a secured cluster is that client's problem.
		if errors.Is(failure, errOpenCluster) && !f.authenticated && f.broker.Authenticates() {
			continue
		}
		q.runner.noteForwarded(l.id, size, failure)
	}
	q.flights, q.payload = nil, nil
}

// unanswered handles the batches of a request that has failed.
func (l *lane) unanswered(batches []*forwardedBatch, failure error) {
	switch {
	case errors.Is(failure, errOpenCluster):
		for _, b := range batches {
			l.finish(b, shard.Result{Error: wire.ErrTopicAuthorizationFailed, Message: failure.Error()})
		}
	case errors.Is(failure, source.ErrOutcomeUnknown):
		l.undecided(batches, failure)
	default:
		l.requeue(batches)
		l.block(failure)
	}
}

// answered handles the source's results for a lane's writes. It returns the bytes that were accepted, and an error
// unless that concerns only the client.
func (l *lane) answered(writes []*sourceWrite, results []writeResult, pause time.Duration) (size int, _ error) {
	for len(writes) > 0 && results[0].ErrorCode == wire.ErrNone {
		l.accept(writes[0], &results[0], pause)
		size += len(writes[0].Bytes)
		writes, results = writes[1:], results[1:]
	}
	if len(writes) == 0 {
		return size, nil
	}
	l.accepted = nextSequence{}
	failure := source.Check(results[0].ErrorCode, "WRITE on the topic, and no fence")
	if slices.ContainsFunc(results, mayBeWritten) {
		l.undecided(partsOf(writes), failure)
	} else {
		l.requeue(partsOf(writes[1:])) // each gets its own result once it is the first
		failure = l.rejected(writes[0], &results[0], pause, failure)
	}
	if message := core.StringValue(results[0].ErrorMessage); failure != nil && message != "" {
		return size, fmt.Errorf("%w (%.200s)", failure, message)
	}
	return size, failure
}

// accept has the batches of a write await its import, each with its own offset.
func (l *lane) accept(w *sourceWrite, result *writeResult, pause time.Duration) {
	w.offset = result.BaseOffset
	offset := w.offset
	for _, b := range w.parts {
		b.write = w
		b.answer = shard.Result{BaseOffset: offset, LogAppendTime: result.LogAppendTimeMs, Value: pause}
		offset += int64(b.Batch.Count)
	}
	l.written = append(l.written, w.parts...)
	l.accepted = sequenceAfter(&w.Header, l.now())
	l.blockedSince = 0
}

// mayBeWritten is false only for the errors that precede an append. Even with NOT_LEADER_OR_FOLLOWER, Kafka may have
// written the batch.
func mayBeWritten(result writeResult) bool {
	switch result.ErrorCode {
	case wire.ErrMessageTooLarge, wire.ErrRecordListTooLarge, wire.ErrInvalidRecord, wire.ErrInvalidTimestamp,
		wire.ErrUnsupportedCompressionType, wire.ErrUnsupportedForMessageFormat,
		wire.ErrOutOfOrderSequenceNumber, wire.ErrUnknownProducerId, wire.ErrInvalidProducerEpoch,
		wire.ErrInvalidTopicException, wire.ErrTopicAuthorizationFailed, wire.ErrPolicyViolation:
		return false
	}
	return true
}

// rejected handles a write that the source has certainly not appended. It returns an error unless that concerns only
// the client.
func (l *lane) rejected(w *sourceWrite, result *writeResult, pause time.Duration, failure error) error {
	code, message, b := result.ErrorCode, core.StringValue(result.ErrorMessage), w.parts[0]
	// The fence of a voided cutover is about to end, and a truncation of the source is about to pause the partition.
	fenced := code == wire.ErrTopicAuthorizationFailed || code == wire.ErrPolicyViolation
	truncated := code == wire.ErrOutOfOrderSequenceNumber && l.doubtsRejection(b)
	switch {
	case fenced, truncated:
		l.requeue(w.parts)
		l.block(failure)
		return failure
	case len(w.parts) > 1: // the error may concern only one of them, or their total size
		for _, part := range w.parts {
			part.alone = true
		}
		l.requeue(w.parts)
	case code == wire.ErrInvalidTopicException: // a Millrace source refuses a second hop
		l.finish(b, shard.Result{Error: wire.ErrPolicyViolation, Message: message})
		return errors.New("the source refuses the topic")
	default:
		l.finish(b, shard.Result{Error: code, Message: message, Value: pause})
	}
	return nil
}

// requeue tries batches again that the source has certainly not written.
func (l *lane) requeue(batches []*forwardedBatch) {
	for _, b := range batches {
		b.endFlight()
	}
	l.queued = slices.Concat(batches, l.queued)
}

// undecided leaves the retry of batches to their producer, because the source may have written them.
func (l *lane) undecided(batches []*forwardedBatch, why error) {
	for _, b := range batches {
		l.fail(b, wire.ErrRequestTimedOut, why)
	}
	l.failQueued(errNotForwarded, why)
}
