package integration_test

import (
	"html"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/webtest"
)

// crawl follows the links of the console from its first page, and calls visit with each page and its JSON.
func crawl(t *testing.T, k webtest.Client, visit func(path string, r webtest.Response)) (seen map[string]bool) {
	links := regexp.MustCompile(`href="(/ui/[^"?#]*)"`)
	// Their ACLs and quotas name patterns, whether or not such resources exist.
	skipped := regexp.MustCompile(`^/ui/(assets|acls|quotas)|/configs/|/export$`)
	seen = map[string]bool{"/ui/": true}
	for queue := []string{"/ui/"}; len(queue) > 0; queue = queue[1:] {
		page := k.Get(queue[0])
		visit(queue[0], page)
		visit(queue[0]+"?json", k.Get(queue[0]+"?json"))
		for _, link := range links.FindAllStringSubmatch(page.Body, -1) {
			if path := html.UnescapeString(link[1]); !seen[path] && !skipped.MatchString(path) {
				seen[path], queue = true, append(queue, path)
			}
		}
	}
	return seen
}

// startHidingCluster has a resource of each kind whose name contains "hidden", and groups that use it beside orders.
func startHidingCluster(t *testing.T) *webtest.Cluster {
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: map[string]string{
		"remote.storage.url": "file://" + t.TempDir(), "table.url": "file://" + t.TempDir(),
		"transaction.state.log.num.partitions": "1",
	}})
	fill(t, c, "hidden-group")
	c.Topic("hidden-topic", 1, "remote.storage.enable", "true", "millrace.retention.paused", "true")
	c.Topic("hidden-table", 1, "table.enable", "true")
	c.Admin().Do("POST", "/subjects/hidden-topic-value/versions", `{"schema":"\"int\""}`, "Content-Type",
		"application/json").Want(200)
	producer := c.Kafka(kgo.TransactionalID("hidden-transaction"))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	records := []*kgo.Record{{Topic: "orders"}, {Topic: "hidden-topic"}}
	if err := producer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	member := c.Kafka(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders", "hidden-topic"))
	member.PollFetches(t.Context())
	member.ForceRebalance()
	c.ConfigureGroup("hidden-queue", "share.auto.offset.reset=earliest", "millrace.share.retention.hold.bytes=1000000")
	c.Kafka(kgo.ShareGroup("hidden-queue"), kgo.ConsumeTopics("orders")).PollFetches(t.Context())
	return c
}

func TestPagesNameOnlyWhatTheViewerMayDescribe(t *testing.T) {
	t.Parallel()
	c := startHidingCluster(t)
	c.Admin().Get("/ui/groups/billing/members").Want(200, "hidden-topic")
	c.Admin().Get("/ui/groups/billing/rebalances").Want(200, "saying: ")
	lacks(t, c.Admin().Get("/ui/brokers/transactions").Want(200, "hidden-transaction"), "you may describe")
	c.Admin().Get("/ui/topics/orders").Want(200, "share group hidden-queue holds back")
	for _, path := range []string{"topics/orders/consumers", "clients"} {
		lacks(t, c.Admin().Get("/ui/"+path+"?json").Want(200), `"partial"`)
	}
	for user, describesCluster := range map[string]bool{"alice": false, "monitor": true} {
		k := c.User(user)
		c.Allow(user, kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
		c.Allow(user, kmsg.ACLOperationRead, kmsg.ACLResourceTypeGroup, "billing")
		if describesCluster {
			c.Allow(user, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
		}
		name := regexp.MustCompile(`.{0,200}hidden-(topic|table|group|queue|transaction).{0,100}`)
		seen := crawl(t, k, func(path string, r webtest.Response) {
			if found := name.FindString(r.Body); found != "" {
				t.Errorf("%s, for %s: got %q, want no hidden name", path, user, found)
			}
		})
		for _, path := range []string{"groups/billing/members", "groups/billing/rebalances",
			"topics/orders/consumers"} {
			if !seen["/ui/"+path] {
				t.Errorf("%s: got the pages %v, want %s among them", user, seen, path)
			}
		}
		if describesCluster {
			k.Get("/ui/").Want(200, "Retention is paused for: [a topic that you may not describe]")
		} else {
			k.Get("/ui/clients?json").Want(200, `"partial":true`)
		}
		k.Get("/ui/topics/orders").Want(200, "a share group that you may not describe holds back")
		k.Get("/ui/topics/orders/consumers?json").Want(200, `"partial":true`)
		lacks(t, k.Get("/ui/groups/billing/rebalances").Want(200), "saying: ")
		k.Get("/ui/groups/billing/members").Want(200, "topics that you may not describe")
		for _, path := range []string{"topics", "groups", "queues", "tables", "schemas", "brokers/transactions",
			"groups/billing"} {
			k.Get("/ui/"+path).Want(200, "that you may describe")
			k.Get("/ui/"+path+"?json").Want(200, `"partial":true`)
		}
		lacks(t, k.Get("/ui/brokers/transactions"), "No open transactions")
	}
}

func TestListIsCompleteOnlyWithoutADenial(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	alice := c.User("alice")
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "*")
	alice.Get("/ui/topics").Want(200, "No topics yet")
	post(c.Admin(), "/ui/new-acl", "user=*&permission=deny&operation=describe&resource=pay-*").Want(303)
	if page := alice.Get("/ui/topics").Want(200, "No topics that you may describe"); strings.Contains(page.Body,
		"No topics yet") {
		t.Errorf("got %s, want no claim that there are no topics", page.Body)
	}
}
