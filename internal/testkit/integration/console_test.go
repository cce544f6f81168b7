package integration_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace"
	"millrace/internal/server/web/webtest"
)

func post(k webtest.Client, path, form string, headers ...string) webtest.Response {
	return k.Do("POST", path, form, append(headers, "Content-Type", "application/x-www-form-urlencoded")...)
}

// fill creates the topic orders with five records, of which each group has committed two.
func fill(t *testing.T, c *webtest.Cluster, groups ...string) {
	t.Helper()
	c.Topic("orders", 1)
	k := c.Kafka(kgo.DefaultProduceTopic("orders"))
	for range 5 {
		if err := k.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 2, -1)
	for _, g := range groups {
		webtest.Eventually(t, "a commit", func() bool { return c.Kadm().CommitAllOffsets(t.Context(), g, offsets) == nil })
	}
}

func lacks(t *testing.T, r webtest.Response, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(r.Body, text) {
			t.Errorf("got a page with %q, want none:\n%s", text, r.Body)
		}
	}
}

func TestPages(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	k.Get("/ui/").Want(200, "ready for its first topic")
	fill(t, c, "billing", "..", "/", "<script>\u202e\x07")
	for path, text := range map[string]string{
		"": "Groups with the most lag", "topics?sort=-size": "4 groups", "topics?q=zzz": "No topics match", "topics/orders": "End offset",
		"topics/orders/consumers": "billing", "topics/orders/configs": "retention.ms", "topics/orders/configs/retention.ms": "7 days",
		"topics/orders/partitions": "New total", "topics/orders/delete": "Type orders", "new-topic": "Replication factor",
		"groups?sort=-lag": `&lt;script&gt;\u202e\u0007`, "groups/billing": "3 <small>records", "groups/~..": "Lag in seconds", "groups/~%2F": "Lag in seconds",
		"groups/billing/members": "No members", "groups/billing/rebalances": "ebalances", "groups/billing/reset": "Preview first", "groups/billing/delete": "Type billing",
		"clients": "Rates cover the last", "remote": "Remote storage is off", "mirrors": "No mirrored topics", "tables": "No tables",
		"brokers": "Leads <b>1</b> of 1", "brokers/1/configs": "Configs of broker 1", "brokers/reassignments": "No partition is being reassigned", "brokers/transactions": "No open transactions",
	} {
		lacks(t, k.Get("/ui/"+path).Want(200, text), "<script>", "\u202e", " style=", "ZgotmplZ")
		path, _, _ = strings.Cut(path, "?")
		k.Get("/ui/" + path + "?json").Want(200).JSON(new(map[string]any))
	}
	k.Get("/ui/groups").Want(200, `href="/ui/groups/~.."`, `href="/ui/groups/~%2F"`)
	k.Get(regexp.MustCompile(`/ui/assets/\w+-base.css`).FindString(k.Get("/ui/").Body)).Want(200, "color-scheme")
	for _, path := range []string{"nothing", "topics/missing", "groups/missing", "brokers/9/configs"} {
		k.Get("/ui/"+path).Want(404, "Not found")
	}
}

func TestChanges(t *testing.T) {
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	fill(t, c, "billing")
	post(k, "/ui/new-topic", "name=evil", "Sec-Fetch-Site", "cross-site").Want(403)
	post(k, "/ui/new-topic", "name=a&partitions=0").Want(422, "Enter a whole number")
	post(k, "/ui/new-topic", "name=orders").Want(409, "already exists")
	post(k, "/ui/new-topic", "name=a&partitions=2&configs=retention.ms%3D1d").Want(303)
	post(k, "/ui/topics/a/partitions", "partitions=101").Want(303)
	k.Get("/ui/topics/a?page=2").Want(200, "101–101 of 101")
	post(k, "/ui/topics/a/configs/retention.ms", "value=3d").Want(200, "It will be <code>259200000</code>")
	k.Get("/ui/topics/a/configs?q=retention.ms").Want(200, ">86400000<")
	post(k, "/ui/topics/a/configs/retention.ms", "value=3d&apply=on").Want(303)
	k.Get("/ui/topics/a/configs?q=retention.ms").Want(200, ">259200000<")
	post(k, "/ui/topics/a/delete", "confirm=b").Want(422, "does not match")
	post(k, "/ui/topics/a/delete", "confirm=a").Want(303)
	k.Get("/ui/topics/a").Want(404)

	preview := post(k, "/ui/groups/billing/reset", "strategy=to-earliest").Want(200, "Reads 2 records again").Form()
	preview.Submit("confirm", "x").Want(422)
	k.Get("/ui/groups/billing?json").Want(200, `"committed":2`)
	preview.Submit("confirm", "billing").Want(303)
	k.Get("/ui/groups/billing?json").Want(200, `"committed":0`)
	post(k, "/ui/groups/billing/delete", "confirm=billing").Want(303)
}

func TestReadOnly(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Change: func(o *millrace.Options) { o.APIs.Console = "read" }})
	c.Topic("orders", 1)
	for _, path := range []string{"new-topic", "topics/orders/delete", "topics/orders/empty", "topics/orders/partitions", "topics/orders/configs/retention.ms", "groups/g/reset", "groups/g/delete"} {
		post(c.Admin(), "/ui/"+path, "name=a&confirm=orders").Want(403, "read-only")
	}
	lacks(t, c.Admin().Get("/ui/topics/orders").Want(200, "Read-only"), "/delete", "/empty")
}

func TestACLs(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	fill(t, c, "billing", "secret-group")
	c.Topic("secret-topic", 1)
	alice := c.User("alice")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "orders")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "billing")
	for _, path := range []string{"", "topics", "groups", "topics/orders/consumers"} {
		lacks(t, alice.Get("/ui/"+path+"?json").Want(200), "secret-", "latency")
	}
	alice.Get("/ui/topics?json").Want(200, `"consumers":["billing"]`, `"bytes":-1`)
	alice.Get("/ui/topics").Want(200, "1 group, others unknown")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "unread")
	c.Topic("unread", 1)
	lacks(t, alice.Get("/ui/topics/unread/consumers").Want(200, "groups that you are not authorized to describe"), "No group")
	c.Admin().Get("/ui/topics/unread/consumers").Want(200, "No group, table or mirror reads this topic")
	alice.Get("/ui/").Want(200, "need DESCRIBE on the cluster")
	for _, path := range []string{"brokers", "brokers/reassignments", "topics/secret-topic", "groups/secret-group", "topics/orders/configs"} {
		alice.Get("/ui/"+path).Want(403, "Not allowed")
	}
	post(alice, "/ui/topics/orders/delete", "confirm=orders").Want(403)
	post(alice, "/ui/new-topic", "name=a").Want(403)

	c.Stranger().Get("/ui/topics").Want(303)
	post(c.Stranger(), "/ui/login", "user=alice&password=wrong").Want(403, "Log in")
	in := post(c.Stranger(), "/ui/login?next=//example.invalid/", "user=alice&password="+webtest.Password("alice")).Want(303)
	if got := in.Header.Get("Location"); got != "/ui/" {
		t.Errorf("got a redirect to %q, want /ui/", got)
	}
	session, _, _ := strings.Cut(in.Header.Get("Set-Cookie"), ";")
	c.Stranger().Get("/ui/topics", "Cookie", session).Want(200, "alice", "orders")
}

func TestFindings(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Brokers: 3, Properties: map[string]string{"balance.enable": "false"}}) // it would spread the leaders
	k := c.Kafka(kgo.DefaultProduceTopic("hot"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "hot", NumPartitions: -1, ReplicationFactor: -1}}
	for p := range int32(3) {
		create.Topics[0].ReplicaAssignment = append(create.Topics[0].ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{2}})
	}
	if a, err := create.RequestWith(t.Context(), k); err != nil || a.Topics[0].ErrorCode != 0 {
		t.Fatalf("creating a topic: got %+v, %v, want no error", a, err)
	}
	webtest.Eventually(t, "a warning about the leaders", func() bool {
		for p := range int32(3) {
			k.ProduceSync(t.Context(), &kgo.Record{Partition: p, Value: make([]byte, 50_000)})
		}
		return strings.Contains(c.Admin().Get("/ui/").Body, "Broker 2 leads 3 of 3 busy partitions")
	})
	c.Stop(2)
	webtest.Eventually(t, "a problem with its beginning", func() bool {
		return strings.Contains(c.Admin().Get("/ui/?json").Body, `"message":"broker 3 is down or fenced","since":"`)
	})
}
