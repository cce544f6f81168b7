//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"millrace/internal/ctxtime"
)

const serviceTopic = "service"

// serviceLoad is a load of applications: each client repeats one operation, and waits for it.
type serviceLoad struct {
	clients, partitions int
	// codec is the topic's compression.type, or "".
	codec     string
	operation newOperation
}

// newOperation returns the operation of one client.
type newOperation func(ctx context.Context, t *testbed, id string) (func() error, error)

// rate returns the operations per second.
func (s serviceLoad) rate(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
	perSecond, _, err := s.run(ctx, t, duration)
	return perSecond, err
}

// cost returns the brokers' CPU microseconds per operation, for a load whose rate the clients limit.
func (s serviceLoad) cost(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
	_, micros, err := s.run(ctx, t, duration)
	return micros, err
}

func (s serviceLoad) run(ctx context.Context, t *testbed, d time.Duration) (perSecond, micros float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*d+5*time.Minute)
	defer cancel()
	operations, err := s.prepare(ctx, t)
	if err != nil {
		return 0, 0, err
	}
	if _, err := repeatAll(operations, d/3); err != nil {
		return 0, 0, err
	}
	before, err := usageOf(t.Pids())
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	n, err := repeatAll(operations, d)
	if err != nil {
		return 0, 0, err
	}
	after, err := usageOf(t.Pids())
	return n / time.Since(began).Seconds(), (after.cpuSeconds - before.cpuSeconds) / n * 1e6, err
}

// prepare starts the brokers, creates the topic, and returns each client's operation.
func (s serviceLoad) prepare(ctx context.Context, t *testbed) (operations []func() error, err error) {
	if err := t.start(ctx); err != nil {
		return nil, err
	}
	l := t.load("", serviceTopic, s.partitions)
	if s.codec != "" {
		l.topicConfig = map[string]*string{"compression.type": &s.codec}
	}
	if err := l.createTopic(ctx, l.topic); err != nil {
		return nil, err
	}
	operations = make([]func() error, s.clients)
	for i := range operations {
		if operations[i], err = s.operation(ctx, t, fmt.Sprint("client-", i)); err != nil {
			return nil, err
		}
	}
	// The brokers create the partitions' directories in the background.
	return operations, ctxtime.Sleep(ctx, time.Duration(s.partitions)*time.Millisecond/4)
}

// repeatAll repeats the operations side by side, each at least once, and counts them.
func repeatAll(operations []func() error, duration time.Duration) (float64, error) {
	var all errgroup.Group
	var done atomic.Int64
	end := time.Now().Add(duration)
	for _, operation := range operations {
		all.Go(func() error {
			for more := true; more; more = time.Until(end) > 0 {
				if err := operation(); err != nil {
					return err
				}
				done.Add(1)
			}
			return nil
		})
	}
	err := all.Wait()
	return float64(done.Load()), err
}

// serviceClient returns a client that is closed when ctx ends.
func serviceClient(ctx context.Context, t *testbed, options ...kgo.Opt) (*kgo.Client, error) {
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(t.Brokers()...), kgo.MetadataMinAge(100 * time.Millisecond), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic(serviceTopic),
	}, options...)...)
	if err == nil {
		context.AfterFunc(ctx, c.Close)
	}
	return c, err
}

// sendEvents produces keyed JSON records of about 200 bytes, and waits for them.
func sendEvents(ctx context.Context, c *kgo.Client, count int) error {
	const event = `{"id":"%032x","time":%d,"customer":%d,"type":"order.updated","currency":"EUR","total":%d,` +
		`"source":{"service":"checkout","version":"4.12.0"},"status":"confirmed"}`
	records := make([]*kgo.Record, count)
	for i := range records {
		customer := rand.Int64N(1e6)
		value := fmt.Appendf(nil, event, rand.Int64(), time.Now().UnixMilli(), customer, rand.IntN(50_000))
		records[i] = kgo.KeySliceRecord(strconv.AppendInt(nil, customer, 10), value)
	}
	return c.ProduceSync(ctx, records...).FirstErr()
}

func sendsEvents(count int, options ...kgo.Opt) newOperation {
	return func(ctx context.Context, t *testbed, _ string) (func() error, error) {
		c, err := serviceClient(ctx, t, options...)
		return func() error { return sendEvents(ctx, c, count) }, err
	}
}

func sendsBatches(codec kgo.CompressionCodec) newOperation {
	return sendsEvents(300, kgo.ProducerLinger(5*time.Millisecond), kgo.ProducerBatchCompression(codec))
}

func commitsOffset(ctx context.Context, t *testbed, group string) (func() error, error) {
	c, err := serviceClient(ctx, t)
	var offset int64
	return func() error {
		var offsets kadm.Offsets
		offset++
		offsets.AddOffset(serviceTopic, 0, offset, -1)
		return kadm.NewClient(c).CommitAllOffsets(ctx, group, offsets)
	}, err
}

func commitsTransaction(ctx context.Context, t *testbed, id string) (func() error, error) {
	c, err := serviceClient(ctx, t, kgo.TransactionalID(id))
	return func() error {
		if err := c.BeginTransaction(); err != nil {
			return err
		}
		if err := sendEvents(ctx, c, 5); err != nil {
			return err
		}
		return c.EndTransaction(ctx, kgo.TryCommit)
	}, err
}

func listsEndOffsets(ctx context.Context, t *testbed, _ string) (func() error, error) {
	c, err := serviceClient(ctx, t)
	if err != nil {
		return nil, err
	}
	return func() error {
		ends, err := kadm.NewClient(c).ListEndOffsets(ctx, serviceTopic)
		if err != nil {
			return err
		}
		return ends.Error()
	}, sendEvents(ctx, c, 5000)
}

// deliversTo produces one record, and waits until each consumer of the whole topic has it.
func deliversTo(consumers int) newOperation {
	return func(ctx context.Context, t *testbed, _ string) (_ func() error, err error) {
		all := make([]*kgo.Client, consumers)
		for i := range all {
			all[i], err = serviceClient(ctx, t, kgo.ConsumeTopics(serviceTopic), kgo.FetchMaxWait(500*time.Millisecond))
			if err != nil {
				return nil, err
			}
		}
		producer, err := serviceClient(ctx, t)
		return func() error {
			err := sendEvents(ctx, producer, 1)
			for _, c := range all {
				for got := 0; got == 0 && err == nil; {
					fetches := c.PollFetches(ctx)
					got, err = fetches.NumRecords(), fetches.Err()
				}
			}
			return err
		}, err
	}
}
