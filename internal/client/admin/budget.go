package admin

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
)

// budgetPatience is how long records wait before a full budget counts as their failure, and the time between checks.
const budgetPatience = 5 * time.Second

// CheckBudget returns an error if the budget of a topic's namespace, or what its queues hold of a low disk, is known to
// refuse producers. They only see timeouts, because they retry until there is space.
func (k Client) CheckBudget(ctx context.Context, q adminapi.BudgetRequest) error {
	broker, err := k.ControllerID(ctx)
	if err != nil {
		return nil
	}
	r, err := Call(ctx, k, broker, adminapi.CallNamespaceRefusal, &q)
	if err != nil || r.Message == "" {
		return nil
	}
	hint := health.NamespaceFull.ActionFor(health.Subject{Namespace: r.Prefix})
	if r.Prefix == "" {
		hint = health.DiskHeld.Action
	} else if r.Held {
		hint = health.WithHolders(hint)
	}
	return &Error{Kind: Rejected, Code: kerr.KafkaStorageError.Message, Message: r.Message, Hint: hint}
}

// ExplainProduce returns the cause of a produce error if that is a refusal of CheckBudget, or a limit that has refused
// the automatic creation of the topic. Otherwise it returns nil.
func (k Client) ExplainProduce(ctx context.Context, topic string, err error) error {
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.PolicyViolation): // the latter from 0.8.0
		return k.checkDefaultCreation(ctx, topic)
	case errors.Is(err, kgo.ErrRecordTimeout), kerr.IsRetriable(err):
		return k.CheckBudget(ctx, adminapi.BudgetRequest{Topic: topic})
	}
	return nil
}

// checkDefaultCreation returns the reason of a limit or a colliding name against a new topic with the defaults, which a Metadata response
// cannot carry.
func (k Client) checkDefaultCreation(ctx context.Context, topic string) error {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.ValidateOnly = true
	q.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: -1, ReplicationFactor: -1}}
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil || len(a.Topics) != 1 {
		return nil
	}
	t := a.Topics[0]
	code := kerr.TypedErrorForCode(t.ErrorCode)
	refused := code == kerr.PolicyViolation || code == kerr.InvalidTopicException
	if !refused || t.ErrorMessage == nil {
		return nil
	}
	return &Error{
		Kind: Rejected, Code: code.Message, Message: *t.ErrorMessage,
		Hint: "it does not exist, and cannot be created with the defaults: see `millrace topic create --help`",
	}
}

// ProduceWithinBudget is ProduceSync for records of one topic. It does not wait for ever while the budget of the
// topic's namespace is used up, but fails the remaining records with that reason.
func (k Client) ProduceWithinBudget(
	ctx context.Context, producer *kgo.Client, topic string, records []*kgo.Record,
) kgo.ProduceResults {
	done := make(chan kgo.ProduceResults, 1)
	writing, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { done <- producer.ProduceSync(writing, records...) }()
	for {
		select {
		case results := <-done:
			return results
		case <-time.After(budgetPatience):
		}
		id, _ := producer.OptValue(kgo.TransactionalID).(string)
		full := k.CheckBudget(ctx, adminapi.BudgetRequest{Topic: topic, TransactionalID: id})
		if full == nil {
			continue
		}
		cancel()
		results := <-done
		for i := range results {
			if results[i].Err != nil {
				results[i].Err = full
			}
		}
		return results
	}
}
