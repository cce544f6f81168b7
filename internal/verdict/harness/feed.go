//go:build unix

package harness

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/verdict"
)

const (
	// feedInterval is the time between generated records.
	feedInterval = 25 * time.Millisecond
	// After feedAhead without progress the input slows down to a record per second, so that a long wait neither uses up a file
	// nor builds a backlog.
	feedAhead = 2 * time.Second
	// The last feedReserve records of a file are written at reserveInterval, in case the plan takes longer than estimated.
	feedReserve     = 100
	reserveInterval = 250 * time.Millisecond
	// stepTime is about how long a step takes. A file is spread over the plan.
	stepTime = 1500 * time.Millisecond
)

// feeder writes the input topic while faults are injected.
type feeder struct {
	r      *run
	client *kgo.Client
	sent   atomic.Int64
	failed atomic.Pointer[error]
	stop   context.CancelFunc
	done   chan struct{}
}

func (r *run) startFeeder(ctx context.Context, steps int) (*feeder, error) {
	client, err := r.client(kgo.DefaultProduceTopic(r.Expect.From), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1))
	if err != nil {
		return nil, err
	}
	f := &feeder{r: r, client: client, done: make(chan struct{})}
	interval, burst := feedInterval, 1
	if r.Input != nil {
		each := time.Duration(steps+1) * stepTime / time.Duration(len(r.Input))
		interval, burst = min(time.Second, max(each, feedInterval)), max(1, int(feedInterval/each))
	}
	pacing, stop := context.WithCancel(ctx)
	f.stop = stop
	go func() {
		defer close(f.done)
		began := r.seen.now()
		for pacing.Err() == nil && !f.exhausted() {
			for i := 0; i < burst && !f.exhausted(); i++ {
				f.send(ctx)
			}
			if r.Input != nil && len(r.Input)-int(f.sent.Load()) < feedReserve+burst {
				interval, burst = max(interval, reserveInterval), 1
			}
			next := time.Now().Add(time.Second)
			sleep(pacing, interval)
			for pacing.Err() == nil && time.Now().Before(next) && r.seen.now()-max(began, r.seen.status().progressAt) > verdict.Time(feedAhead) {
				sleep(pacing, feedInterval)
			}
		}
	}()
	return f, nil
}

// exhausted reports whether no more input will come. A nil feeder has none.
func (f *feeder) exhausted() bool {
	return f == nil || f.r.Input != nil && int(f.sent.Load()) >= len(f.r.Input)
}

func (f *feeder) send(ctx context.Context) {
	n := int(f.sent.Add(1))
	record := generated(f.r.Expect, "record", n)
	if f.r.Input != nil {
		from := f.r.Input[n-1]
		record = &kgo.Record{Key: from.Key, Value: from.Value, Headers: from.Headers}
	}
	f.client.Produce(ctx, record, func(_ *kgo.Record, err error) {
		if err != nil {
			f.failed.CompareAndSwap(nil, &err)
		}
	})
}

// generated returns a record that has its id in the key, the value, and the declared header.
func generated(e verdict.Expectation, prefix string, n int) *kgo.Record {
	id := fmt.Sprintf("%s-%d", prefix, n)
	r := &kgo.Record{Key: []byte(id), Value: fmt.Appendf(nil, `{"id":%q,"n":%d}`, id, n)}
	if e.Header != "" {
		r.Headers = []kgo.RecordHeader{{Key: e.Header, Value: []byte(id)}}
	}
	return r
}

// finish writes the rest of a file, and waits until all input is acknowledged.
func (f *feeder) finish(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	f.stop()
	<-f.done
	for f.r.Input != nil && !f.exhausted() {
		f.send(ctx)
	}
	err := f.client.Flush(ctx)
	if failed := f.failed.Load(); failed != nil {
		err = *failed
	}
	if err != nil {
		return fmt.Errorf("writing the input: %w", err)
	}
	return nil
}

func (f *feeder) close() {
	f.stop()
	f.client.Close()
	<-f.done
}

// feedAborted writes records in a transaction that it aborts. An exactly-once program must not process them.
func (r *run) feedAborted(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	client, err := r.client(kgo.DefaultProduceTopic(r.Expect.From), kgo.TransactionalID("millrace-chaos-input"))
	if err != nil {
		return err
	}
	defer client.Close()
	if err = client.BeginTransaction(); err == nil {
		err = client.ProduceSync(ctx, generated(r.Expect, "aborted", 1), generated(r.Expect, "aborted", 2)).FirstErr()
		err = errors.Join(err, client.EndTransaction(ctx, kgo.TryAbort))
	}
	if err != nil {
		return fmt.Errorf("writing aborted input: %w", err)
	}
	return nil
}
