package millracetest_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/millracetest"
)

// retryingClient retries without the usual waits. The context ends a test that hangs.
func retryingClient(t *testing.T, b *millracetest.Broker, options ...kgo.Opt) (*kgo.Client, context.Context) {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Addr()), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return time.Millisecond }), kgo.FetchMaxWait(50*time.Millisecond))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return client, ctx
}

// nextOffset writes a record, whose offset is the number of those before it.
func nextOffset(ctx context.Context, t *testing.T, client *kgo.Client, topic string) int64 {
	t.Helper()
	r, err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(topic)}).First()
	if err != nil {
		t.Fatal(err)
	}
	return r.Offset
}

func TestRetriedProduce(t *testing.T) {
	plain := []kgo.Opt{kgo.DisableIdempotentWrite()}
	for name, test := range map[string]struct {
		rule    millracetest.Rule
		options []kgo.Opt
		copies  int64
	}{
		"lost response":             {millracetest.Rule{Action: millracetest.DropResponse}, plain, 2},
		"lost response, idempotent": {millracetest.Rule{Action: millracetest.DropResponse}, nil, 1},
		"lost request":              {millracetest.Rule{Action: millracetest.DropRequest}, plain, 1},
		"error":                     {millracetest.Rule{Error: "NOT_LEADER_OR_FOLLOWER"}, plain, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := millracetest.New(t)
			b.Topic("orders", 1)
			test.rule.API, test.rule.Topic, test.rule.Times = "Produce", "orders", 1
			fault := b.Inject(test.rule)
			client, ctx := retryingClient(t, b, test.options...)
			nextOffset(ctx, t, client, "orders")
			fault.Remove()
			if got := nextOffset(ctx, t, client, "orders"); got != test.copies || fault.Hits() != 1 {
				t.Errorf("got %d copies after %d hits; want %d after 1", got, fault.Hits(), test.copies)
			}
		})
	}
}

func TestErrorForOneTopicOfAProduce(t *testing.T) {
	b := millracetest.New(t)
	b.Topic("good", 1)
	b.Topic("bad", 1)
	client, ctx := retryingClient(t, b)
	nextOffset(ctx, t, client, "good")
	nextOffset(ctx, t, client, "bad")
	b.Inject(millracetest.Rule{API: "Produce", Topic: "bad", Error: "TOPIC_AUTHORIZATION_FAILED"})
	for _, r := range client.ProduceSync(ctx, &kgo.Record{Topic: "good"}, &kgo.Record{Topic: "bad"}) {
		if want := map[string]error{"bad": kerr.TopicAuthorizationFailed}[r.Record.Topic]; !errors.Is(r.Err, want) {
			t.Errorf("%s: got %v; want %v", r.Record.Topic, r.Err, want)
		}
	}
	b.ClearRules()
	if good, bad := nextOffset(ctx, t, client, "good"), nextOffset(ctx, t, client, "bad"); good != 2 || bad != 1 {
		t.Errorf("the topics had %d and %d records; want 2 and 1", good, bad)
	}
}

func TestErrorForOneTopicOfAFetchSession(t *testing.T) {
	b := millracetest.New(t)
	b.Topic("good", 1)
	b.Topic("bad", 1)
	client, ctx := retryingClient(t, b, kgo.ConsumeTopics("good", "bad"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	records, failures := map[string]int{}, map[string]error{}
	pollUntil := func(done func() bool) {
		t.Helper()
		for !done() {
			fetches := client.PollFetches(ctx)
			if ctx.Err() != nil {
				t.Fatalf("got the records %v and the errors %v, and then nothing", records, failures)
			}
			fetches.EachRecord(func(r *kgo.Record) { records[r.Topic]++ })
			fetches.EachError(func(topic string, _ int32, err error) { failures[topic] = err })
		}
	}
	write := func() {
		t.Helper()
		large := []byte(strings.Repeat("x", 200<<10)) // sent as a range of a file
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "good", Value: large}, &kgo.Record{Topic: "bad", Value: large}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	write()
	pollUntil(func() bool { return records["good"] == 1 && records["bad"] == 1 })
	fault := b.Inject(millracetest.Rule{API: "Fetch", Topic: "bad", Error: "TOPIC_AUTHORIZATION_FAILED"})
	pollUntil(func() bool { return failures["bad"] != nil })
	write()
	pollUntil(func() bool { return records["good"] == 2 })
	if records["bad"] != 1 || failures["good"] != nil || !errors.Is(failures["bad"], kerr.TopicAuthorizationFailed) {
		t.Errorf("got the records %v and the errors %v; want no new record of bad, and only its error", records, failures)
	}
	fault.Remove()
	pollUntil(func() bool { return records["bad"] == 2 })
}

func TestMetadataErrorForAllTopics(t *testing.T) {
	b := millracetest.New(t)
	b.Topic("good", 1)
	b.Topic("bad", 1)
	b.Inject(millracetest.Rule{API: "Metadata", Topic: "bad", Error: "LEADER_NOT_AVAILABLE"})
	client, ctx := retryingClient(t, b)
	response, err := client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
	if err != nil {
		t.Fatal(err)
	}
	leaders := map[string]int32{}
	for _, topic := range response.(*kmsg.MetadataResponse).Topics {
		leaders[*topic.Topic] = topic.Partitions[0].Leader
	}
	if leaders["good"] != 1 || leaders["bad"] != -1 {
		t.Errorf("got the leaders %v; want 1 for good and -1 for bad", leaders)
	}
}

func TestTransactionSurvivesRetriableErrors(t *testing.T) {
	b := millracetest.New(t)
	b.Topic("orders", 1)
	faults := map[string]*millracetest.Injection{}
	for api, code := range map[string]string{
		"ApiVersions": "UNSUPPORTED_VERSION", "FindCoordinator": "COORDINATOR_NOT_AVAILABLE", "InitProducerId": "NOT_COORDINATOR",
		"EndTxn": "CONCURRENT_TRANSACTIONS",
	} {
		faults[api] = b.Inject(millracetest.Rule{API: api, Error: code, Times: 1})
	}
	client, ctx := retryingClient(t, b, kgo.TransactionalID("t"))
	if err := client.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	nextOffset(ctx, t, client, "orders")
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	for api, fault := range faults {
		if fault.Hits() != 1 {
			t.Errorf("%s: got %d hits; want 1", api, fault.Hits())
		}
	}
}
