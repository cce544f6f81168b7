package console

import (
	"flag"
	"testing"
	"time"
)

var (
	binary      = flag.String("millrace", "../../../build/millrace", "the binary")
	axePath     = flag.String("axe", "../../../build/axe/node_modules/axe-core/axe.min.js", "axe-core's script")
	screenshots = flag.String("screenshots", "", "save pictures of the pages in this directory instead of auditing them")
	history     = flag.Duration("history", 45*time.Second, "how long the charts fill before the pictures are taken")
	patience    = flag.Duration("patience", 5*time.Minute, "how long to wait for a condition before failing")
)

// tour is a user's visit to a cluster.
type tour struct {
	*browser
	*cluster
}

// task is independent of the others, and starts on the overview, logged in as a super user.
type task struct {
	name string
	run  func(tour)
}

func tasks(secured bool) []task {
	all := []task{
		{"overview", tour.overview}, {"topics", tour.topics}, {"keyboard", tour.keyboard}, {"groups", tour.groups}, {"hostile group", tour.hostileGroup},
		{"browse", tour.browse}, {"stop", tour.stop}, {"produce", tour.produce}, {"hostile record", tour.hostileRecord},
		{"queues", tour.queues}, {"schemas", tour.schemas}, {"users", tour.users}, {"ACLs", tour.acls}, {"quotas", tour.quotas},
		{"clients", tour.clients}, {"brokers", tour.brokerLoad}, {"reassignment", tour.reassignment}, {"transaction", tour.transaction}, {"read-only", tour.readOnly},
		{"remote storage", tour.remoteStorage}, {"mirrors", tour.mirrors}, {"tables", tour.tables},
		{"double click", tour.doubleClick},
		{"focus", tour.focusAndUpdates}, {"old page", tour.oldPage},
		{"back to the results", tour.backToResults}, {"hidden records", tour.hiddenRecords},
		{"large file", tour.largeFile}, {"undelete", tour.undelete}, {"broker configs", tour.brokerConfigs},
		{"shorter retention", tour.shorterRetention}, {"replaced topic", tour.replacedTopic},
		{"missed records", tour.missedRecords}, {"namespaces", tour.namespaces},
		{"uncommitted", tour.uncommitted},
	}
	if secured {
		all = append(all, task{"few ACLs", tour.fewACLs}, task{"every page", tour.everyPage},
			task{"own password", tour.ownPassword}, task{"full namespace", tour.fullNamespace},
			task{"other broker", tour.otherBroker}, task{"live after logout", tour.liveAfterLogout})
	}
	return append(all, task{"failure", tour.failure}) // it leaves the cluster degraded
}

func TestOpen(t *testing.T)    { visit(t, false, "light") }
func TestSecured(t *testing.T) { visit(t, true, "dark") }

func visit(t *testing.T, secured bool, scheme string) {
	t.Parallel()
	c := startCluster(t, secured)
	u := tour{startBrowser(t, c.console(0), scheme), c}
	u.open("")
	if secured {
		c.addUser(t, "admin")
		u.reloadUntil("Log in")
		u.auditBoth("login")
		u.logIn("admin")
	}
	u.reloadUntil("ready for its first topic")
	u.click("Live")
	u.audit("overview-empty")
	u.emptyPages()
	c.openShop(t)
	if *screenshots != "" {
		u.watch(*history)
	}
	for _, task := range tasks(secured) {
		t.Run(task.name, func(t *testing.T) {
			u.t = t
			defer func() {
				for _, message := range u.takeErrors() {
					t.Errorf("got the browser error %q, want none", message)
				}
			}()
			u.open("")
			task.run(u)
		})
	}
}

func (u tour) emptyPages() {
	for _, p := range []struct{ name, path, text string }{
		{"topics-empty", "topics", "No topics yet"},
		{"groups-empty", "groups", "No consumer groups yet"},
		{"reassignments-empty", "brokers/reassignments", "No partition is being reassigned"},
		{"transactions-empty", "brokers/transactions", "No open transactions"},
		{"namespaces-empty", "namespaces", "No namespaces"},
		{"not-found", "topics/missing", "Go to the overview"},
	} {
		u.open(p.path)
		u.reloadUntil(p.text)
		u.audit(p.name)
	}
}

// watch keeps the overview open, which makes the brokers take samples for their charts.
func (u tour) watch(d time.Duration) {
	u.open("")
	u.live(func() { time.Sleep(d) })
}

// live turns automatic updates on for a step.
func (u tour) live(step func()) {
	u.click("Paused")
	defer u.script("document.querySelector('[data-pause]').click()") // it may say Live or Offline
	step()
}

// logIn repeats its attempt until the broker knows the user.
func (u tour) logIn(user string) {
	u.t.Helper()
	eventually(u.t, func() error {
		u.fill("User", user, "Password", user+"-secret")
		u.follow("Log in")
		return u.shows("!Log in", user)
	})
}
