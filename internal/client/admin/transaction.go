package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/base/human"
)

// TransactionStates are the states of a transactional ID.
var TransactionStates = []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}

// Transaction is the state of a transactional ID.
type Transaction struct {
	ID    string `json:"transactionalId"`
	State string `json:"state"`
	// ProducerID and Epoch identify the latest producer with this transactional ID.
	ProducerID  int64 `json:"producerId"`
	Epoch       int16 `json:"producerEpoch"`
	Coordinator int32 `json:"coordinator"`
	TimeoutMs   int32 `json:"timeoutMs"`
	// Started and OpenSeconds are set while the transaction is open or completing.
	Started     *time.Time         `json:"started,omitempty"`
	OpenSeconds *float64           `json:"openSeconds,omitempty"`
	Partitions  map[string][]int32 `json:"partitions"`
}

func newTransaction(d *kadm.DescribedTransaction, now time.Time) Transaction {
	t := Transaction{ID: d.TxnID, State: d.State, ProducerID: d.ProducerID, Epoch: d.ProducerEpoch, Coordinator: d.Coordinator,
		TimeoutMs: d.TimeoutMillis, Partitions: partitionLists(d.Topics)}
	if t.open() || t.completing() {
		started := time.UnixMilli(d.StartTimestamp).UTC()
		age := max(now.Sub(started).Seconds(), 0)
		t.Started, t.OpenSeconds = &started, &age
	}
	return t
}

func (t *Transaction) open() bool { return t.State == "Ongoing" }

func (t *Transaction) completing() bool { return strings.HasPrefix(t.State, "Prepare") }

// remaining returns the time until the transaction times out.
func (t *Transaction) remaining() time.Duration {
	return time.Duration(t.TimeoutMs)*time.Millisecond - time.Duration(*t.OpenSeconds*float64(time.Second))
}

// Age formats how long the transaction has been open, or "-".
func (t *Transaction) Age() string {
	if t.OpenSeconds == nil {
		return "-"
	}
	return human.Seconds(*t.OpenSeconds)
}

// Outlook describes how an open or completing transaction will end.
func (t *Transaction) Outlook() string {
	timeout := time.Duration(t.TimeoutMs) * time.Millisecond
	switch {
	case t.State == "PrepareCommit":
		return "it is committed; markers are being written to its partitions"
	case t.completing():
		return "it is aborted; markers are being written to its partitions"
	case t.remaining() <= 0:
		return fmt.Sprintf("its timeout of %v has expired, so it is about to be aborted", timeout)
	}
	return fmt.Sprintf("unless its producer ends it, its timeout of %v aborts it in %s", timeout, human.Seconds(t.remaining().Seconds()))
}

// ListTransactions lists the transactions of all brokers, optionally filtered by producer and state. It fails if any broker
// does not respond.
func (k Client) ListTransactions(ctx context.Context, producers []int64, states []string) ([]Transaction, error) {
	listed, err := k.Admin.ListTransactions(ctx, producers, states)
	if err != nil {
		return nil, fmt.Errorf("listing transactions: %w", err)
	}
	all := []Transaction{}
	if len(listed) == 0 {
		return all, nil
	}
	return k.DescribeTransactions(ctx, true, listed.TransactionalIDs()...)
}

// DescribeTransactions describes transactional IDs. If some is true, those that do not exist are omitted instead of causing an
// error.
func (k Client) DescribeTransactions(ctx context.Context, some bool, ids ...string) ([]Transaction, error) {
	all := []Transaction{}
	err := retryCoordinator(ctx, func() error {
		all = all[:0]
		described, err := k.Admin.DescribeTransactions(ctx, ids...)
		if err != nil {
			return fmt.Errorf("describing transactions: %w", err)
		}
		now := time.Now()
		for _, id := range ids {
			d, err := described.On(id, nil)
			switch {
			case err == nil && d.Err == nil:
				all = append(all, newTransaction(&d, now))
			case some && errors.Is(cmp.Or(err, d.Err), kerr.TransactionalIDNotFound):
			default:
				return TransactionError{id, cmp.Or(err, d.Err)}
			}
		}
		return nil
	})
	return all, err
}
