package node

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/net/wire"
)

// committedValues reads everything in topics with read_committed, up to the last stable offsets.
func committedValues(t *testing.T, b *Broker, want int, topics ...string) []string {
	t.Helper()
	cl := newClient(t, b, kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	var got []string
	for len(got) < want {
		f := cl.PollFetches(testContext(t))
		if err := f.Err(); err != nil {
			t.Fatalf("after %q: %v", got, err)
		}
		f.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	slices.Sort(got)
	return got
}

// speak has clients speak a version of the protocol of transactions.
func speak(t *testing.T, b *Broker, version int16) {
	t.Helper()
	q := wire.NewUpdateFeaturesRequest()
	u := wire.NewUpdateFeaturesRequestFeatureUpdateKey()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = transactionFeature, version, featureSafeDowngrade
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	r := dialRaw(t, b)
	defer r.conn.Close()
	if a := ask[*wire.UpdateFeaturesResponse](r, q, 2); a.ErrorCode != wire.ErrNone {
		t.Fatal(*a.ErrorMessage)
	}
}

// TestTransactionsOfAClient commits and aborts with both versions of the protocol.
func TestTransactionsOfAClient(t *testing.T) {
	for version := range int16(2) {
		t.Run(fmt.Sprint("version ", version+1), func(t *testing.T) {
			c := testConfig()
			c.Properties = map[string]string{"offsets.topic.num.partitions": "3"}
			b, _ := startBroker(t, t.TempDir(), c)
			speak(t, b, version+1)
			makeTopic(t, newClient(t, b), "x", 2)
			makeTopic(t, newClient(t, b), "y", 1)
			cl := newClient(t, b, kgo.TransactionalID("id"))
			ctx := testContext(t)
			var want []string
			for i := range 10 {
				if err := cl.BeginTransaction(); err != nil {
					t.Fatal(err)
				}
				for j := range 6 {
					value := fmt.Sprintf("%d-%d", i, j)
					cl.Produce(ctx, &kgo.Record{Topic: []string{"x", "y"}[j%2], Value: []byte(value)}, func(_ *kgo.Record, err error) {
						if err != nil {
							t.Errorf("%s: %v", value, err)
						}
					})
					if i%3 != 1 {
						want = append(want, value)
					}
				}
				if err := cl.Flush(ctx); err != nil {
					t.Fatal(err)
				}
				if err := cl.EndTransaction(ctx, kgo.TransactionEndTry(i%3 != 1)); err != nil {
					t.Fatalf("end of transaction %d: %v", i, err)
				}
			}
			slices.Sort(want)
			if got := committedValues(t, b, len(want), "x", "y"); !slices.Equal(got, want) {
				t.Errorf("committed are %q, want %q", got, want)
			}
		})
	}
}

// TestOffsetsInTransactions reads, writes and commits offsets in one transaction; what was aborted is read again.
func TestOffsetsInTransactions(t *testing.T) {
	for version := range int16(2) {
		t.Run(fmt.Sprint("version ", version+1), func(t *testing.T) {
			c := testConfig()
			c.Properties = map[string]string{"offsets.topic.num.partitions": "3", "group.initial.rebalance.delay.ms": "0"}
			b, _ := startBroker(t, t.TempDir(), c)
			speak(t, b, version+1)
			plain := newClient(t, b)
			makeTopic(t, plain, "from", 1)
			makeTopic(t, plain, "to", 2)
			ctx := testContext(t)
			var want []string
			for i := range 20 {
				want = append(want, fmt.Sprintf("%02d", i))
				if err := plain.ProduceSync(ctx, &kgo.Record{Topic: "from", Value: []byte(want[i])}).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(b.Addr()), kgo.TransactionalID("id"), kgo.ConsumerGroup("g"),
				kgo.ConsumeTopics("from"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
				kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			for done, round := 0, 0; done < len(want); round++ {
				f := s.PollRecords(ctx, 3)
				if err := f.Err(); err != nil {
					t.Fatal(err)
				}
				if err := s.Begin(); err != nil {
					t.Fatal(err)
				}
				f.EachRecord(func(r *kgo.Record) { s.Produce(ctx, &kgo.Record{Topic: "to", Value: r.Value}, nil) })
				committed, err := s.End(ctx, kgo.TransactionEndTry(round%3 != 1))
				if err != nil {
					t.Fatalf("round %d: %v", round, err)
				}
				if committed {
					done += f.NumRecords()
				}
			}
			if got := committedValues(t, b, len(want), "to"); !slices.Equal(got, want) {
				t.Errorf("committed are %q, want %q", got, want)
			}
		})
	}
}
