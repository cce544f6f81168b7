package web_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web"
	"millrace/internal/server/web/bridge"
	"millrace/internal/server/web/webtest"
	"millrace/node/access"
)

// consolePages returns a request for each page of the console, by its pattern.
func consolePages(t *testing.T, c *webtest.Cluster) map[string]func(webtest.Client) webtest.Response {
	w := newWalk(t, c)
	c.Topic("clicks", 1, "table.enable", "true")
	start := kadm.Offsets{}
	start.AddOffset("orders", 0, 0, -1)
	_, err := c.Kadm().AlterShareGroupOffsets(t.Context(), "workers", start)
	must(t, err)
	names := strings.NewReplacer(
		"/queues/{group}", "/queues/workers", "/tables/{topic}", "/tables/clicks", "{part}", "value",
	)
	pages := map[string]func(webtest.Client) webtest.Response{}
	for _, g := range serveSample(t, c, 0, web.Config{Open: true}).Groups() {
		for _, route := range g.Routes {
			if g.Name == "console" && strings.HasPrefix(route.Pattern, "GET ") && !route.Anonymous {
				pages[route.Pattern], _ = w.request(names.Replace(route.Pattern))
			}
		}
	}
	return pages
}

// crash stops a broker without handing over what it leads.
func crash(t *testing.T, c *webtest.Cluster, i int) {
	must(t, c.Brokers[i].Close())
	c.Brokers[i] = nil
}

func awaitText(t *testing.T, k webtest.Client, path, text string) (page webtest.Response) {
	t.Helper()
	webtest.Eventually(t, path+" with "+text, func() bool {
		page = k.Get(path)
		return strings.Contains(page.Body, text)
	})
	return page.Want(200)
}

func TestEveryPageOpensWhileABrokerIsDown(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3, Secured: true, Properties: map[string]string{
		"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3",
		"table.url": "file://" + t.TempDir(),
	}})
	k, pages := c.Admin(), consolePages(t, c)
	c.Topic("payments", 1)
	producer := c.Kafka(kgo.TransactionalID("checkout"))
	must(t, producer.BeginTransaction())
	must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "payments"}).FirstErr())
	awaitText(t, k, "/ui/tables", "Active")
	statuses := map[string]int{}
	for pattern, get := range pages {
		if statuses[pattern] = get(k).Status; statuses[pattern] >= 500 {
			t.Fatalf("%s with all brokers: got %d, want less than 500", pattern, statuses[pattern])
		}
	}

	lists := map[string]string{"groups": "orders", "queues": "workers", "brokers/transactions": "checkout"}
	crash(t, c, 2)
	for path, name := range lists { // at once, while coordinators may be missing
		page := k.Get("/ui/" + path).Want(200)
		if !strings.Contains(page.Body, name) && !strings.Contains(page.Body, "coordinators are not available") {
			t.Errorf("%s: got %s, want %s or the reason why it is missing", path, page.Body, name)
		}
	}
	for path, name := range lists {
		awaitText(t, k, "/ui/"+path, ">"+name+"<")
	}
	webtest.Eventually(t, "a leader for every partition", func() bool {
		return !strings.Contains(k.Get("/ui/topics?internal=1").Want(200).Body, "Offline")
	})
	for pattern, get := range pages {
		if got := get(k); got.Status != statuses[pattern] {
			t.Errorf("%s: got %d %.3000s, want %d as with all brokers", pattern, got.Status, got.Body, statuses[pattern])
		}
	}
	awaitText(t, k, "/ui/", "Broker 3 is down").Want(200, "orders-0",
		`href="/ui/topics/orders">Topic orders`, "<dd>≥ ")

	crash(t, c, 1)
	const reason = "3 of 3 coordinators are not available: brokers 2 and 3 are down"
	for path := range lists {
		awaitText(t, k, "/ui/"+path, reason).Want(200, " are unknown.")
	}
	if got := k.Get("/ui/").Want(200, reason).Body; strings.Contains(got, `where known <b data-latest="0">`) {
		t.Errorf("got a lag of 0 in %s, want it unknown", got)
	}
	k.Get("/ui/groups/orders").Want(503, "Brokers 2 and 3 are down")
	k.Get("/ui/tables").Want(200, "The tables are unknown")
	k.Get("/ui/topics").Want(200, "Offline")
}

func TestPagesDoNotShareAClient(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	pool, who := bridge.NewPool(c.Brokers[0].Node()), access.Unknown("127.0.0.1:1")
	defer pool.Close()
	shared, release, err := pool.Acquire(who)
	must(t, err)
	defer release()
	first, release, err := pool.AcquireAlone(who)
	must(t, err)
	release()
	users := map[*kgo.Client]int{}
	for range 32 {
		client, release, err := pool.AcquireAlone(who)
		must(t, err)
		defer release()
		users[client]++
	}
	if len(users) != 16 || users[first] != 2 || users[shared] != 0 {
		t.Errorf("got %v, want 16 clients with 2 users each, among them the idle %p but not %p", users, first, shared)
	}
}

func TestPagesBesideAnOfflineQueue(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3})
	c.Topic("orders", 1)
	must(t, c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	_, err := c.Kadm().CreateTopic(t.Context(), 3, 1, nil, "single")
	must(t, err)
	start, committed := kadm.Offsets{}, kadm.Offsets{}
	for p := range int32(3) {
		start.AddOffset("single", p, 0, -1)
	}
	committed.AddOffset("orders", 0, 0, -1)
	webtest.Eventually(t, "a queue and a group", func() bool {
		altered, err := c.Kadm().AlterShareGroupOffsets(t.Context(), "workers", start)
		created := err == nil && len(altered["single"]) == 3 && altered["single"][0] == nil
		return created && c.Kadm().CommitAllOffsets(t.Context(), "billing", committed) == nil
	})
	k := c.Admin()
	crash(t, c, 2)
	page := awaitText(t, k, "/ui/queues/workers", "the partition has no leader")
	if strings.Contains(page.Body, "LEADER_NOT_AVAILABLE") {
		t.Errorf("got %s, want no error code", page.Body)
	}
	awaitText(t, k, "/ui/topics?q=orders&json", `"producedBytesPerSecond":0`)
	k.Get("/ui/topics?q=single&json").Want(200, `"producedBytesPerSecond":-1,"fetchedBytesPerSecond":-1`)

	ctx, stop := context.WithCancel(t.Context())
	var tabs sync.WaitGroup
	defer tabs.Wait()
	defer stop()
	for range 7 {
		tabs.Go(func() {
			for ctx.Err() == nil {
				k.Get("/ui/queues/workers")
			}
		})
	}
	k.Get("/ui/queues/workers") // by its end, the other tabs are waiting too
	awaitText(t, k, "/ui/groups?q=billing&json", `"members":0,"lag":1,`).Want(200, `"billing"`)
}
