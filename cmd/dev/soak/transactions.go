//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	ledgerTopic       = "ledger"
	ledgerPartitions  = 3
	ledgerRecordBytes = 256
	// transactionsPerID is how many transactions a producer runs before a new transactional ID replaces it.
	transactionsPerID = 8
)

type outcome string

const (
	committed outcome = "committed"
	aborted   outcome = "aborted"
	abandoned outcome = "abandoned"
	// unknown is the outcome of a commit that failed.
	unknown outcome = "unknown"
)

// transactions writes the number of each transaction to every partition, and commits, aborts or abandons it. Records that were
// compared are removed by DeleteRecords.
type transactions struct {
	progress *progress
	begun    int64
	// outcomes has the transactions since the last comparison, by number.
	outcomes map[int64]outcome
}

func (t *transactions) prepare(ctx context.Context, client *kgo.Client) error {
	t.outcomes = map[int64]outcome{}
	for _, o := range []outcome{committed, aborted, abandoned} {
		t.progress.declare(transactionCounter(o))
	}
	return createTopic(ctx, client, ledgerTopic, ledgerPartitions, "segment.ms=10000")
}

func transactionCounter(o outcome) string { return fmt.Sprintf("transactions: %s and compared", o) }

func (t *transactions) load(ctx context.Context, _ *kgo.Client, stop <-chan struct{}) error {
	return paced(ctx, stop, 2*time.Second, func() error {
		client, err := newClient(kgo.TransactionalID(fmt.Sprint("ledger-", t.begun)), kgo.TransactionTimeout(5*time.Second))
		if err != nil {
			return err
		}
		defer client.Close()
		for i := range transactionsPerID {
			want := committed
			switch {
			case i == transactionsPerID-1 && t.begun%3 == 0:
				want = abandoned
			case i%4 == 1:
				want = aborted
			}
			got := t.run(ctx, client, want)
			t.outcomes[t.begun] = got
			t.begun++
			if got != want {
				break // a restart may let a transaction time out
			}
		}
		return nil
	})
}

// run performs one transaction, and returns what the client knows of its outcome.
func (t *transactions) run(ctx context.Context, client *kgo.Client, want outcome) outcome {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if client.BeginTransaction() != nil {
		return abandoned
	}
	var records []*kgo.Record
	for p := range int32(ledgerPartitions) {
		records = append(records, newRecord(ledgerTopic, p, t.begun, ledgerRecordBytes))
	}
	err := produce(ctx, client, records...)
	if err != nil || want == abandoned {
		return abandoned
	}
	err = client.EndTransaction(ctx, kgo.TransactionEndTry(want == committed))
	switch {
	case err == nil:
		return want
	case want == committed:
		return unknown
	}
	return abandoned
}

func (t *transactions) compare(ctx context.Context, client *kgo.Client, rack string) error {
	admin := kadm.NewClient(client)
	ends, err := waitUntilStable(ctx, admin)
	if err != nil {
		return err
	}
	copies := map[int64][ledgerPartitions]int{}
	err = readTopic(ctx, ledgerTopic, rack, ends, func(r *kgo.Record) error {
		number, err := numberOf(r, ledgerRecordBytes)
		if err != nil {
			return err
		}
		if t.outcomes[number] == "" {
			return fmt.Errorf("got transaction %d, which was deleted or never begun", number)
		}
		counts := copies[number]
		counts[r.Partition]++
		copies[number] = counts
		return nil
	})
	if err != nil {
		return err
	}
	for number, o := range t.outcomes {
		got := copies[number]
		var want [ledgerPartitions]int
		if o == committed || (o == unknown && got != want) {
			want = [ledgerPartitions]int{1, 1, 1}
		}
		if got != want {
			return fmt.Errorf("transaction %d (%s), read in %s: got %v records by partition, want %v", number, o, rack, got, want)
		}
		if o != unknown {
			t.progress.add(transactionCounter(o), 1)
		}
	}
	clear(t.outcomes)
	return deleteLedgerRecords(ctx, admin, ends)
}

// waitUntilStable waits until the abandoned transactions have timed out, and returns the end offsets.
func waitUntilStable(ctx context.Context, admin *kadm.Client) (ends []int64, err error) {
	err = retry(ctx, "wait for open transactions to end", func(ctx context.Context) error {
		stable, err := listOffsets(ctx, admin.ListCommittedOffsets, ledgerTopic, ledgerPartitions)
		if err != nil {
			return err
		}
		ends, err = listOffsets(ctx, admin.ListEndOffsets, ledgerTopic, ledgerPartitions)
		if err != nil {
			return err
		}
		if !slices.Equal(stable, ends) {
			return fmt.Errorf("the last stable offsets are %v, want %v", stable, ends)
		}
		return nil
	})
	return ends, err
}

func deleteLedgerRecords(ctx context.Context, admin *kadm.Client, ends []int64) error {
	var before kadm.Offsets
	for p, end := range ends {
		before.AddOffset(ledgerTopic, int32(p), end, -1)
	}
	return retry(ctx, "delete the records of "+ledgerTopic, func(ctx context.Context) error {
		responses, err := admin.DeleteRecords(ctx, before)
		if err != nil {
			return err
		}
		return responses.Error()
	})
}
