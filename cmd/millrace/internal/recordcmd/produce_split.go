package recordcmd

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// firstBatchBytes leaves room below the default limit for the record that fills a batch.
	firstBatchBytes = DefaultBatch * 9 / 10
	// unansweredBatchBytes is for acks 0, which learns of no refusal. It is the Java client's batch.size.
	unansweredBatchBytes = 16 << 10
	// A splittingSender queues between minQueuedBytes and maxQueuedBytes: about what it sends in queuedTime.
	minQueuedBytes = 128 << 10
	maxQueuedBytes = 16 << 20
	queuedTime     = time.Second
)

// sender is the part of a client that writes records.
type sender interface {
	Produce(ctx context.Context, r *kgo.Record, promise func(*kgo.Record, error))
	Flush(ctx context.Context) error
}

// newSender also returns a function for the size of a batch that the topic is believed to accept.
func (o *produceOptions) newSender(ctx context.Context, c *kgo.Client) (_ sender, largest func() int32) {
	if !o.limit.unknown {
		return c, func() int32 { return o.limit.bytes }
	}
	s := &splittingSender{client: c, batchBytes: firstBatchBytes, room: minQueuedBytes}
	if o.acks == "0" {
		s.batchBytes = unansweredBatchBytes
	}
	s.changed.L = &s.mu
	context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.changed.Broadcast()
	})
	return s, func() int32 { return int32(s.batchBytes) }
}

// splittingSender writes to a topic whose max.message.bytes is unknown. It halves the batches that are refused as too
// large, which the client library does not do. It sends in rounds of one batch for each partition, so that no record
// overtakes a refused one.
type splittingSender struct {
	// client sends only when it is flushed.
	client sender

	mu      sync.Mutex
	changed sync.Cond
	// queued are the records that run has not taken. Produce waits while their size has reached room.
	queued      []queuedRecord
	queuedBytes int
	room        int
	running     bool

	// The rest belongs to run. A round ends once a partition has batchBytes.
	batchBytes int
	// begun means that the client knows the topic's partitions, and so assigns a record to one at once.
	begun bool
	// failure is the first error of a record. No round follows it, since that would leave a gap.
	failure error
}

type queuedRecord struct {
	*kgo.Record
	promise func(*kgo.Record, error)
}

// Produce queues a record. It calls promise once, with the final outcome.
func (s *splittingSender) Produce(ctx context.Context, r *kgo.Record, promise func(*kgo.Record, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.queuedBytes >= s.room && ctx.Err() == nil {
		s.changed.Wait()
	}
	s.queued, s.queuedBytes = append(s.queued, queuedRecord{r, promise}), s.queuedBytes+sizeOf(r)
	if !s.running {
		s.running = true
		go s.run(ctx)
	}
}

// Flush waits for the outcomes of all records.
func (s *splittingSender) Flush(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.running && ctx.Err() == nil {
		s.changed.Wait()
	}
	return ctx.Err()
}

func (s *splittingSender) run(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.changed.Broadcast()
	for len(s.queued) > 0 {
		records, size, began := s.queued, s.queuedBytes, time.Now()
		s.queued, s.queuedBytes = nil, 0
		s.changed.Broadcast()
		s.mu.Unlock()
		s.send(ctx, records)
		s.mu.Lock()
		inTime := float64(size) * float64(queuedTime) / float64(max(time.Since(began), 1))
		s.room = int(min(max(inTime, minQueuedBytes), float64(4*s.room), maxQueuedBytes))
	}
	s.running = false
}

// send returns once each record has its final outcome.
func (s *splittingSender) send(ctx context.Context, records []queuedRecord) {
	for len(records) > 0 && s.failure == nil {
		outcomes := s.round(ctx, records)
		refused := s.settle(records[:len(outcomes)], outcomes)
		records = records[len(outcomes):]
		s.send(ctx, refused[:len(refused)/2])
		s.send(ctx, refused[len(refused)/2:])
	}
	for _, r := range records {
		r.promise(r.Record, s.failure)
	}
}

// round sends the first of some records, and returns the outcomes of those.
func (s *splittingSender) round(ctx context.Context, records []queuedRecord) (outcomes []error) {
	var open sync.WaitGroup
	var mu sync.Mutex
	failures, sizes, count := map[*kgo.Record]error{}, map[int32]int{}, 0
	promise := func(r *kgo.Record, err error) {
		defer open.Done()
		if err != nil {
			mu.Lock()
			defer mu.Unlock()
			failures[r] = err
		}
	}
	for full := false; !full && count < len(records); count++ {
		r := records[count].Record
		open.Add(1)
		s.client.Produce(ctx, r, promise)
		if full = !s.begun; !full {
			sizes[r.Partition] += sizeOf(r)
			full = sizes[r.Partition] >= s.batchBytes
		}
	}
	_ = s.client.Flush(ctx) // it fails only with the context, after which the client is closed and fails the records
	open.Wait()
	s.begun, outcomes = true, make([]error, count)
	for i := range outcomes {
		outcomes[i] = failures[records[i].Record]
	}
	return outcomes
}

// settle reports the outcomes of a round, except for the records that it returns to be sent in smaller batches.
func (s *splittingSender) settle(records []queuedRecord, outcomes []error) (refused []queuedRecord) {
	sizes := map[int32]int{}
	for i, r := range records {
		err := outcomes[i]
		tooLarge := errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
		if tooLarge && len(records) > 1 {
			refused = append(refused, r)
			sizes[r.Partition] += sizeOf(r.Record)
			continue
		}
		if sizes[r.Partition] > 0 { // the client has divided the batch, so a repetition would change the order
			s.failure = cmp.Or[error](s.failure, kerr.MessageTooLarge)
		}
		s.failure = cmp.Or(s.failure, err)
		r.promise(r.Record, err)
	}
	for _, size := range sizes {
		s.batchBytes = min(s.batchBytes, size/2)
	}
	return refused
}
