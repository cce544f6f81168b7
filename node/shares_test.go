package node

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/net/wire"
)

// configureGroup sets configs of the group g, given as names and values.
func configureGroup(t *testing.T, b *Broker, configs ...string) {
	t.Helper()
	resource := wire.IncrementalAlterConfigsRequestAlterConfigsResource{ResourceType: 32, ResourceName: "g"}
	for i := 0; i < len(configs); i += 2 {
		resource.Configs = append(resource.Configs, wire.IncrementalAlterConfigsRequestAlterableConfig{Name: configs[i], Value: &configs[i+1]})
	}
	q := &wire.IncrementalAlterConfigsRequest{Resources: []wire.IncrementalAlterConfigsRequestAlterConfigsResource{resource}}
	if a := ask[*wire.IncrementalAlterConfigsResponse](dialRaw(t, b), q, 1); a.Responses[0].ErrorCode != wire.ErrNone {
		t.Fatalf("set %q: %+v", configs, a.Responses[0])
	}
}

func newShareConsumer(t *testing.T, b *Broker) *kgo.Client {
	return newClient(t, b, kgo.ShareGroup("g"), kgo.ConsumeTopics("t"), kgo.FetchMaxWait(50*time.Millisecond))
}

// consumeShares polls so many records and acknowledges each as decide says. It returns "value:count" for each.
func consumeShares(ctx context.Context, t *testing.T, cl *kgo.Client, n int, decide func(*kgo.Record) kgo.AckStatus) (got []string) {
	t.Helper()
	for len(got) < n {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %q: %v", got, err)
		}
		for _, r := range fetches.Records() {
			got = append(got, fmt.Sprintf("%s:%d", r.Value, r.DeliveryCount()))
			r.Ack(decide(r))
		}
	}
	if err := cl.FlushAcks(ctx); err != nil {
		t.Fatal(err)
	}
	return got
}

func acceptAll(*kgo.Record) kgo.AckStatus { return kgo.AckAccept }

func TestShareConsumer(t *testing.T) {
	b, ctx := newBroker(t), testContext(t)
	cl := newClient(t, b)
	makeTopic(t, cl, "t", 2)
	configureGroup(t, b, "share.auto.offset.reset", "earliest", "share.delivery.count.limit", "3", "millrace.share.backoff.ms", "10")
	for _, value := range []string{"accept", "reject", "release"} {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte(value)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	got := consumeShares(ctx, t, newShareConsumer(t, b), 5, func(r *kgo.Record) kgo.AckStatus {
		return map[string]kgo.AckStatus{"accept": kgo.AckAccept, "reject": kgo.AckReject, "release": kgo.AckRelease}[string(r.Value)]
	})
	slices.Sort(got)
	if want := []string{"accept:1", "reject:1", "release:1", "release:2", "release:3"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	want := map[string]float64{
		"millrace_queue_deliveries_total": 5, "millrace_queue_redeliveries_total": 2, "millrace_queue_exhausted_records_total": 1,
		"millrace_queue_lag_records": 0, "millrace_queue_locked_records": 0,
	}
	for _, m := range b.Metrics() {
		if value, checked := want[m.Name]; checked && len(m.Samples) == 1 && m.Samples[0].Value == value {
			delete(want, m.Name)
		}
	}
	if len(want) > 0 {
		t.Errorf("the metrics lack the values %v", want)
	}
}

func TestShareConsumerReadsCommitted(t *testing.T) {
	b, ctx := newBroker(t), testContext(t)
	makeTopic(t, newClient(t, b), "t", 1)
	configureGroup(t, b, "share.auto.offset.reset", "earliest", "share.isolation.level", "read_committed")
	cl := newClient(t, b, kgo.TransactionalID("x"))
	for i, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
		if err := cl.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := cl.EndTransaction(ctx, end); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := consumeShares(ctx, t, newShareConsumer(t, b), 2, acceptAll), []string{"1:1", "3:1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShareConsumerByTimestamp(t *testing.T) {
	b, ctx := newBroker(t), testContext(t)
	cl := newClient(t, b, kgo.ManualFlushing())
	makeTopic(t, cl, "t", 1, "millrace.share.deliver.at", "timestamp")
	configureGroup(t, b, "share.auto.offset.reset", "by_duration:PT1H")
	now := time.Now()
	for i, offset := range []time.Duration{-2 * time.Hour, 0, 30 * time.Minute, 400 * time.Millisecond} {
		cl.Produce(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, i), Timestamp: now.Add(offset)}, nil)
	}
	if err := cl.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	got := consumeShares(ctx, t, newShareConsumer(t, b), 2, func(r *kgo.Record) kgo.AckStatus {
		if early := time.Until(r.Timestamp); early > 0 {
			t.Errorf("record %s came %v early", r.Value, early)
		}
		return kgo.AckAccept
	})
	if want := []string{"1:1", "3:1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
