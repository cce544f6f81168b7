package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// transactionCommands are the commands about transactions.
type transactionCommands struct{ *session }

func (s transactionCommands) family() *cobra.Command {
	c := &cobra.Command{
		Use:        "transaction",
		SuggestFor: []string{"transactions", "txn"},
		Short:      "Inspect transactions, and find and abort those that block consumers",
	}
	family(c)
	s.addClientCommands(c,
		s.list(), s.describe(), s.explain(), s.abort(),
	)
	return c
}

// transactionStates are the states that a transactional id can be in.
var transactionStates = []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}

// transaction is what the commands print about a transactional id.
type transaction struct {
	ID    string `json:"transactionalId"`
	State string `json:"state"`
	// ProducerID and Epoch are the producer's, who was the last to ask for this transactional id.
	ProducerID  int64 `json:"producerId"`
	Epoch       int16 `json:"producerEpoch"`
	Coordinator int32 `json:"coordinator"`
	TimeoutMs   int32 `json:"timeoutMs"`
	// Started and OpenSeconds are there while the transaction is open or being ended.
	Started     *time.Time         `json:"started,omitempty"`
	OpenSeconds *float64           `json:"openSeconds,omitempty"`
	Partitions  map[string][]int32 `json:"partitions"`
}

func describedTransaction(d *kadm.DescribedTransaction, now time.Time) transaction {
	t := transaction{ID: d.TxnID, State: d.State, ProducerID: d.ProducerID, Epoch: d.ProducerEpoch, Coordinator: d.Coordinator,
		TimeoutMs: d.TimeoutMillis, Partitions: partitionLists(d.Topics)}
	if t.open() || t.ending() {
		started := time.UnixMilli(d.StartTimestamp).UTC()
		age := max(now.Sub(started).Seconds(), 0)
		t.Started, t.OpenSeconds = &started, &age
	}
	return t
}

func (t *transaction) open() bool   { return t.State == "Ongoing" }
func (t *transaction) ending() bool { return strings.HasPrefix(t.State, "Prepare") }

// left is what is left of the timeout.
func (t *transaction) left() time.Duration {
	return time.Duration(t.TimeoutMs)*time.Millisecond - time.Duration(*t.OpenSeconds*float64(time.Second))
}

// age words for how long it has been open.
func (t *transaction) age() string {
	if t.OpenSeconds == nil {
		return "-"
	}
	return seconds(*t.OpenSeconds)
}

// onTransaction says which transactional id an error is about.
type onTransaction struct {
	id  string
	err error
}

func (e onTransaction) Error() string { return fmt.Sprintf("transactional id %q: %v", e.id, e.err) }
func (e onTransaction) Unwrap() error { return e.err }

// Explain describes the error codes that are specific to transactions, and returns nil for others.
func (e onTransaction) Explain(code *kerr.Error) *failure {
	if errors.Is(code, kerr.TransactionalIDNotFound) {
		return &failure{exit: exitNotFound, kafka: code.Message, hint: "see `millrace transaction list`",
			message: fmt.Sprintf("the transactional id %q does not exist or has expired", e.id)}
	}
	return explainCoordinator(fmt.Sprintf("the transactional id %q", e.id), code)
}

func (s transactionCommands) list() *cobra.Command {
	var states []string
	var longer time.Duration
	c := &cobra.Command{
		Use:        "list",
		SuggestFor: []string{"ls"},
		Short:      "List transactional IDs with their state, age and coordinator",
		Example:    "  millrace transaction list --longer-than 10m",
		Args:       cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			for _, state := range states {
				if !slices.Contains(transactionStates, state) {
					return usageOf(c, fmt.Errorf("--state %s: must be one of %s", state, strings.Join(transactionStates, ", ")))
				}
			}
			if longer < 0 {
				return usageOf(c, fmt.Errorf("--longer-than %v: must not be negative", longer))
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				all, err := k.transactions(ctx, nil, states)
				if err != nil {
					return err
				}
				all = slices.DeleteFunc(all, func(t transaction) bool {
					return longer > 0 && (t.OpenSeconds == nil || *t.OpenSeconds < longer.Seconds())
				})
				return transactionList.print(s.session, all)
			})
		},
	}
	c.Flags().StringSliceVar(&states, "state", nil, "only transactions in these states: "+strings.Join(transactionStates, ", "))
	c.Flags().DurationVar(&longer, "longer-than", 0, "only transactions that have been open for longer than this")
	return c
}

// transactions asks every broker for those that it coordinates: of these producers, in these states, or all. A broker that does
// not answer makes it an error, as for groups.
func (k groupClient) transactions(ctx context.Context, producers []int64, states []string) ([]transaction, error) {
	listed, err := k.admin.ListTransactions(ctx, producers, states)
	if err != nil {
		return nil, fmt.Errorf("listing transactions: %w", err)
	}
	all := []transaction{}
	if len(listed) == 0 {
		return all, nil
	}
	return k.describeTransactions(ctx, true, listed.TransactionalIDs()...)
}

// describeTransactions asks their coordinators. With some, ids that are gone are left out.
func (k groupClient) describeTransactions(ctx context.Context, some bool, ids ...string) ([]transaction, error) {
	all := []transaction{}
	err := patiently(ctx, func() error {
		all = all[:0]
		described, err := k.admin.DescribeTransactions(ctx, ids...)
		if err != nil {
			return fmt.Errorf("describing transactions: %w", err)
		}
		now := time.Now()
		for _, id := range ids {
			d, err := described.On(id, nil)
			switch {
			case err == nil && d.Err == nil:
				all = append(all, describedTransaction(&d, now))
			case some && errors.Is(cmp.Or(err, d.Err), kerr.TransactionalIDNotFound):
			default:
				return onTransaction{id, cmp.Or(err, d.Err)}
			}
		}
		return nil
	})
	return all, err
}

// transactionList is the output of the list command.
var transactionList = listing[transaction]{
	key:     "transactions",
	empty:   "no transactions",
	columns: []string{"TRANSACTIONAL ID", "STATE", "OPEN FOR", "PARTITIONS", "PRODUCER", "EPOCH", "COORDINATOR"},
	row: func(t *transaction) []any {
		n := 0
		for _, list := range t.Partitions {
			n += len(list)
		}
		return []any{printable(t.ID), t.State, t.age(), n, t.ProducerID, t.Epoch, t.Coordinator}
	},
}

func (s transactionCommands) describe() *cobra.Command {
	return &cobra.Command{
		Use:     "describe ID...",
		Short:   "Show the state, producer, timeout and partitions of transactions",
		Example: "  millrace transaction describe billing-2",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, ids []string) error {
			if slices.Contains(ids, "") {
				return noID(c)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				all, err := k.describeTransactions(ctx, false, ids...)
				if err != nil {
					return err
				}
				if s.json {
					return s.printJSON(map[string]any{"transactions": all})
				}
				for i := range all {
					s.printOne(&all[i])
				}
				return nil
			})
		},
	}
}

// noID is for an empty transactional id, which no producer can have.
func noID(c *cobra.Command) error {
	return usageOf(c, errors.New("the transactional id must not be empty"))
}

func (s transactionCommands) printOne(t *transaction) {
	printf(s.out, "transactional id %s, %s, producer %d, epoch %d, coordinator %d\n", printable(t.ID), t.State, t.ProducerID, t.Epoch, t.Coordinator)
	if t.OpenSeconds == nil {
		return
	}
	printf(s.out, "  began %s (%s ago); %s\n", clock(t.Started.UnixMilli()), t.age(), t.fate())
	printf(s.out, "  partitions: %s\n", orDash(partitionsText(t.Partitions)))
}

// fate says what ends an open transaction.
func (t *transaction) fate() string {
	timeout := time.Duration(t.TimeoutMs) * time.Millisecond
	switch {
	case t.State == "PrepareCommit":
		return "it is committed; markers are being written to its partitions"
	case t.ending():
		return "it is aborted; markers are being written to its partitions"
	case t.left() <= 0:
		return fmt.Sprintf("its timeout of %v has expired, so it is about to be aborted", timeout)
	}
	return fmt.Sprintf("unless its producer ends it, its timeout of %v aborts it in %s", timeout, seconds(t.left().Seconds()))
}
