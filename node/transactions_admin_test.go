package node

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// openTransaction begins a transaction that has written to two partitions of x.
func openTransaction(t *testing.T, b *Broker, id string) (*kgo.Client, kadm.DescribedTransaction) {
	t.Helper()
	ctx := testContext(t)
	cl := newClient(t, b, kgo.TransactionalID(id), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	for i := range int32(2) {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "x", Partition: i, Value: []byte(id)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	all, err := kadm.NewClient(cl).DescribeTransactions(ctx, id)
	if err != nil || all[id].Err != nil {
		t.Fatalf("%+v, %v", all, err)
	}
	return cl, all[id]
}

func abortMarker(ctx context.Context, cl *kgo.Client, producer int64, epoch int16, commit bool) error {
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.ProducerID, m.ProducerEpoch, m.Committed = producer, epoch, commit
	m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "x", Partitions: []int32{0}}}
	q := kmsg.NewPtrWriteTxnMarkersRequest()
	q.Markers = append(q.Markers, m)
	a, err := q.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(a.Markers[0].Topics[0].Partitions[0].ErrorCode)
}

// TestAnAdministratorEndsAWholeTransaction: a marker for one partition of a living transaction aborts it everywhere, and its
// producer learns of it.
func TestAnAdministratorEndsAWholeTransaction(t *testing.T) {
	b := newBroker(t)
	plain := newClient(t, b)
	makeTopic(t, plain, "x", 2)
	ctx := testContext(t)
	cl, open := openTransaction(t, b, "id")
	if open.State != "Ongoing" || !slices.Equal(open.Topics.Sorted()[0].Partitions, []int32{0, 1}) || open.StartTimestamp <= 0 {
		t.Errorf("open: %+v", open)
	}
	if err := abortMarker(ctx, plain, open.ProducerID, open.ProducerEpoch, true); !errors.Is(err, kerr.InvalidTxnState) {
		t.Errorf("a commit by hand: %v", err)
	}
	if err := abortMarker(ctx, plain, open.ProducerID, open.ProducerEpoch, false); err != nil {
		t.Fatal(err)
	}
	if err := cl.EndTransaction(ctx, kgo.TryCommit); err == nil {
		t.Error("the producer could commit")
	}
	if ended, err := kadm.NewClient(plain).DescribeTransactions(ctx, "id"); err != nil || ended["id"].State != "CompleteAbort" {
		t.Errorf("ended: %+v, %v", ended, err)
	}
	second, _ := openTransaction(t, b, "later")
	if err := second.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	if got := committedValues(t, b, 2, "x"); !slices.Equal(got, []string{"later", "later"}) {
		t.Errorf("committed are %q", got)
	}
	if err := abortMarker(ctx, plain, -1, 0, false); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("a marker without a producer: got %v, want %v", err, kerr.InvalidRequest)
	}
	if err := abortMarker(ctx, plain, 1<<40, 0, false); err != nil {
		t.Errorf("a marker for what nobody knows: %v", err)
	}
}

// TestTransactionsAreListed looks for them by state, producer, time and name.
func TestTransactionsAreListed(t *testing.T) {
	b := newBroker(t)
	plain := newClient(t, b)
	ctx := testContext(t)
	list := func(change func(*kmsg.ListTransactionsRequest)) (ids, unknown []string, code error) {
		q := kmsg.NewPtrListTransactionsRequest()
		q.DurationFilterMillis = -1
		change(q)
		a, err := q.RequestWith(ctx, plain)
		if err != nil {
			t.Fatal(err)
		}
		for _, one := range a.TransactionStates {
			ids = append(ids, one.TransactionalID)
		}
		return ids, a.UnknownStateFilters, kerr.ErrorForCode(a.ErrorCode)
	}
	if ids, _, err := list(func(*kmsg.ListTransactionsRequest) {}); ids != nil || err != nil {
		t.Errorf("before the first one: %q, %v", ids, err)
	}
	makeTopic(t, plain, "x", 2)
	_, open := openTransaction(t, b, "open")
	done, _ := openTransaction(t, b, "done")
	if err := done.EndTransaction(ctx, kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	for name, one := range map[string]struct {
		want   []string
		change func(*kmsg.ListTransactionsRequest)
	}{
		"all":         {[]string{"done", "open"}, func(*kmsg.ListTransactionsRequest) {}},
		"by state":    {[]string{"open"}, func(q *kmsg.ListTransactionsRequest) { q.StateFilters = []string{"Ongoing"} }},
		"by producer": {[]string{"open"}, func(q *kmsg.ListTransactionsRequest) { q.ProducerIDFilters = []int64{open.ProducerID} }},
		"by time":     {nil, func(q *kmsg.ListTransactionsRequest) { q.DurationFilterMillis = 1 << 40 }},
		"by name":     {[]string{"done"}, func(q *kmsg.ListTransactionsRequest) { q.TransactionalIDPattern = new("d.*") }},
	} {
		if got, _, err := list(one.change); !slices.Equal(got, one.want) || err != nil {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if _, unknown, err := list(func(q *kmsg.ListTransactionsRequest) { q.StateFilters = []string{"no"} }); !slices.Equal(unknown, []string{"no"}) || err != nil {
		t.Errorf("a state that does not exist: %q, %v", unknown, err)
	}
	if _, _, err := list(func(q *kmsg.ListTransactionsRequest) { q.TransactionalIDPattern = new("(") }); err == nil {
		t.Error("a pattern that is none was taken")
	}
}
