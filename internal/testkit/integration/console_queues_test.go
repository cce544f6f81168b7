package integration_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/server/web/webtest"
)

// startQueue returns a member of the share group workers, which starts at the earliest record of orders.
func startQueue(t *testing.T, c *webtest.Cluster, order string) *kgo.Client {
	t.Helper()
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")},
			{Name: "millrace.share.order", Value: &order},
			{Name: "errors.deadletterqueue.topic.name", Value: new("dlq.workers")},
		}}}
	if a, err := q.RequestWith(t.Context(), c.Kafka()); err != nil || a.Resources[0].ErrorCode != 0 {
		t.Fatalf("configuring the group: got %+v, %v, want no error", a, err)
	}
	return c.Kafka(kgo.ShareGroup("workers"), kgo.ConsumeTopics("orders"), kgo.ClientID("<b>worker"), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
}

func pollOne(t *testing.T, k *kgo.Client) *kgo.Record {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for {
		fetches := k.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		if records := fetches.Records(); len(records) > 0 {
			return records[0]
		}
	}
}

func TestQueues(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	fill(t, c, "billing")
	k, member := c.Admin(), startQueue(t, c, "none")
	shows := func(path, text string) {
		t.Helper()
		webtest.Eventually(t, path+" with "+text, func() bool { return strings.Contains(k.Get("/ui/"+path).Body, text) })
	}
	first := pollOne(t, member)
	for path, text := range map[string]string{
		"": ">workers<", "topics": "2 groups", "topics/orders/consumers": `href="/ui/queues/workers"`,
		"topics/orders/delete": "Read by consumer group billing, share group workers.", "topics/orders/empty": "share group workers",
		"queues": "orders", "queues/workers": "&lt;b&gt;worker (", "groups/workers": "Held by", "groups/workers/rebalances": "joined",
		"queues/workers/explain": "Why does a record not come", "queues/workers/explain?topic=orders&partition=0&offset=0": "locked by &lt;b&gt;worker",
		"queues/workers/replay": `value="dlq.workers"`, "groups/workers/delete": "delivery counts",
	} {
		lacks(t, k.Get("/ui/"+path).Want(200, text), "<b>worker", "ZgotmplZ")
	}
	k.Get("/ui/groups?json&q=workers").Want(200, `"members":1,"lag":5`)
	k.Get("/ui/queues/workers/explain?topic=orders&partition=x").Want(422, "Enter a whole number")
	k.Get("/ui/queues/workers/explain?topic=orders&partition=7").Want(404, "no partition 7")
	k.Get("/ui/queues/billing").Want(422, "not a share group")

	first.Ack(kgo.AckReject)
	if err := member.FlushAcks(t.Context()); err != nil {
		t.Fatal(err)
	}
	shows("", "1 dead letter of share group workers cannot be written")
	c.Topic("dlq.workers", 1, "errors.deadletterqueue.group.enable", "true")
	shows("queues/workers?json", `"start":1`)

	const replay, form = "/ui/queues/workers/replay", "topic=dlq.workers"
	post(k, replay, form+"&apply=on", "Sec-Fetch-Site", "cross-site").Want(403)
	user := c.User("ann")
	user.Get("/ui/queues/workers").Want(403)
	lacks(t, user.Get("/ui/queues?json").Want(200), "workers")
	c.Allow("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	c.Allow("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "workers")
	user.Get("/ui/queues/workers/explain?topic=orders&partition=0").Want(200, "4 unfinished records")
	post(user, replay, form+"&apply=on").Want(403)
	c.Allow("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "workers")
	c.Allow("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "workers.replay")
	c.Allow("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "dlq.workers")
	post(user, replay, form+"&apply=on").Want(403, "on the topic")
	c.Allow("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
	post(user, replay, form).Want(200, "Replays 1 record")
	k.Get("/ui/queues/workers?json").Want(200, `"start":1`)
	post(user, replay, form+"&apply=on").Want(303)
	if line := c.AwaitAudit("changed", "User:ann", "workers"); !strings.Contains(line.Change, "dead letters replayed from dlq.workers") {
		t.Errorf("got the audit line %+v, want one about the replay", line)
	}
	post(user, replay, form).Want(200, "Nothing to replay")
	again := pollOne(t, member)
	for again.Offset != 0 { // the client may have fetched others before
		again = pollOne(t, member)
	}
	if again.DeliveryCount() != 1 {
		t.Errorf("after the replay: got delivery %d, want 1", again.DeliveryCount())
	}
}

func TestOrderedQueueShowsKeysOnlyToReaders(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.Topic("orders", 1)
	producer := c.Kafka()
	for range 3 {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte("<b>secret")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	pollOne(t, startQueue(t, c, "key"))
	user := c.User("ann")
	c.Allow("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	c.Allow("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "workers")
	const explain = "/ui/queues/workers/explain?topic=orders&partition=0"
	pages := map[string]string{explain: "2 records waiting behind offset 0", explain + "&offset=2": "waits for offset 1"}
	for path, text := range pages {
		lacks(t, user.Get(path).Want(200, text), "secret")
		user.Get(path+"&json").Want(200, `"key":null`)
	}
	user.Get("/ui/queues/workers").Want(200, "Waiting for their key")
	const grow, backlog = "/ui/topics/orders/partitions", "has 3 unfinished records"
	post(c.Admin(), grow, "partitions=2").Want(422, "share group workers "+backlog)
	c.Allow("owner", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "orders")
	lacks(t, post(c.User("owner"), grow, "partitions=2").Want(422, backlog), "workers")
	c.Allow("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
	for path, text := range pages {
		lacks(t, user.Get(path).Want(200, text, "&lt;b&gt;secret"), "<b>secret")
	}
}

func TestReadOnlyRefusesReplay(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Change: func(o *millrace.Options) { o.APIs.Console = "read" }})
	post(c.Admin(), "/ui/queues/workers/replay", "topic=dlq.workers&apply=on").Want(403, "read-only")
}
