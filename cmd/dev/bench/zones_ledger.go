//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
)

const (
	ledgerPartitions  = 3
	ledgerProducers   = 12
	ledgerRecordBytes = 96 << 10
	// Each producer begins at most one transaction in ledgerPace, and aborts one in abortEvery.
	ledgerPace = time.Second
	abortEvery = 5
)

type outcome string

const (
	committed outcome = "committed"
	aborted   outcome = "aborted"
	// inDoubt is the outcome of a commit that failed.
	inDoubt outcome = "in doubt"
)

// ledger is a load whose transactions each write one record to every partition of some topics. The key is the transaction's
// number, which determines the values. Producer p has the numbers p, p+ledgerProducers, and so on.
type ledger struct {
	brokers, topics []string
	// stop ends the load, and waits for the open transactions.
	stop func()

	mu         sync.Mutex
	outcomes   map[uint64]outcome
	commits    int
	lastCommit time.Time
	longestGap time.Duration
	// invalidStates counts INVALID_TXN_STATE, which no fault justifies: it is fatal for many producers.
	invalidStates atomic.Int64
}

func startLedger(ctx context.Context, brokers, topics []string) *ledger {
	running, cancel := context.WithCancel(ctx)
	var group sync.WaitGroup
	l := &ledger{brokers: brokers, topics: topics, outcomes: map[uint64]outcome{}, lastCommit: time.Now(), stop: func() {
		cancel()
		group.Wait()
	}}
	for producer := range uint64(ledgerProducers) {
		group.Go(func() {
			time.Sleep(ledgerPace * time.Duration(producer) / ledgerProducers)
			for next := producer; running.Err() == nil; {
				next = l.session(ctx, running, next)
			}
		})
	}
	return l
}

// session runs a producer's transactions with one client until one fails, and returns the next number. The next client has the
// same transactional ID, and so ends what this one has left open.
func (l *ledger) session(ctx, running context.Context, number uint64) uint64 {
	client, err := kgo.NewClient(kgo.SeedBrokers(l.brokers...), kgo.TransactionalID(fmt.Sprint("ledger-", number%ledgerProducers)),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.TransactionTimeout(30*time.Second), kgo.MetadataMinAge(100*time.Millisecond), retrySoon)
	if err != nil {
		panic(err) // the options are constant
	}
	defer client.Close()
	for ; err == nil && running.Err() == nil; number += ledgerProducers {
		next := time.Now().Add(ledgerPace)
		var o outcome
		if o, err = l.transact(ctx, client, number); err != nil {
			fmt.Printf("transaction %d is %s: %v\n", number, o, err)
		}
		if errors.Is(err, kerr.InvalidTxnState) {
			l.invalidStates.Add(1)
		}
		l.record(number, o)
		_ = ctxtime.Sleep(running, time.Until(next)) // the loop checks running
	}
	return number
}

func (l *ledger) transact(ctx context.Context, client *kgo.Client, number uint64) (outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := client.BeginTransaction(); err != nil {
		return aborted, err
	}
	var records []*kgo.Record
	for _, topic := range l.topics {
		for p := range int32(ledgerPartitions) {
			records = append(records, &kgo.Record{
				Topic: topic, Partition: p, Key: binary.BigEndian.AppendUint64(nil, number), Value: ledgerValue(topic, p, number),
			})
		}
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return aborted, err
	}
	if number%abortEvery == 0 {
		return aborted, client.EndTransaction(ctx, kgo.TryAbort)
	}
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		return inDoubt, err
	}
	return committed, nil
}

func ledgerValue(topic string, partition int32, number uint64) []byte {
	var seed [32]byte
	copy(seed[:], fmt.Sprint(number, " ", partition, " ", topic))
	value := make([]byte, ledgerRecordBytes)
	rand.NewChaCha8(seed).Read(value)
	return value
}

func (l *ledger) record(number uint64, o outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outcomes[number] = o
	if o == committed {
		l.commits++
		l.longestGap, l.lastCommit = max(l.longestGap, time.Since(l.lastCommit)), time.Now()
	}
}

// progress returns the commits and the longest time without one, since the last call.
func (l *ledger) progress() (commits int, gap time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	commits, gap = l.commits, max(l.longestGap, time.Since(l.lastCommit))
	l.commits, l.longestGap = 0, 0
	return commits, gap
}

// verify reads each broker's replicas. All must have every committed transaction, none that was aborted, and the same of those
// in doubt. The load must have stopped.
func (l *ledger) verify(ctx context.Context, nodes []*broker.Broker) error {
	copies := map[uint64]int{}
	for _, b := range nodes {
		if err := l.readReplicas(ctx, b.Place, copies); err != nil {
			return fmt.Errorf("reading %s: %w", b.Name, err)
		}
	}
	counts, err := l.compare(copies, len(nodes)*len(l.topics)*ledgerPartitions)
	if err == nil {
		fmt.Printf("%d committed transactions, %d aborted and %d in doubt: on all %d brokers none is lost, partial, duplicated, reordered or changed\n",
			counts[committed], counts[aborted], counts[inDoubt], len(nodes))
	}
	return err
}

// compare checks how many records of each transaction were read, and counts the outcomes.
func (l *ledger) compare(copies map[uint64]int, complete int) (map[outcome]int, error) {
	counts := map[outcome]int{}
	for number, o := range l.outcomes {
		got, want := copies[number], 0
		if o == committed || (o == inDoubt && got > 0) {
			want = complete
		}
		if got != want {
			return nil, fmt.Errorf("transaction %d is %s: got %d of its records, want %d", number, o, got, want)
		}
		counts[o]++
	}
	return counts, nil
}

// foreignBatches is a client hook that counts the batches that come from other brokers than one.
type foreignBatches struct {
	node int32
	atomic.Int64
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (f *foreignBatches) OnFetchBatchRead(from kgo.BrokerMetadata, _ string, _ int32, _ kgo.FetchBatchMetrics) {
	if from.NodeID != f.node {
		f.Add(1)
	}
}

// readReplicas reads all partitions from one broker with read_committed, checks each record, and counts it in copies.
func (l *ledger) readReplicas(ctx context.Context, at broker.Place, copies map[uint64]int) error {
	foreign := &foreignBatches{node: int32(at.ID)}
	client, err := kgo.NewClient(kgo.SeedBrokers(l.brokers...), kgo.ConsumeTopics(l.topics...), kgo.Rack(at.Rack), kgo.WithHooks(foreign),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(200*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, l.topics...)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return err
	}
	next := map[ledgerStream]uint64{}
	for unfinished := len(l.topics) * ledgerPartitions; unfinished > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%d partitions are unfinished: %w", unfinished, err)
		}
		for _, r := range fetches.Records() {
			if end, _ := ends.Lookup(r.Topic, r.Partition); r.Offset == end.Offset-1 {
				unfinished--
			}
			if r.Attrs.IsControl() {
				continue
			}
			if err := l.checkRecord(r, next); err != nil {
				return fmt.Errorf("%s-%d, offset %d: %w", r.Topic, r.Partition, r.Offset, err)
			}
			copies[binary.BigEndian.Uint64(r.Key)]++
		}
	}
	if n := foreign.Load(); n > 0 {
		return fmt.Errorf("%d batches came from other brokers, want none", n)
	}
	return nil
}

// ledgerStream is the records of one producer in one partition.
type ledgerStream struct {
	topic     string
	partition int32
	producer  uint64
}

// checkRecord checks a record's value and order. next has the lowest number that may follow in each stream.
func (l *ledger) checkRecord(r *kgo.Record, next map[ledgerStream]uint64) error {
	if len(r.Key) != 8 {
		return fmt.Errorf("got the key %x, want 8 bytes", r.Key)
	}
	number := binary.BigEndian.Uint64(r.Key)
	stream := ledgerStream{r.Topic, r.Partition, number % ledgerProducers}
	switch {
	case l.outcomes[number] == "":
		return fmt.Errorf("got transaction %d, which was never begun", number)
	case number < next[stream]:
		return fmt.Errorf("got transaction %d, want at least %d", number, next[stream])
	case !bytes.Equal(r.Value, ledgerValue(r.Topic, r.Partition, number)):
		return fmt.Errorf("transaction %d has another value than was produced", number)
	}
	next[stream] = number + 1
	return nil
}
