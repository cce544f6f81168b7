//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"millrace/internal/system/ctxtime"
)

// serviceLoads are what applications do: each client repeats one operation, and waits for it.
var serviceLoads = []pairLoad{
	{"sync-50", "50 producers wait for each record", 0, service(50, 12, sendsEvents(1))},
	{"sync-1", "one producer waits for each record", 0, service(1, 12, sendsEvents(1))},
	{"commit-1", "one client commits offsets", 0, service(1, 1, commitsOffset)},
	{"txn-20", "20 producers commit transactions of 5 records", 0, service(20, 12, commitsTransaction)},
	{"keyed-zstd", "16 producers of 300 keyed records, zstd", 0, service(16, 100, sendsBatches(kgo.ZstdCompression()))},
	{"recompress-zstd", "8 producers of 300 records that the broker compresses", 0, func(l *load) {
		service(8, 12, sendsBatches(kgo.NoCompression()))(l)
		l.topicConfig = map[string]*string{"compression.type": new("zstd")}
	}},
	{"fanout-200", "each record goes to 200 consumers", 0, service(1, 3, deliversTo(200))},
	{"wide-10", "each record goes to 3 consumers of 10 partitions", 0, service(1, 10, deliversTo(3))},
	{"wide-5000", "each record goes to 3 consumers of 5,000 partitions", 0, service(1, 5000, deliversTo(3))},
	{"monitor-1000", "end offsets of 1,000 partitions", 0, service(1, 1000, listsEndOffsets)},
}

func service(clients, partitions int, operation newOperation) func(*load) {
	return func(l *load) {
		l.kind, l.clients, l.partitions = "service", clients, partitions
		l.operation, l.duration = operation, 2*time.Second
	}
}

// newOperation returns the operation of one client.
type newOperation func(ctx context.Context, l load, id string) (func() error, error)

// openService creates the topic and the clients, which last until ctx ends. Each call of measure is one round.
func (l load) openService(ctx context.Context) (measure func() (result, error), err error) {
	if err := l.createTopic(ctx, l.topic); err != nil {
		return nil, err
	}
	operations := make([]func() error, l.clients)
	for i := range operations {
		if operations[i], err = l.operation(ctx, l, fmt.Sprint("client-", i)); err != nil {
			return nil, err
		}
	}
	// The brokers create the partitions' directories in the background.
	if err := ctxtime.Sleep(ctx, time.Duration(l.partitions)*time.Millisecond/4); err != nil {
		return nil, err
	}
	_, err = repeatAll(operations, l.duration/3)
	return func() (result, error) { return l.measureOperations(operations) }, err
}

func (l load) measureOperations(operations []func() error) (r result, err error) {
	var count float64
	err = l.measured(&r, func() (_ int64, err error) {
		count, err = repeatAll(operations, l.duration)
		return 0, err
	})
	r.OperationsPerSecond, r.CPUMicrosPerOperation = count/r.Seconds, r.CPUSec/count*1e6
	return r, err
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
func serviceClient(ctx context.Context, l load, options ...kgo.Opt) (*kgo.Client, error) {
	producer := []kgo.Opt{
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic(l.topic),
		kgo.UnknownTopicRetries(-1), // a busy Kafka takes seconds to show a new topic
	}
	c, err := kgo.NewClient(slices.Concat(l.clientOptions(), producer, options)...)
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
	return func(ctx context.Context, l load, _ string) (func() error, error) {
		c, err := serviceClient(ctx, l, options...)
		return func() error { return sendEvents(ctx, c, count) }, err
	}
}

func sendsBatches(codec kgo.CompressionCodec) newOperation {
	return sendsEvents(300, kgo.ProducerLinger(5*time.Millisecond), kgo.ProducerBatchCompression(codec))
}

func commitsOffset(ctx context.Context, l load, group string) (func() error, error) {
	c, err := serviceClient(ctx, l)
	if err != nil {
		return nil, err
	}
	var offset int64
	return func() error {
		var offsets kadm.Offsets
		offset++
		offsets.AddOffset(l.topic, 0, offset, -1)
		return kadm.NewClient(c).CommitAllOffsets(ctx, group, offsets)
	}, sendEvents(ctx, c, 1)
}

func commitsTransaction(ctx context.Context, l load, id string) (func() error, error) {
	c, err := serviceClient(ctx, l, kgo.TransactionalID(id))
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

func listsEndOffsets(ctx context.Context, l load, _ string) (func() error, error) {
	c, err := serviceClient(ctx, l)
	if err != nil {
		return nil, err
	}
	return func() error {
		ends, err := kadm.NewClient(c).ListEndOffsets(ctx, l.topic)
		if err != nil {
			return err
		}
		return ends.Error()
	}, sendEvents(ctx, c, 5000)
}

// deliversTo produces one record, and waits until each consumer of the whole topic has it.
func deliversTo(consumers int) newOperation {
	return func(ctx context.Context, l load, _ string) (_ func() error, err error) {
		all := make([]*kgo.Client, consumers)
		for i := range all {
			all[i], err = serviceClient(ctx, l, kgo.ConsumeTopics(l.topic), kgo.FetchMaxWait(500*time.Millisecond))
			if err != nil {
				return nil, err
			}
		}
		producer, err := serviceClient(ctx, l)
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
