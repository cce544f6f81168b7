package integration_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/webtest"
)

func declareNamespace(t *testing.T, c *webtest.Cluster, n adminapi.Namespace) {
	t.Helper()
	if _, err := admin.NewClient(c.Kafka(), time.Minute).DeclareNamespace(t.Context(), n, false); err != nil {
		t.Fatal(err)
	}
}

// lastUses returns what the console's page has on each topic.
func lastUses(k webtest.Client, query string) map[string]adminapi.NamespaceTopic {
	var page struct{ Topics []adminapi.NamespaceTopic }
	k.Get("/ui/namespaces?json" + query).Want(200).JSON(&page)
	byName := map[string]adminapi.NamespaceTopic{}
	for _, u := range page.Topics {
		byName[u.Topic] = u
	}
	return byName
}

func TestTheConsoleAndIdleMirrorsDoNotCountAsReaders(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	k := c.Admin()
	k.Get("/ui/namespaces").Want(200, "No namespaces")
	declareNamespace(t, c, adminapi.Namespace{Prefix: "o", Owner: "<shop>", MaxBytes: 1e9})
	fill(t, c)
	c.Topic("idle", 1)
	k.Get("/ui/topics/orders/records?json").Want(200, `"offset":4`)
	k.Get("/ui/topics/orders/records/0/1").Want(200)

	// A broker records uses in order, so the day of the last fetch shows that the earlier ones have left none.
	c.Topic("last", 1)
	mirror := c.Kafka(kgo.ClientID(adminapi.MirrorClientID))
	fetchOnce(t, c, mirror, "idle")
	if err := mirror.ProduceSync(t.Context(), &kgo.Record{Topic: "last"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	fetchOnce(t, c, mirror, "last")
	webtest.Eventually(t, "a mirror's records count", func() bool {
		return lastUses(k, "")["last"].LastRead != adminapi.UseNever
	})
	got := lastUses(k, "")
	orders, idle := got["orders"], got["idle"]
	const never = adminapi.UseNever
	if orders.LastWrite == never || orders.LastRead != never || idle.LastRead != never {
		t.Errorf("got %+v, want a write of orders, and no read of it or of idle", got)
	}
	if unused := lastUses(k, "&unused=1ms"); len(unused) != 1 || unused["idle"].Topic == "" {
		t.Errorf("got the unused topics %+v, want only idle", unused)
	}
	lacks(t, k.Get("/ui/namespaces?sort=read").Want(200, "&lt;shop&gt;", "1 GB", "Never"), "<shop>", "ZgotmplZ")
	lacks(t, k.Get("/ui/namespaces?prefix=o").Want(200, "/topics/orders"), "/topics/idle")
	k.Get("/ui/namespaces?unused=30d").Want(200, "No unused topics")
	k.Get("/ui/namespaces?unused=soon").Want(400, "must be a duration")
	k.Get("/ui/namespaces?prefix=x").Want(404, "no namespace")
}

func fetchOnce(t *testing.T, c *webtest.Cluster, client *kgo.Client, topic string) {
	t.Helper()
	webtest.Eventually(t, "a fetch of "+topic, func() bool {
		topics, err := c.Kadm().ListTopics(t.Context(), topic)
		if err != nil {
			return false
		}
		p := kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes = 1 << 20
		q := kmsg.NewPtrFetchRequest()
		q.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: topics[topic].ID}}
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, p)
		a, err := q.RequestWith(t.Context(), client)
		return err == nil && len(a.Topics) == 1 && a.Topics[0].Partitions[0].ErrorCode == 0
	})
}

func TestATeamSeesOnlyItsNamespaceInTheConsole(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.Topic("shop.orders", 2)
	c.Topic("shop.secret", 1)
	c.Topic("hidden.salaries", 1)
	declareNamespace(t, c, adminapi.Namespace{Prefix: "shop.", Owner: "shop", MinReplicas: 3})
	declareNamespace(t, c, adminapi.Namespace{Prefix: "hidden.", Owner: "hidden-team"})
	team := c.User("shop")
	team.Get("/ui/namespaces").Want(403)
	c.Allow("shop", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "shop.orders")
	for _, query := range []string{"", "?json"} {
		page := team.Get("/ui/namespaces"+query).Want(200, "shop.orders", "at least 3 replicas")
		lacks(t, page, "hidden.", "shop.secret")
	}
	team.Get("/ui/namespaces?prefix=hidden.").Want(404)
}
