package console

import "github.com/chromedp/chromedp"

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
