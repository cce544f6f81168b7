//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"millrace/internal/system/ctxtime"
)

// load is the clients of one round. A request that fails is left out of the history.
type load struct {
	brokers []string
	history *history
	stopped atomic.Bool
	workers errgroup.Group
}

func startLoad(ctx context.Context, brokers []string, h *history) *load {
	l := &load{brokers: brokers, history: h}
	for partition := range int32(partitions) {
		l.workers.Go(func() error { return l.produce(ctx, small, partition) })
		l.workers.Go(func() error { return l.produce(ctx, large, partition) })
	}
	for i := range 3 {
		l.workers.Go(func() error { return l.transact(ctx, fmt.Sprint("producer-", i)) })
		l.workers.Go(func() error { return l.commitOffsets(ctx) })
	}
	return l
}

// stop lets each client finish its current operation, which it retries through a power cut.
func (l *load) stop() { l.stopped.Store(true) }

func (l *load) wait() error { return l.workers.Wait() }

// next pauses for up to longest, and reports whether to begin another operation.
func (l *load) next(ctx context.Context, longest time.Duration) bool {
	return ctxtime.Sleep(ctx, rand.N(longest)) == nil && !l.stopped.Load()
}

// awaitProgress returns when operations of each kind have begun and been acknowledged since the call.
func (l *load) awaitProgress(ctx context.Context) error {
	before := l.history.counts()
	return retry(ctx, "waiting for the load", func() error {
		// Up to one large record for each partition, and fewer commits, are in flight at the call.
		if gained := l.history.counts().since(before); slices.Min(gained[:]) <= partitions {
			return fmt.Errorf("only %s were acknowledged", gained)
		}
		return nil
	})
}

func (l *load) produce(ctx context.Context, k kind, partition int32) error {
	batchBytes, maxRecords, pause := int32(16<<10), 40, 100*time.Millisecond
	if k == large {
		batchBytes, maxRecords, pause = 1_000_000, 1, 400*time.Millisecond
	}
	client, err := newClient(l.brokers, kgo.ProducerBatchMaxBytes(batchBytes))
	if err != nil {
		return err
	}
	defer client.Close()
	defer context.AfterFunc(ctx, client.Close)() // an idempotent producer ignores the context for a batch that it has sent
	for l.next(ctx, pause) {
		var records []*kgo.Record
		for range 1 + rand.IntN(maxRecords) {
			records = append(records, l.history.newRecord(k, partition))
		}
		l.history.addProduced(client.ProduceSync(ctx, records...))
	}
	return nil
}

// transact leaves no transaction open: after a failure, a new producer with the same id ends it.
func (l *load) transact(ctx context.Context, id string) error {
	return retry(ctx, "transactions of "+id, func() error {
		client, err := newClient(l.brokers, kgo.TransactionalID(id), kgo.TransactionTimeout(time.Minute))
		if err != nil {
			return err
		}
		defer client.Close()
		defer context.AfterFunc(ctx, client.Close)()
		if _, _, err := client.ProducerID(ctx); err != nil {
			return err
		}
		for l.next(ctx, 100*time.Millisecond) {
			if err := l.oneTransaction(ctx, client); err != nil {
				return err
			}
		}
		return nil
	})
}

func (l *load) oneTransaction(ctx context.Context, client *kgo.Client) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	t := transaction{outcome: aborted}
	defer func() { l.history.addTransaction(t) }()
	var records []*kgo.Record
	for range 2 + rand.IntN(6) {
		r := l.history.newRecord(transactional, rand.Int32N(partitions))
		records, t.records = append(records, r), append(t.records, idOf(r))
	}
	results := client.ProduceSync(ctx, records...)
	l.history.addProduced(results)
	if err := results.FirstErr(); err != nil {
		return err
	}
	if rand.IntN(4) == 0 {
		return client.EndTransaction(ctx, kgo.TryAbort)
	}
	t.outcome = unknown
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return err
	}
	t.outcome = committed
	return nil
}

func (l *load) commitOffsets(ctx context.Context) error {
	client, err := newClient(l.brokers)
	if err != nil {
		return err
	}
	defer client.Close()
	for l.next(ctx, 100*time.Millisecond) {
		id := l.history.newCommit()
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: topic, Partition: id.partition(), At: int64(id), LeaderEpoch: -1, Metadata: id.metadata()})
		if kadm.NewClient(client).CommitAllOffsets(ctx, id.group(), offsets) == nil {
			l.history.addCommit(id)
		}
	}
	return nil
}
