package integration_test

import (
	"fmt"
	"html"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/webtest"
)

func TestEmptyTopic(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: map[string]string{"table.url": "file://" + t.TempDir()}})
	k, alice := c.Admin(), c.User("alice")
	fill(t, c, "billing")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	lacks(t, alice.Get("/ui/topics/orders").Want(200, "<dd>5</dd>", "<dd>Unknown</dd>", "Sizes need DESCRIBE"), "/empty", "did not respond")
	lacks(t, k.Get("/ui/topics/orders").Want(200, "<dd>5</dd>", " B</dd>", "/empty"), "Unknown")
	k.Get(ordersPage+"empty").Want(200, "Type orders", "consumer group billing")
	post(alice, ordersPage+"empty", "confirm=orders").Want(403, "DELETE")
	post(k, ordersPage+"empty", "confirm=orders", "Sec-Fetch-Site", "cross-site").Want(403)
	post(k, ordersPage+"empty", "confirm=other").Want(422, "does not match")
	k.Get("/ui/topics/orders?json").Want(200, `"contents":{"maxRecords":5,`)

	c.Allow("alice", kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, "orders")
	post(alice, ordersPage+"empty", "confirm=orders").Want(303)
	k.Get("/ui/topics/orders?json").Want(200, `"contents":{"maxRecords":0,`, `"logStartOffset":5,"logEndOffset":5`)
	if got := c.AwaitAudit("changed", "User:alice", "orders"); !strings.Contains(got.Change, "below offset 5") {
		t.Errorf("got the audit line %+v, want the deletion below offset 5", got)
	}

	c.Topic("live", 1)
	write := func() {
		if err := c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "live"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	write()
	// A record that is newer than the latency of the leader's response may have been written after the form was opened.
	var shown string
	webtest.Eventually(t, "a form with the first record", func() bool {
		_, shown, _ = strings.Cut(k.Get("/ui/topics/live/empty").Body, `name="ends" value="`)
		shown, _, _ = strings.Cut(shown, `"`)
		return strings.HasSuffix(shown, ":1")
	})
	write()
	post(k, "/ui/topics/live/empty", "confirm=other&ends="+url.QueryEscape(shown)).Want(422, "Up to 1 record will")
	k.Get("/ui/topics/live/delete").Want(200, "Up to 2 records will")
	post(k, "/ui/topics/live/empty", "confirm=live&ends=earlier,0:2").Want(503, "only 0 of 1", "was deleted after")
	post(k, "/ui/topics/live/empty", "confirm=live&ends="+url.QueryEscape(html.UnescapeString(shown)+"x")).Want(409, "damaged")
	post(k, "/ui/topics/live/empty", "confirm=live&ends="+url.QueryEscape(html.UnescapeString(shown))).Want(303)
	k.Get("/ui/topics/live?json").Want(200, `"logStartOffset":1,"logEndOffset":2`)

	c.Topic("state", 1, "cleanup.policy", "compact")
	lacks(t, k.Get("/ui/topics/state/empty").Want(422, "cleanup.policy is compact"), "Type state")
	c.Allow("alice", kmsg.ACLOperationDelete, kmsg.ACLResourceTypeTopic, "state") // she cannot see the policy
	post(alice, "/ui/topics/state/empty", "confirm=state").Want(422, "cleanup.policy is compact")

	c.Topic("clicks", 1, "table.enable", "true")
	open := c.Kafka(kgo.TransactionalID("open"), kgo.DefaultProduceTopic("clicks")) // the table cannot take an open transaction
	if err := open.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := open.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	var refusal webtest.Response
	webtest.Eventually(t, "a request that covers the record", func() bool { // until then there is nothing to delete
		refusal = post(k, "/ui/topics/clicks/empty", "confirm=clicks")
		return refusal.Status != 303
	})
	refusal.Want(422, "its table does not yet have all records")
	k.Get("/ui/topics/clicks").Want(200, `href="/ui/tables/clicks"`, "<dd>1</dd>")
}

// After an unclean election, a later leader epoch has written offsets below the end that the form has.
func TestEmptyTopicKeepsTheRecordsOfLaterEpochs(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	write := func() int32 {
		client := c.Kafka(kgo.DefaultProduceTopic("orders"))
		if err := client.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		ends, err := c.Kadm().ListEndOffsets(t.Context(), "orders")
		if err != nil {
			t.Fatal(err)
		}
		return ends["orders"][0].LeaderEpoch
	}
	epoch := write()
	c.Restart(0)
	if later := write(); later <= epoch {
		t.Fatalf("got the leader epoch %d after a restart, want more than %d", later, epoch)
	}
	k := c.Admin()
	_, shown, _ := strings.Cut(k.Get(ordersPage+"empty").Body, `name="ends" value="`)
	id, _, _ := strings.Cut(shown, ",")
	post(k, ordersPage+"empty", "confirm=orders&ends="+url.QueryEscape(fmt.Sprintf("%s,%d:2", id, epoch))).Want(303)
	k.Get("/ui/topics/orders?json").Want(200, `"logStartOffset":1,"logEndOffset":2`)
}

func TestTopicWithABrokerDown(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{"balance.enable": "false"}})
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "orders", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: 0, Replicas: []int32{1}}, {Partition: 1, Replicas: []int32{3}}}}}
	producer := c.Kafka(kgo.DefaultProduceTopic("orders"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	a, err := create.RequestWith(t.Context(), producer)
	if err != nil || a.Topics[0].ErrorCode != 0 {
		t.Fatalf("creating a topic: got %+v, %v, want no error", a, err)
	}
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Partition: 0}, &kgo.Record{Partition: 1}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	k := c.Admin()
	k.Get("/ui/topics/orders?json").Want(200, `"contents":{"maxRecords":2,`)
	c.Stop(2)
	webtest.Eventually(t, "an offline partition", func() bool { return strings.Contains(k.Get("/ui/topics/orders").Body, "Offline") })
	k.Get("/ui/topics/orders?json").Want(200, `"contents":{"maxRecords":-1,"localBytes":-1,"remoteBytes":-1`, `"maxRecords":1}`, `"bytes":-1`)
	k.Get("/ui/topics/orders").Want(200, "Some figures are unknown")
	k.Get(ordersPage+"delete").Want(200, "mirrors, since", "Up to 1 record will be deleted, and an unknown number in 1")
	post(k, ordersPage+"empty", "confirm=orders").Want(503, "only 1 of 2 partitions", `<th scope="row">1</th>`, "it has no leader")
	k.Get("/ui/topics/orders?json").Want(200, `"logStartOffset":1,"logEndOffset":1`)
}
