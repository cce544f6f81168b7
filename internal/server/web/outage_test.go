package web_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web"
	"millrace/internal/server/web/webtest"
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
