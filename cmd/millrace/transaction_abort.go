package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (s transactionCommands) abort() *cobra.Command {
	return &cobra.Command{
		Use:   "abort ID | abort TOPIC PARTITION",
		Short: "Abort an open transaction, by transactional ID or by the partition it blocks",
		Long: "Abort a transaction in all of its partitions. Its producer is fenced: the next request fails, and the producer must " +
			"reinitialize. A hanging transaction, which no coordinator knows, is aborted in the given partition only.",
		Example: "  millrace transaction abort billing-2\n  millrace transaction abort orders 3",
		Args:    cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 1 && args[0] == "" {
				return noID(c)
			}
			if len(args) == 1 {
				return s.ask(c.Context(), func(ctx context.Context, k groupClient) error { return s.abortID(ctx, k, args[0]) })
			}
			index, err := partitionNumber(c, args[1])
			if err != nil {
				return err
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error { return s.abortHolder(ctx, k, args[0], index) })
		},
	}
}

// abortID aborts the open transaction of a transactional ID, and returns its state before the abort.
func (k groupClient) abortID(ctx context.Context, id string) (*transaction, error) {
	all, err := k.describeTransactions(ctx, false, id)
	if err != nil {
		return nil, err
	}
	t := &all[0]
	if !t.open() {
		f := &failure{exit: exitRefused, message: fmt.Sprintf("the transactional id %s has no open transaction: it is %s", printable(id), t.State)}
		if t.ending() {
			f.hint = "its outcome is final; `millrace transaction explain TOPIC` shows what its completion is waiting for"
		}
		return nil, f
	}
	if err := k.fence(ctx, t); err != nil {
		return nil, err
	}
	return t, nil
}

// fence takes a transactional id over, as a new instance of its producer would: that aborts what is open, and the answer comes
// when all partitions know.
func (k groupClient) fence(ctx context.Context, t *transaction) error {
	q := kmsg.NewPtrInitProducerIDRequest()
	q.TransactionalID, q.TransactionTimeoutMillis = &t.ID, t.TimeoutMs
	for {
		a, err := q.RequestWith(ctx, k.client)
		if err != nil {
			return fmt.Errorf("aborting the transaction: %w", err)
		}
		switch err := kerr.ErrorForCode(a.ErrorCode); {
		case err == nil:
			return nil
		case !errors.Is(err, kerr.ConcurrentTransactions):
			return onTransaction{t.ID, err}
		}
		select {
		case <-ctx.Done():
			return &failure{exit: exitTimeout, message: fmt.Sprintf("the transaction of %s is aborted, but not all markers were written in time", printable(t.ID)),
				hint: "the coordinator keeps retrying; `millrace transaction describe " + argument(t.ID, "ID") + "` lists the partitions"}
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// abortHolder ends the transaction that holds a partition back.
func (s transactionCommands) abortHolder(ctx context.Context, k groupClient, topic string, partition int32) error {
	h, err := k.blocker(ctx, topic, partition)
	if err != nil {
		return err
	}
	if !h.Hanging {
		return s.abortID(ctx, k, h.Transaction.ID)
	}
	if err := k.abortHanging(ctx, h); err != nil {
		return err
	}
	if s.json {
		return s.printJSON(map[string]any{"aborted": h})
	}
	printf(s.out, "aborted the hanging transaction of producer %d in %s\n", h.ProducerID, h.name())
	return nil
}

func (s transactionCommands) abortID(ctx context.Context, k groupClient, id string) error {
	t, err := k.abortID(ctx, id)
	if err != nil {
		return err
	}
	if s.json {
		return s.printJSON(map[string]any{"aborted": t})
	}
	printf(s.out, "aborted the transaction of %s, open for %s, in %s\n", printable(id), t.age(), partitionsText(t.Partitions))
	return nil
}

// blocker returns the transaction that blocks a partition. It fails if there is none, or if it cannot be identified safely.
func (k groupClient) blocker(ctx context.Context, topic string, partition int32) (*heldPartition, error) {
	held, err := k.held(ctx, topic, []int32{partition})
	if err != nil {
		return nil, err
	}
	if len(held) == 0 {
		return nil, &failure{exit: exitRefused, message: fmt.Sprintf("no transaction is open in %s-%d", topic, partition),
			hint: "`millrace transaction list` shows transactions in other partitions"}
	}
	h := &held[0]
	if h.End < 0 {
		return nil, &failure{exit: exitRefused, message: h.name() + " has no leader, so its open transactions are unknown",
			hint: "see `millrace transaction list`, and `millrace transaction abort ID`"}
	}
	if h.Hidden {
		return nil, &failure{exit: exitRefused, message: fmt.Sprintf("the transaction in %s may be one that you are not authorized to describe", h.name()),
			hint: "abort it as a principal with DESCRIBE on all transactional ids"}
	}
	return h, nil
}

// abortHanging writes an abort marker for a transaction that no coordinator knows.
func (k groupClient) abortHanging(ctx context.Context, h *heldPartition) error {
	topic, partition := h.Topic, h.Partition
	marker := kadm.TxnMarkers{ProducerID: h.ProducerID, ProducerEpoch: h.Epoch, CoordinatorEpoch: max(h.coordinatorEpoch, 0), Topics: kadm.TopicsSet{}}
	marker.Topics.Add(topic, partition)
	answers, err := k.admin.WriteTxnMarkers(ctx, marker)
	if err != nil {
		return fmt.Errorf("aborting the transaction in %s: %w", h.name(), err)
	}
	answer, ok := answers[h.ProducerID].Topics[topic].Partitions[partition]
	if !ok {
		return fmt.Errorf("aborting the transaction in %s: the response omits the partition", h.name())
	}
	if answer.Err != nil {
		return onTopic{topic: topic, err: answer.Err}
	}
	return nil
}
