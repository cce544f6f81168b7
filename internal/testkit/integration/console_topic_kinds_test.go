package integration_test

// This file tests searches, Export and Empty where a topic's records are not simply on brokers that are up.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

// writeMixedOrders writes a, the aborted b and c, and the committed d to the offsets 0, 1, 2 and 4. The log ends at 6.
func writeMixedOrders(t *testing.T, c *webtest.Cluster) {
	t.Helper()
	txn := orderProducer(c, kgo.TransactionalID("x"))
	writeOrders(t, orderProducer(c), 0, "a")
	transact(t, txn, kgo.TryAbort, "b", "c")
	transact(t, txn, kgo.TryCommit, "d")
}

// wantMixedOrders reads the records of writeMixedOrders in every way.
func wantMixedOrders(t *testing.T, k webtest.Client) {
	t.Helper()
	k.Get(ordersPage+"records/0/2").Want(200, ">Aborted<") // first, before a search has filled a cache
	for _, query := range []string{"from=newest", "from=oldest", "from=time&time=1h", "key=k", "filter=offset<9"} {
		wantFound(t, k, query, "a b:aborted c:aborted d")
	}
	wantFound(t, k, "contains=d", "d")
	wantFound(t, k, "committed=on", "a d")
	wantExported(t, k, "", "a d")
	k.Get(ordersPage+"explain?offset=1").Want(200, ">Aborted<")
}

// emptyOrders submits the form of Empty once it covers the offsets up to an end.
func emptyOrders(t *testing.T, k webtest.Client, end string) {
	t.Helper()
	webtest.Eventually(t, "an empty topic", func() bool {
		post(k, ordersPage+"empty", "confirm=orders")
		return strings.Contains(k.Get("/ui/topics/orders?json").Body, `"logStartOffset":`+end+`,`)
	})
}

func TestRecordsOfATieredTopic(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Properties: map[string]string{
		"remote.storage.url": "file://" + t.TempDir(), "remote.log.manager.task.interval.ms": "20",
		"remote.upload.max.wait.ms": "1", "log.retention.check.interval.ms": "20",
	}})
	c.Topic("orders", 1, "remote.storage.enable", "true", "local.retention.ms", "1")
	writeMixedOrders(t, c)
	webtest.Eventually(t, "the local segments to be deleted", func() bool {
		local, _ := c.Kadm().ListLocalLogStartOffsets(t.Context(), "orders")
		return local["orders"][0].Offset == 6
	})
	k := c.Admin()
	wantMixedOrders(t, k)
	emptyOrders(t, k, "6")
	writeOrders(t, orderProducer(c), 0, "e")
	wantFound(t, k, "from=oldest", "e")
	wantExported(t, k, "", "e")
	k.Get(ordersPage+"explain?offset=0").Want(200, "deleted: the log starts at offset 6")
}

func TestRecordsOfAMirroredTopic(t *testing.T) {
	source, c := webtest.Start(t, webtest.Options{}), webtest.Start(t, webtest.Options{})
	source.Topic("orders", 1)
	writeMixedOrders(t, source)
	from := adminapi.MirrorSource{Brokers: []string{source.Brokers[0].Addr()}}
	q := adminapi.MirrorDefineRequest{Link: adminapi.MirrorLink{Name: "m", Source: from}}
	must(admin.MirrorJob(t.Context(), admin.NewClient(c.Kafka(), time.Minute), adminapi.CallMirrorCreate, &q, &q.Job))
	k := c.Admin()
	webtest.Eventually(t, "the copy", func() bool {
		return strings.Contains(k.Get("/ui/topics/orders?json").Body, `"logEndOffset":6`)
	})
	wantMixedOrders(t, k)
	lacks(t, k.Get(ordersPage+"empty").Want(422, "its records are a copy"), "Type orders")
	post(k, ordersPage+"empty", "confirm=orders").Want(422, "its records are a copy")
	produceForm(k, "value", "e").Want(422, "read-only")
	wantExported(t, k, "", "a d")
}

func TestRecordsOfATableTopic(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Properties: map[string]string{"table.url": "file://" + t.TempDir()}})
	c.Topic("orders", 1, "table.enable", "true", "table.commit.interval.ms", "100")
	writeMixedOrders(t, c)
	k := c.Admin()
	wantMixedOrders(t, k)
	emptyOrders(t, k, "6") // it is refused until the table has the records
	wantFound(t, k, "from=oldest", "")
	wantExported(t, k, "", "")
	k.Get("/ui/tables/orders?json").Want(200, `"rows":2,`)
}

func TestRecordsWithABrokerDown(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{"balance.enable": "false"}})
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "orders", NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{
			{Partition: 0, Replicas: []int32{1}}, {Partition: 1, Replicas: []int32{3}},
		}}}
	producer := orderProducer(c)
	if code := must(create.RequestWith(t.Context(), producer)).Topics[0].ErrorCode; code != 0 {
		t.Fatalf("creating a topic: got the error code %d, want 0", code)
	}
	writeOrders(t, producer, 0, "a")
	writeOrders(t, producer, 1, "b")
	k := c.Admin()
	c.Stop(2)
	webtest.Eventually(t, "an offline partition", func() bool {
		return strings.Contains(k.Get("/ui/topics/orders").Body, "Offline")
	})
	var interrupted []string
	for _, query := range []string{"from=newest", "from=time&time=1h", "key=k"} {
		found := wantFound(t, k, query, "a")
		if !slices.Equal(found.UnavailablePartitions, []int32{1}) || !strings.Contains(found.Warning, "left out: 1.") {
			t.Errorf("%s: got %+v, want a warning about partition 1", query, found)
		}
		interrupted = append(interrupted, found.Next)
	}
	k.Get(ordersPage+"records/export").Want(503, "artition 1 of orders is unavailable")
	wantExported(t, k, "partition=0", "a")
	k.Get(ordersPage+"records/1/0").Want(503, "artition 1 of orders is unavailable")
	k.Get(ordersPage+"explain?partition=1&offset=0").Want(200, "The broker is down")
	k.Get("/ui/brokers/3/configs").Want(200, "Broker 3 is down", "No config is set")

	c.Restart(2)
	webtest.Eventually(t, "both partitions", func() bool { return searchOrders(k, "").values() == "a b" })
	for _, next := range interrupted {
		wantFound(t, k, next, "b")
	}
}

func TestRecordsAfterALeaderHasStopped(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Brokers: 3})
	must(c.Kadm().CreateTopic(t.Context(), 1, 3, nil, "orders"))
	writeMixedOrders(t, c)
	leader := int(must(c.Kadm().ListTopics(t.Context(), "orders"))["orders"].Partitions[0].Leader) - 1
	k := c.Admin().On((leader + 1) % 3)
	c.Stop(leader)
	webtest.Eventually(t, "a new leader", func() bool { return len(searchOrders(k, "").Records) == 4 })
	wantMixedOrders(t, k)
	emptyOrders(t, k, "6")
	wantFound(t, k, "", "")
}
