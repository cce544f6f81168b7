//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// loadTopics are tiered, plain and compacted. Each transaction writes to all their partitions.
var loadTopics = []string{"orders", "payments", "balances"}

// interval is when an operation began, and when it had ended.
type interval struct{ began, ended time.Time }

// loadTransaction is a transaction whose end was acknowledged.
type loadTransaction struct {
	interval
	name      string
	committed bool
	records   []*kgo.Record
}

// transactionLoad runs concurrent transactional producers, and remembers what they wrote.
type transactionLoad struct {
	cancel    context.CancelFunc
	producers sync.WaitGroup

	mutex        sync.Mutex
	transactions []loadTransaction
	failure      error
}

func startTransactionLoad(p *place) *transactionLoad {
	ctx, cancel := context.WithCancel(context.Background()) // it outlives its stage
	l := &transactionLoad{cancel: cancel}
	for i := range 3 {
		l.producers.Go(func() {
			err := l.produce(ctx, p, fmt.Sprint("load-", i))
			l.mutex.Lock()
			defer l.mutex.Unlock()
			if ctx.Err() == nil {
				l.failure = fmt.Errorf("producer %d: %w", i, err)
			}
		})
	}
	return l
}

func (l *transactionLoad) stop() {
	l.cancel()
	l.producers.Wait()
}

// produce aborts every fourth transaction. Keys are unique, so compaction removes no committed record.
func (l *transactionLoad) produce(ctx context.Context, p *place, id string) error {
	c, err := newProducer(p, kgo.TransactionalID(id))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, c.Close) // a produce request in flight ignores its context
	for n := 0; ; n++ {
		t := loadTransaction{name: fmt.Sprint(id, "-", n), committed: n%4 != 1,
			began: time.Now()}
		for i := range rulePartitions * len(loadTopics) {
			t.records = append(t.records, &kgo.Record{Topic: loadTopics[i/rulePartitions],
				Partition: int32(i % rulePartitions), Key: []byte(t.name), Value: fmt.Append(nil, t.name, "-", i)})
		}
		if err := c.BeginTransaction(); err != nil {
			return err
		}
		if err := c.ProduceSync(ctx, t.records...).FirstErr(); err != nil {
			return err
		}
		if err := c.EndTransaction(ctx, kgo.TransactionEndTry(t.committed)); err != nil {
			return err
		}
		t.ended = time.Now()
		l.mutex.Lock()
		l.transactions = append(l.transactions, t)
		l.mutex.Unlock()
		time.Sleep(10 * time.Millisecond)
	}
}

func (l *transactionLoad) history() ([]loadTransaction, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return slices.Clone(l.transactions), l.failure
}

// awaitProgress waits for 30 more transactions.
func (l *transactionLoad) awaitProgress(ctx context.Context) error {
	before, _ := l.history()
	return until(ctx, "the transactional load continues", func() (bool, error) {
		now, err := l.history()
		return err == nil && len(now) >= len(before)+30, err
	})
}

func describeRecord(topic string, r *kgo.Record) string {
	return fmt.Sprintf("%s/%d@%d %s=%s at %d", topic, r.Partition, r.Offset, r.Key, r.Value, r.Timestamp.UnixMilli())
}

// compare checks topics that were restored from a backup, under their names plus a suffix. It returns the names of the
// transactions that they have.
func (l *transactionLoad) compare(ctx context.Context, p *place, backup interval, suffix string,
	topics ...string) (present []string, err error) {
	unmatched := map[string]bool{}
	for _, topic := range topics {
		records, err := readStable(ctx, p, topic+suffix, kgo.ReadCommitted())
		if err != nil {
			return nil, fmt.Errorf("%s: %w", topic+suffix, err)
		}
		for _, r := range records {
			unmatched[describeRecord(topic, r)] = true
		}
	}
	history, err := l.history()
	if err != nil {
		return nil, err
	}
	for _, t := range history {
		before := len(unmatched)
		for _, r := range t.records {
			delete(unmatched, describeRecord(r.Topic, r))
		}
		got, want := before-len(unmatched), 0
		// A transaction that overlaps the backup may be whole or absent.
		if t.committed && (t.ended.Before(backup.began) || (got > 0 && t.began.Before(backup.ended))) {
			want = rulePartitions * len(topics)
			present = append(present, t.name)
		}
		if got != want {
			return nil, fmt.Errorf("transaction %s (committed: %v, ended %v after the backup began): got %d records, want %d",
				t.name, t.committed, t.ended.Sub(backup.began), got, want)
		}
	}
	for line := range unmatched {
		return nil, fmt.Errorf("got %d records that no transaction wrote, want none: %s", len(unmatched), line)
	}
	return present, nil
}
