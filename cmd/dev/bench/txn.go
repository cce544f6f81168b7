//go:build linux

package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
)

// transactor is a producer that commits one transaction after the other.
type transactor struct {
	client *kgo.Client
	l      *load
	pool   [][]byte
	sent   int
	turn   int // among the producers of a load
}

func (l load) transactor(id string) (*transactor, error) {
	opts, err := l.producerOptions()
	if err != nil {
		return nil, err
	}
	c, err := kgo.NewClient(append(opts, kgo.TransactionalID(id), kgo.ProducerLinger(0), kgo.TransactionTimeout(time.Minute), retrySoon)...)
	if err != nil {
		return nil, err
	}
	return &transactor{client: c, l: &l, pool: values(512, l.size)}, nil
}

// one writes the records of a transaction and commits it. What the commit took is told: from the call that ends the transaction,
// when all of its records are acknowledged, to its return.
func (t *transactor) one(ctx context.Context) (time.Duration, error) {
	if err := t.client.BeginTransaction(); err != nil {
		return 0, err
	}
	var failed atomic.Pointer[error]
	for range t.l.each {
		t.sent++
		t.client.Produce(ctx, &kgo.Record{Value: t.pool[t.sent%len(t.pool)]}, func(_ *kgo.Record, err error) {
			if err != nil {
				failed.CompareAndSwap(nil, &err)
			}
		})
	}
	if err := t.client.Flush(ctx); err != nil {
		return 0, err
	}
	if err := failed.Load(); err != nil {
		return 0, *err
	}
	began := time.Now()
	err := t.client.EndTransaction(ctx, kgo.TryCommit)
	return time.Since(began), err
}

// transact lets its clients commit transactions side by side for the duration. The first one of each, which finds the coordinator,
// does not count. With a pace the clients take turns; without one each goes on at once.
func (l load) transact(ctx context.Context) (result, error) {
	all := make([]*transactor, l.clients)
	for i := range all {
		t, err := l.transactor(fmt.Sprintf("%s-%d", l.topic, i))
		if err != nil {
			return result{}, err
		}
		defer t.client.Close()
		all[i], t.turn = t, i
	}
	errs := make(chan error, 2*l.clients)
	together := func(do func(t *transactor) error) error {
		var running sync.WaitGroup
		for _, t := range all {
			running.Go(func() { errs <- do(t) })
		}
		running.Wait()
		var first error
		for range all {
			err := <-errs
			if first == nil {
				first = err
			}
		}
		return first
	}
	if err := together(func(t *transactor) error {
		_, err := t.one(ctx)
		return err
	}); err != nil {
		return result{}, fmt.Errorf("the first transactions: %w", err)
	}
	times := &transactionTimes{commit: newTimings(), whole: newTimings()}
	r := result{}
	err := l.measured(&r, func() (int64, error) {
		began := time.Now()
		err := together(func(t *transactor) error { return t.repeat(ctx, began, times) })
		r.Records = times.done.Load() * int64(l.each)
		return r.Records * int64(l.size), err
	})
	r.TransactionsPerSecond = float64(times.done.Load()) / r.Seconds
	r.CommitP50, r.CommitP99 = times.commit.ms(50), times.commit.ms(99)
	r.TransactionP50, r.TransactionP99 = times.whole.ms(50), times.whole.ms(99)
	return r, err
}

// transactionTimes are those of all producers of a load.
type transactionTimes struct {
	commit *timings
	whole  *timings // from when the transaction was due to the return of its commit
	done   atomic.Int64
}

// repeat commits transactions until the load's duration is over.
func (t *transactor) repeat(ctx context.Context, began time.Time, times *transactionTimes) error {
	for n := t.turn; ; n += t.l.clients {
		due := time.Now()
		if t.l.pace > 0 {
			due = began.Add(time.Duration(float64(n) * float64(time.Second) / t.l.pace))
		}
		if due.Sub(began) >= t.l.duration {
			return nil
		}
		if wait := time.Until(due); wait > 0 {
			if err := ctxtime.Sleep(ctx, wait); err != nil {
				return err
			}
		}
		took, err := t.one(ctx)
		if err != nil {
			return err
		}
		times.commit.add(took)
		times.whole.add(time.Since(due))
		times.done.Add(1)
	}
}

// isolationRounds is how often the same records are read with each isolation level.
const isolationRounds = 4

// isolation writes records in transactions, and reads them with both isolation levels in turn.
func (l load) isolation(ctx context.Context) (result, error) {
	t, err := l.transactor(l.topic)
	if err != nil {
		return result{}, err
	}
	defer t.client.Close()
	for n := int64(0); n < l.records; n += int64(l.each) {
		if _, err := t.one(ctx); err != nil {
			return result{}, err
		}
	}
	l.records -= l.records % int64(l.each)
	var read [2][]result
	for round := range 2 * isolationRounds {
		// 0 1 1 0 0 1 1 0: neither level always comes first.
		level := (round + 1) / 2 % 2
		l.committed = level == 1
		r, err := l.consume(ctx)
		if err != nil {
			return result{}, err
		}
		read[level] = append(read[level], r)
	}
	speed := func(r result) float64 { return r.MBPerSecond }
	cost := func(r result) float64 { return r.CPUSecPerGB }
	return result{Kind: l.kind, Records: l.records,
		UncommittedMBPerSecond: medianOf(read[0], speed), CommittedMBPerSecond: medianOf(read[1], speed),
		UncommittedCPUSecPerGB: medianOf(read[0], cost), CommittedCPUSecPerGB: medianOf(read[1], cost)}, nil
}
