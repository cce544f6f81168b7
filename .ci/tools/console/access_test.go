package console

import (
	"regexp"
	"strings"

	"github.com/chromedp/chromedp"
)

// readOnly visits the second broker, which also accepts the first one's session.
func (u tour) readOnly() {
	u.do(chromedp.Navigate(u.console(1) + "topics/orders"))
	u.see("Read-only", "orders", "!Add partitions", "!Delete")
	u.do(chromedp.Navigate(u.console(1) + "topics/orders/delete"))
	u.see("This console is read-only")
	u.audit("read-only")
}

func (u tour) fewACLs() {
	u.addUser(u.t, "alice")
	u.millrace(u.t, "acl allow alice consume orders --group analytics")
	u.follow("Log out")
	defer func() {
		u.open("")
		u.follow("Log out")
		u.logIn("admin")
	}()
	u.open("topics")
	u.fill("User", "alice", "Password", "wrong")
	u.follow("Log in")
	u.until("document.querySelector('[role=alert]')")
	u.auditBoth("login-failed")
	u.logIn("alice")
	u.reloadUntil("orders", "!payments", "!Size")
	u.follow("orders")
	u.see("!Add partitions", "!Delete")
	u.follow("Records")
	u.see("order-1599", "!Produce")
	u.open("topics/payments/records")
	u.see("alice lacks DESCRIBE on topic payments")
	u.open("groups")
	u.reloadUntil("analytics", "!billing", "!warehouse")
	u.follow("Clients")
	u.see("Only the clients of your own user", "!billing", "!payments")
	u.auditBoth("clients-restricted")
	u.follow("Overview")
	u.see("need DESCRIBE on the cluster", "!Throughput")
	u.auditBoth("overview-restricted")
	u.open("topics/orders/delete")
	u.see("alice lacks DELETE on topic orders")
	u.auditBoth("not-allowed")
	u.open("new-topic")
	u.fill("Name", "forbidden")
	u.follow("Create topic")
	u.until("document.querySelector('[role=alert]')")
	u.wantPartitions("forbidden", 0)
}

// everyPage follows all links as users who may read only orders and its group analytics, after the other tasks have
// created resources of every kind. One of them may also describe the cluster.
func (u tour) everyPage() {
	hidden := regexp.MustCompile(`payments|page-views|shipments|sensor-history|legacy-invoices|` +
		`ad-impressions|dlq\.workers|warehouse|dispatch-1`)
	u.commit(u.t, "analytics", "payments", 0)
	for _, user := range []string{"reader", "monitor"} {
		u.addUser(u.t, user)
		u.millrace(u.t, "acl allow "+user+" consume orders --group analytics")
		wanted := []string{"topics/orders/records", "groups/analytics/members", "queues", "tables", "mirrors", "remote",
			"namespaces", "schemas", "account/password"}
		if user == "monitor" {
			u.millrace(u.t, "acl allow monitor describe cluster")
			wanted = append(wanted, "brokers/transactions", "brokers/reassignments", "acls/explain")
		}
		back := u.switchUser(user)
		visited := u.crawl(func(path string) {
			text := u.text()
			// ACLs are patterns, which the viewer may list.
			if name := hidden.FindString(text); name != "" && path != "acls" {
				u.t.Errorf("%s, for %s: got %s in %s, want no resource that the user may not describe", path, user,
					name, text)
			}
			err := u.shows("!Not available right now", "!could not be rendered", "!No open transactions",
				"!can also be an Iceberg table")
			if err != nil {
				u.t.Errorf("%s, for %s: %v", path, user, err)
			}
		})
		for _, path := range wanted {
			if !visited[path] {
				u.t.Errorf("%s: got the pages %v, want %s among them", user, visited, path)
			}
		}
		u.open("queues")
		u.see("No queues that you may describe")
		u.audit("queues-restricted")
		back()
	}
}

// crawl opens every page that links lead to, but of a topic's records only the list.
func (u tour) crawl(visit func(path string)) (visited map[string]bool) {
	skipped := regexp.MustCompile(`/records/|/export|/configs/`)
	visited = map[string]bool{"": true}
	for queue := []string{""}; len(queue) > 0; queue = queue[1:] {
		u.open(queue[0])
		visit(queue[0])
		links, err := evaluate[[]string](u.browser, "Array.from(document.links, (a) => a.origin + a.pathname)")
		must(u.t, err)
		for _, link := range links {
			if path, local := strings.CutPrefix(link, u.base); local && !visited[path] && !skipped.MatchString(path) {
				visited[path], queue = true, append(queue, path)
			}
		}
	}
	return visited
}
