package node

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/node/internal/core"
)

// TestTransactionsEndInTime: a transaction that takes too long is aborted, its producer fenced, and what nobody uses forgotten, all
// by the broker's configs.
func TestTransactionsEndInTime(t *testing.T) {
	c := testConfig()
	c.Properties = map[string]string{"transaction.max.timeout.ms": "30000", "transactional.id.expiration.ms": "1500",
		"transaction.remove.expired.transaction.cleanup.interval.ms": "100", "transaction.state.log.num.partitions": "3",
		"transaction.state.log.segment.bytes": "1000000"}
	b, _ := startBroker(t, t.TempDir(), c)
	plain := newClient(t, b)
	admin, ctx := kadm.NewClient(plain), testContext(t)
	makeTopic(t, plain, "x", 2)
	if _, _, err := newClient(t, b, kgo.TransactionalID("long"), kgo.TransactionTimeout(time.Minute)).ProducerID(ctx); !errors.Is(err, kerr.InvalidTransactionTimeout) {
		t.Errorf("a timeout of a minute: %v", err)
	}
	cl := newClient(t, b, kgo.TransactionalID("slow"), kgo.TransactionTimeout(500*time.Millisecond))
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "x", Value: []byte("slow")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	state := func(want string, code error) func() string {
		return func() string {
			all, err := admin.DescribeTransactions(ctx, "slow")
			if one := all["slow"]; err == nil && one.State == want && errors.Is(one.Err, code) {
				return ""
			}
			return "the transaction is not " + want
		}
	}
	eventually(t, 5*time.Second, state("CompleteAbort", nil))
	if err := cl.EndTransaction(ctx, kgo.TryCommit); err == nil {
		t.Error("the aborted transaction was committed")
	}
	eventually(t, 10*time.Second, state("", kerr.TransactionalIDNotFound))
	details, err := admin.ListTopicsWithInternal(ctx, core.TransactionsTopic)
	if err != nil || len(details[core.TransactionsTopic].Partitions) != 3 {
		t.Errorf("the topic of transactions: %+v, %v", details, err)
	}
	configs, err := admin.DescribeTopicConfigs(ctx, core.TransactionsTopic)
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range configs[0].Configs {
		if want := map[string]string{"min.insync.replicas": "1", "segment.bytes": "1000000"}[one.Key]; want != "" && one.MaybeValue() != want {
			t.Errorf("%s is %s, want %s", one.Key, one.MaybeValue(), want)
		}
	}
}

// TestATopicIsDeletedInATransaction: the rest of the transaction can be committed.
func TestATopicIsDeletedInATransaction(t *testing.T) {
	b := newBroker(t)
	plain := newClient(t, b)
	ctx := testContext(t)
	makeTopic(t, plain, "x", 2)
	makeTopic(t, plain, "gone", 1)
	cl, _ := openTransaction(t, b, "id")
	if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "gone", Value: []byte("gone")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(plain).DeleteTopics(ctx, "gone"); err != nil {
		t.Fatal(err)
	}
	if err := cl.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if got := committedValues(t, b, 2, "x"); len(got) != 2 {
		t.Errorf("committed are %q", got)
	}
	eventually(t, 5*time.Second, func() string {
		all, err := kadm.NewClient(plain).DescribeTransactions(ctx, "id")
		if err == nil && all["id"].State == "CompleteCommit" {
			return ""
		}
		return "the transaction waits for a partition that is gone"
	})
}
