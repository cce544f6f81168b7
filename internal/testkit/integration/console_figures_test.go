package integration_test

import (
	"errors"
	"fmt"
	"slices"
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

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestDeletedRecordsAreLagNowhere(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	fill(t, c, "billing") // 2 of 5 records are committed
	k, client := c.Admin(), admin.NewClient(c.Kafka(), time.Minute)
	for _, test := range []struct {
		before, lag   int64
		stat, removed string
	}{
		{4, 1, "1 <small>record</small>", "2 records were removed unread"},
		{5, 0, "0 <small>records</small>", "3 records were removed unread"},
	} {
		offsets := kadm.Offsets{}
		offsets.AddOffset("orders", 0, test.before, -1)
		_, err := c.Kadm().DeleteRecords(t.Context(), offsets)
		check(t, err)
		k.Get("/ui/groups/billing").Want(200, test.stat, test.removed,
			fmt.Sprintf(`known <b data-latest="%d">`, test.lag))
		for _, path := range []string{"groups", "groups/billing", "topics/orders/consumers"} {
			k.Get("/ui/"+path+"?json").Want(200, fmt.Sprintf(`"lag":%d,`, test.lag))
		}
		g, err := client.DescribeGroup(t.Context(), "billing")
		check(t, err)
		if g.Lag != test.lag || g.LagIncomplete || g.Partitions[0].Lag != test.lag || g.Removed != test.before-2 {
			t.Errorf("got %+v, want a lag of %d, and %d removed", g, test.lag, test.before-2)
		}
	}
}

func TestCommitBeyondTheEndOfAnEmptiedPartition(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	fill(t, c, "billing")
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 50, -1)
	check(t, c.Kadm().CommitAllOffsets(t.Context(), "billing", offsets))
	k, client := c.Admin(), admin.NewClient(c.Kafka(), time.Minute)
	const warning = "beyond the end of orders-0"
	k.Get("/ui/groups/billing").Want(200, warning, "Unknown")

	offsets = kadm.Offsets{}
	offsets.AddOffset("orders", 0, 5, -1)
	_, err := c.Kadm().DeleteRecords(t.Context(), offsets)
	check(t, err)
	k.Get("/ui/groups/billing").Want(200, warning, "0 <small>records</small>")
	k.Get("/ui/groups?json").Want(200, `"lag":0,`, `"lagIncomplete":false`)
	g, err := client.DescribeGroup(t.Context(), "billing")
	check(t, err)
	if g.Lag != 0 || g.LagIncomplete || g.Partitions[0].Lag != 0 || g.Explanation.Lag[0].Lag != 0 {
		t.Errorf("got %+v and %+v, want a lag of 0 in the total, the row and the measurement", g, g.Explanation)
	}
}

func TestQueueShowsRemovedRecords(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	fill(t, c, "billing")
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 0, -1)
	_, err := c.Kadm().AlterShareGroupOffsets(t.Context(), "workers", offsets)
	check(t, err)
	k := c.Admin()
	awaitPage(t, k, "queues/workers", "5 <small>records</small>")
	offsets.AddOffset("orders", 0, 3, -1)
	_, err = c.Kadm().DeleteRecords(t.Context(), offsets)
	check(t, err)
	const want = "3 records were removed unread"
	awaitPage(t, k, "queues/workers", want)
	k.Get("/ui/queues").Want(200, "3 removed unread")
	groups, err := admin.NewClient(c.Kafka(), time.Minute).DescribeGroups(t.Context(), []string{"workers"})
	check(t, err)
	if got := groups[0].Removals(); !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestQueueHasOneLagWithUnreadPartitions(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("jobs", 2)
	join := kmsg.NewPtrShareGroupHeartbeatRequest()
	join.GroupID, join.MemberID, join.SubscribedTopicNames = "workers", "AAAAAAAAAAAAAAAAAAAAAQ", []string{"jobs"}
	kafka := c.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	client := admin.NewClient(kafka, time.Minute)
	webtest.Eventually(t, "the partitions of a member that never fetches", func() bool {
		_, err := join.RequestWith(t.Context(), kafka)
		g, failure := client.DescribeGroup(t.Context(), "workers")
		return errors.Join(err, failure) == nil && len(g.Partitions) == 2
	})
	for _, unknown := range []bool{false, true} {
		g, err := client.DescribeGroup(t.Context(), "workers")
		check(t, err)
		list, err := client.ListQueues(t.Context())
		check(t, err)
		summed := client.ShareLags(t.Context(), []string{"workers"})["workers"]
		if g.LagIncomplete != unknown || list[0].LagIncomplete != unknown || summed.Incomplete != unknown {
			t.Errorf("got %+v, %+v and %+v, want the lag of each unknown: %v", g, list, summed, unknown)
		}
		check(t, kafka.ProduceSync(t.Context(), &kgo.Record{Topic: "jobs"}).FirstErr())
	}
}

func TestNewGroupBehindAnOpenTransaction(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Properties: map[string]string{"transaction.state.log.num.partitions": "1"}})
	c.Topic("orders", 1)
	producer := c.Kafka(kgo.TransactionalID("checkout-tx-1"), kgo.TransactionTimeout(10*time.Minute))
	check(t, producer.BeginTransaction())
	check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	c.Kafka(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	const command = "<code>millrace transaction abort checkout-tx-1</code>."
	k := c.Admin()
	awaitPage(t, k, "groups/billing", command).Want(200, "blocked at offset 0 of 1", "May wait for an open transaction")
	awaitPage(t, k, "brokers/transactions", command)
	k.Get("/ui/groups/billing/members").Want(200, ">127.0.0.1<")

	check(t, producer.EndTransaction(t.Context(), kgo.TryAbort))
	webtest.Eventually(t, "the end of the notice", func() bool {
		return !strings.Contains(k.Get("/ui/groups/billing").Want(200).Body, "open transaction")
	})
}

func TestLagBeforeARestartIsAGap(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3})
	fill(t, c, "billing")
	var page struct {
		Coordinator int
		History     admin.History
	}
	// A broker takes a sample at each look, at most once a second.
	awaitSamples := func(k webtest.Client, n int) {
		webtest.Eventually(t, "samples with the lag", func() bool {
			page.History = admin.History{}
			if got := k.Get("/ui/groups/billing?json"); got.Status == 200 {
				got.JSON(&page)
			}
			lag := page.History.LagRecords
			return len(lag) > n && slices.Equal(lag[len(lag)-n:], slices.Repeat([]float64{3}, n))
		})
	}
	awaitSamples(c.Admin(), 3)
	lost, at := page.Coordinator-1, page.History.End
	c.Restart(lost)
	awaitSamples(c.Admin().On(lost), 1)
	h := page.History
	for i, lag := range h.LagRecords {
		before := time.Duration(float64(len(h.LagRecords)-1-i) * h.StepSeconds * float64(time.Second))
		if h.End.Add(-before).Before(at) && lag != -1 {
			t.Fatalf("got the lags %v, want a gap until %v before their end", h.LagRecords, h.End.Sub(at))
		}
	}
}

func TestUndeleteIsNoTraffic(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1, "millrace.undelete.window.ms", "3600000")
	check(t, c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 1000)}).FirstErr())
	k := admin.NewClient(c.Kafka(), time.Minute)
	deleted, err := c.Kadm().DeleteTopic(t.Context(), "orders")
	check(t, errors.Join(err, deleted.Err))
	query := adminapi.ActivityQuery{Load: true, Topics: []string{"orders"}}
	k.Activity(t.Context(), query) // the first reading, to which the next is compared
	kept, err := k.DeletedTopics(t.Context())
	check(t, err)
	check(t, k.UndeleteTopic(t.Context(), kept[0], "orders"))
	var a admin.Activity
	webtest.Eventually(t, "a rate", func() bool {
		a = k.Activity(t.Context(), query)
		return a.Measured() && a.Topic("orders").Leads == 1
	})
	if got := a.Topic("orders").Produced; got != 0 {
		t.Errorf("got %v bytes per second, want 0", got)
	}
}

func TestClientShowsItsQuota(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	keepProducing(t, producerNamed(c, "bulk"), "orders", 5000)
	k := c.Admin()
	const details, form = "clients?client=bulk", "/ui/new-quota?client-id=bulk&user=ANONYMOUS"
	awaitPage(t, k, details, "--produce").Want(200, "No quota applies", "for each broker",
		strings.Replace(form, "&", "&amp;", 1))
	k.Get(form).Want(200, `value="bulk"`, `value="ANONYMOUS"`)

	entity := kadm.ClientQuotaEntity{{Type: "client-id", Name: new("bulk")}}
	_, err := admin.NewClient(c.Kafka(), time.Minute).AlterQuotas(t.Context(), entity,
		[]kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 10_000}})
	check(t, err)
	page := awaitPage(t, k, details, "throttles it already")
	page.Want(200, "Produce <strong>10 KB/s</strong> on each broker", "/ui/quotas/edit?client-id=bulk")
	lacks(t, page, "quota set")
}
