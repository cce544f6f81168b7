package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
	"millrace/internal/system/ctxtime"
)

// AbortTransaction aborts the open transaction of a transactional ID, and returns its state before the abort.
func (k Client) AbortTransaction(ctx context.Context, id string) (*Transaction, error) {
	all, err := k.DescribeTransactions(ctx, false, id)
	if err != nil {
		return nil, err
	}
	t := &all[0]
	if !t.open() {
		f := &Error{Kind: Rejected, Message: fmt.Sprintf("the transactional id %s has no open transaction: it is %s", human.Printable(id), t.State)}
		if t.completing() {
			f.Hint = "its outcome is final; `millrace transaction explain TOPIC` shows what its completion is waiting for"
		}
		return nil, f
	}
	if err := k.fence(ctx, t); err != nil {
		return nil, err
	}
	return t, nil
}

// fence takes over a transactional ID as a new producer instance would. That aborts the open transaction, and succeeds once all
// markers are written.
func (k Client) fence(ctx context.Context, t *Transaction) error {
	q := kmsg.NewPtrInitProducerIDRequest()
	q.TransactionalID, q.TransactionTimeoutMillis = &t.ID, t.TimeoutMs
	late := &Error{Kind: Timeout, Message: fmt.Sprintf("the transaction of %s is aborted, but not all markers were written in time", human.Printable(t.ID)),
		Hint: "the coordinator keeps retrying; `millrace transaction describe " + human.ShellArgument(t.ID, "ID") + "` lists the partitions"}
	return ctxtime.Retry{Pause: 50 * time.Millisecond}.Do(ctx, func() (bool, error) {
		a, err := q.RequestWith(ctx, k.Kafka)
		if err != nil {
			return true, fmt.Errorf("aborting the transaction: %w", err)
		}
		switch err := kerr.ErrorForCode(a.ErrorCode); {
		case errors.Is(err, kerr.ConcurrentTransactions):
			return false, late
		case err != nil:
			return true, TransactionError{t.ID, err}
		}
		return true, nil
	})
}

// BlockingTransaction returns the transaction that blocks a partition. It fails if there is none, or if it cannot be identified safely.
func (k Client) BlockingTransaction(ctx context.Context, topic string, partition int32) (*BlockedPartition, error) {
	held, err := k.BlockedPartitions(ctx, topic, []int32{partition})
	if err != nil {
		return nil, err
	}
	if len(held) == 0 {
		return nil, &Error{Kind: Rejected, Message: fmt.Sprintf("no transaction is open in %s-%d", topic, partition),
			Hint: "`millrace transaction list` shows transactions in other partitions"}
	}
	h := &held[0]
	if h.End < 0 {
		return nil, &Error{Kind: Rejected, Message: h.Name() + " has no leader, so its open transactions are unknown",
			Hint: "see `millrace transaction list`, and `millrace transaction abort ID`"}
	}
	if h.Hidden {
		return nil, &Error{Kind: Rejected, Message: fmt.Sprintf("the transaction in %s may be one that you are not authorized to describe", h.Name()),
			Hint: "abort it as a principal with DESCRIBE on all transactional ids"}
	}
	return h, nil
}

// AbortHanging writes an abort marker for a transaction that no coordinator knows.
func (k Client) AbortHanging(ctx context.Context, h *BlockedPartition) error {
	topic, partition := h.Topic, h.Partition
	marker := kadm.TxnMarkers{ProducerID: h.ProducerID, ProducerEpoch: h.Epoch, CoordinatorEpoch: max(h.coordinatorEpoch, 0), Topics: kadm.TopicsSet{}}
	marker.Topics.Add(topic, partition)
	responses, err := k.Admin.WriteTxnMarkers(ctx, marker)
	if err != nil {
		return fmt.Errorf("aborting the transaction in %s: %w", h.Name(), err)
	}
	response, ok := responses[h.ProducerID].Topics[topic].Partitions[partition]
	if !ok {
		return fmt.Errorf("aborting the transaction in %s: the response omits the partition", h.Name())
	}
	if response.Err != nil {
		return TopicError{Topic: topic, Err: response.Err}
	}
	return nil
}
