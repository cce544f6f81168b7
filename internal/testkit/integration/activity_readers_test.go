package integration_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

func TestReadersBeforeTheirFirstCommit(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: map[string]string{"group.initial.rebalance.delay.ms": "0"}})
	c.Topic("orders", 1)
	c.Topic("empty", 1)
	c.Topic("unread", 1)
	if err := c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for _, options := range [][]kgo.Opt{
		{kgo.ConsumerGroup("stuck"), kgo.ConsumeTopics("orders", "empty"), kgo.DisableAutoCommit()},
		{kgo.ClientID(adminapi.MirrorClientID), kgo.ConsumeTopics("orders")},
	} {
		if err := c.Kafka(options...).PollRecords(t.Context(), 1).Err(); err != nil {
			t.Fatal(err)
		}
	}
	k, q := activityClient(t, c, webtest.Admin), admin.ReadersQuery{Topics: []string{"orders", "empty", "unread"}, Lag: true}
	all := k.Readers(t.Context(), q)
	for topic, want := range map[string]string{
		"orders": "read by consumer group stuck, a mirror at 127.0.0.1", "empty": "read by consumer group stuck", "unread": "",
	} {
		if got := all[topic].Sentence(); got != want {
			t.Fatalf("%s: got %q, want %q", topic, got, want)
		}
	}
	if orders, empty := all["orders"].Known[0], all["empty"].Known[0]; !orders.LagIncomplete || empty.LagIncomplete {
		t.Errorf("got %+v and %+v, want an unknown lag only in the topic with records", orders, empty)
	}
	if g, err := k.DescribeGroup(t.Context(), "stuck"); err != nil || !g.LagIncomplete {
		t.Errorf("got %+v, %v, want an incomplete lag", g, err)
	}
	for _, path := range []string{"", "groups", "groups/stuck", "topics/orders/consumers"} {
		c.Admin().Get("/ui/"+path).Want(200, ">Unknown<")
	}

	c.User("alice")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	all = activityClient(t, c, "alice").Readers(t.Context(), q)
	want := "read by a mirror of another cluster; unknown readers: groups that you are not authorized to describe"
	if got := all["orders"].Sentence(); got != want {
		t.Errorf("with DESCRIBE on the topic only: got %q, want %q", got, want)
	}
	if got := all["empty"].Sentence(); !strings.HasPrefix(got, "unknown readers: all,") {
		t.Errorf("without DESCRIBE on the topic: got %q, want all readers unknown", got)
	}
}

func TestLagWithoutALeaderIsIncomplete(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{"offsets.topic.num.partitions": "1"}})
	if _, err := c.Kadm().CreateTopic(t.Context(), 3, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	client, offsets := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner())), kadm.Offsets{}
	for p := range int32(3) {
		offsets.AddOffset("orders", p, 0, -1)
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: p}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	webtest.Eventually(t, "a commit", func() bool { return c.Kadm().CommitAllOffsets(t.Context(), "billing", offsets) == nil })
	k := admin.NewClient(client, time.Minute)
	for name, commits := range map[string][]int64{"partial": {1}, "beyond": {1, 1, 1000}} {
		offsets := kadm.Offsets{}
		for p, offset := range commits {
			offsets.AddOffset("orders", int32(p), offset, -1)
		}
		if err := c.Kadm().CommitAllOffsets(t.Context(), name, offsets); err != nil {
			t.Fatal(err)
		}
		if g, err := k.DescribeGroup(t.Context(), name); err != nil || !g.LagIncomplete {
			t.Errorf("%s: got %+v, %v, want an incomplete lag", name, g, err)
		}
		if got := k.Activity(t.Context(), adminapi.ActivityQuery{Lag: true}).Lag()[name]; !got.Incomplete {
			t.Errorf("%s: got %+v from the coordinator, want an incomplete lag", name, got)
		}
		if _, err := c.Kadm().DeleteGroup(t.Context(), name); err != nil {
			t.Fatal(err)
		}
	}
	c.Stop(2)
	webtest.Eventually(t, "a description with the lag of two partitions", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		g, err := k.DescribeGroup(ctx, "billing")
		return err == nil && admin.LagText(g.Lag, g.LagIncomplete) == "at least 2 records"
	})
	webtest.Eventually(t, "a reader with the lag of two partitions", func() bool {
		known := k.Readers(t.Context(), admin.ReadersQuery{Topics: []string{"orders"}, Lag: true})["orders"].Known
		return len(known) == 1 && known[0].Lag == 2 && known[0].LagIncomplete
	})
}

func TestHistoryHasAPartlyKnownLag(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 2)
	client := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, p := range []int32{0, 0, 0, 1} {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: p}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	k := admin.NewClient(client, time.Minute)
	// No group commits in the second partition, so a lag of 0 in the first says nothing.
	for group, test := range map[string]struct{ committed, want int64 }{"slow": {1, 2}, "unknown": {3, -1}} {
		offsets := kadm.Offsets{}
		offsets.AddOffset("orders", 0, test.committed, -1)
		webtest.Eventually(t, "a commit", func() bool { return c.Kadm().CommitAllOffsets(t.Context(), group, offsets) == nil })
		webtest.Eventually(t, fmt.Sprintf("a lag of %d in the history of %s", test.want, group), func() bool {
			lag := k.Activity(t.Context(), adminapi.ActivityQuery{History: true, Group: &group}).History().LagRecords
			return lag[len(lag)-1] == float64(test.want)
		})
	}
}
