package integration_test

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/server/web/webtest"
	"millrace/node/config"
)

func explainPage(user, operation, resource string) string {
	return "acls/explain?" + url.Values{"user": {user}, "operation": {operation}, "resource": {resource}}.Encode()
}

func TestExplainSaysForWhomItHolds(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	k := c.Admin()
	for _, acl := range []string{
		"permission=allow&operation=produce&resource=orders",
		"permission=deny&operation=write&resource=orders&host=10.0.0.7",
		"permission=allow&operation=produce&resource=audit&host=10.1.0.0/16",
		"permission=allow&operation=consume&resource=logs",
		"permission=deny&operation=describe&resource=logs&host=10.0.0.8",
	} {
		post(k, "/ui/new-acl", "user=bob&"+acl).Want(303)
	}
	for path, want := range map[string]string{
		explainPage("bob", "produce", "orders"):                    "It is denied from 10.0.0.7.",
		explainPage("bob", "produce", "audit"):                     "It is allowed only from 10.1.0.0/16.",
		explainPage("bob", "consume", "logs"):                      "It is denied from 10.0.0.8.",
		explainPage("bob", "produce", "orders") + "&host=10.0.0.7": "<strong>Denied.</strong>",
		explainPage("bob", "produce", "group:app"):                 "WRITE is never checked on a group",
	} {
		lacks(t, k.Get("/ui/"+path).Want(200, want), "notice good")
	}
	k.Get("/ui/"+explainPage("bob", "produce", "orders")+"&host=10.0.0.9").Want(200, "<strong>Allowed.</strong>")
	lacks(t, k.Get("/ui/"+explainPage("bob", "produce", "group:app")), "Create the missing ACLs")
}

func TestRulesThatMatchNobodyAreQuestioned(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	k := c.Admin()
	c.User("bob")
	deny := k.Form("/ui/new-acl").With("user", "bob", "permission", "deny", "operation", "read", "resource", "orders")
	grant := deny.With("permission", "allow", "operation", "write")
	quota := k.Form("/ui/new-quota").With("produce", "1MB")
	for want, f := range map[string]webtest.Form{
		`No user "Bob" is known, but "bob" is`: deny.With("user", "Bob"),
		`There is no user "carol"`:             deny.With("user", "carol"),
		`"bob,shop" is one user's name`:        deny.With("user", "bob,shop"),
		"begins or ends with a space":          deny.With("resource", "group:app "),
		"WRITE is never checked on a group":    grant.With("resource", "group:a"),
		"is no pattern":                        quota.With("client-id", "app-*"),
		`There is no user "dave"`:              quota.With("user", "dave"),
		"quota is only 10 B/s":                 quota.With("user", "bob", "produce", "10"),
	} {
		saved := func() string { return k.Get("/ui/acls?json").Body + k.Get("/ui/quotas?json").Body }
		before := saved()
		asked := f.Submit()
		unescaped(asked).Want(200, want, "anyway</button>")
		if got := saved(); got != before {
			t.Errorf("%s: got %s after the question, want still %s", want, got, before)
		}
		asked.Form().Submit().Want(303)
		webtest.Eventually(t, "the saved rule", func() bool { return saved() != before })
	}
	deny.Submit().Want(303)
	deny.With("user", "*", "resource", "other").Submit().Want(303)
	post(k, "/ui/new-quota", "user=bob&connections=5").Want(422, "Only an IP address can have a limit on connections")
	lacks(t, k.Get("/ui/new-quota").Want(200), `name="connections"`, `name="ip"`)
	lacks(t, k.Get("/ui/new-quota?ip=").Want(200, `name="connections"`), `name="produce"`, `name="user"`)
	k.Get("/ui/users/bob/delete").Want(200, "open Kafka connections keep their access")
}

func TestSecondClickOnChangePassword(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	f := c.User("alice").Form("/ui/account/password").
		With("current", webtest.Password("alice"), "password", "new", "repeat", "new")
	f.Submit().Want(303)
	f.Client = c.Stranger() // the first click has ended the session
	notice(c.Stranger(), f.Submit()).Want(200, "Changed your password.")
	refused := f.Submit("password", "other").Want(303)
	c.Stranger().Get(refused.Header.Get("Location")).Want(200, "Your session has ended")
}

func TestClientThatWaitsOutItsThrottleIsListed(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	post(c.Admin(), "/ui/new-quota", "client-id=slow&produce=10").Want(303)
	awaitPage(t, c.Admin(), "quotas", "10 B/s")
	r := &kgo.Record{Topic: "orders", Value: make([]byte, 50_000)}
	noError(t, producerNamed(c, "slow").ProduceSync(t.Context(), r).FirstErr())
	awaitPage(t, c.Admin(), "clients", "It was told to wait for", ">10 min<")
}

// fullNamespace fills shop. with a live and a deleted topic, and returns the team, which has all rights on the prefix.
func fullNamespace(t *testing.T, c *webtest.Cluster) (team webtest.Client) {
	team = c.User("shop")
	for _, resource := range []string{"shop.*", "group:shop.*"} {
		post(c.Admin(), "/ui/new-acl", "user=shop&permission=allow&operation=all&resource="+resource).Want(303)
	}
	c.Topic("shop.orders", 1)
	c.Topic("shop.old", 1, "millrace.undelete.window.ms", "3600000")
	for _, topic := range []string{"shop.orders", "shop.old"} {
		r := &kgo.Record{Topic: topic, Value: make([]byte, 600_000)}
		noError(t, producerNamed(c, "filler").ProduceSync(t.Context(), r).FirstErr())
	}
	post(c.Admin(), "/ui/topics/shop.old/delete", "confirm=shop.old").Want(303)
	declareNamespace(t, c, adminapi.Namespace{Prefix: "shop.", Owner: "shop@example.com", MaxBytes: 1e6})
	awaitPage(t, team, "", "Namespace shop. is full")
	return team
}

func TestTeamSeesAndEndsItsOutage(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Secured: true})
	team := fullNamespace(t, c)
	const produce = "topics/shop.orders/produce"
	paths := []string{"", "topics", "topics/shop.orders", produce, "topics/shop.orders/upload", "namespaces"}
	for _, path := range paths {
		page := awaitPage(t, team, path, "Namespace shop. is full", "Topic shop.orders", "Deleted topic shop.old",
			">Purge<")
		lacks(t, page, ">Produce</button>")
	}
	awaitPage(t, team, "topics/shop.orders", "<dt>Size with replicas</dt><dd>6")
	team.Get("/ui/?json").Want(200, `"space":{"namespaces":[`)
	lacks(t, post(team, "/ui/"+produce, "key-format=text&value-format=text&value=a").Want(507, "shop."), "try again")

	writer := c.User("writer")
	post(c.Admin(), "/ui/new-acl", "user=writer&permission=allow&operation=produce&resource=shop.orders").Want(303)
	page := awaitPage(t, writer, "", "Namespace shop. is full", "ask its owner, shop@example.com")
	lacks(t, page, "data-advice", "shop.old")
	lacks(t, c.User("outsider").Get("/ui/").Want(200), "shop.")

	purge := adviceOn(team.Get("/ui/"))["Purge"]
	writer.Get(purge).Want(404)
	team.Form(purge).Submit("confirm", "shop.old").Want(303)
	awaitPage(t, team, produce, ">Produce</button>")
	team.Form("/ui/"+produce).Submit("value", "a").Want(303)
}

var (
	adviceLink  = regexp.MustCompile(`data-advice href="([^"]*)">([^<]*)<`)
	toConfirm   = regexp.MustCompile(`Type (.*?) to confirm`)
	consentName = regexp.MustCompile(`name="(allow-\w+)"`)
)

// adviceOn returns the addresses of a page's advice, by their labels.
func adviceOn(page webtest.Response) map[string]string {
	links := map[string]string{}
	for _, m := range adviceLink.FindAllStringSubmatch(page.Body, -1) {
		links[html.UnescapeString(m[2])] = html.UnescapeString(m[1])
	}
	return links
}

// carryOut opens a link, and submits its form as it is filled in, with the value if it asks for one. It confirms what
// the form asks to confirm. A link without a form must lead to a page.
func carryOut(t *testing.T, k webtest.Client, address, value string) {
	t.Helper()
	r := k.Get(address).Want(200)
	if !strings.Contains(r.Body, `name="token"`) {
		return
	}
	for range 3 { // the form, its preview, and a consent
		f := r.Form()
		if value != "" {
			f = f.With("value", value)
		}
		if m := toConfirm.FindStringSubmatch(r.Body); m != nil {
			f = f.With("confirm", html.UnescapeString(m[1]))
		}
		if m := consentName.FindStringSubmatch(r.Body); m != nil {
			f = f.With(m[1], "on")
		}
		if r = f.Submit(); r.Status == 303 {
			return
		}
	}
	t.Errorf("%s: got %d %s\nwant a form that takes effect", address, r.Status, r.Body)
}

// adviceCase is a state with advice, which is made anew for each of its links.
type adviceCase struct {
	create func(*testing.T, *webtest.Cluster) webtest.Client
	page   string
	// links has the label of each link on the page, with the value to enter if its form needs one.
	links map[string]string
	// solved is on the page once a link was followed.
	solved string
}

func withACLs(acls ...string) func(*testing.T, *webtest.Cluster) webtest.Client {
	return func(_ *testing.T, c *webtest.Cluster) webtest.Client {
		c.User("bob")
		for _, acl := range acls {
			post(c.Admin(), "/ui/new-acl", "user=bob&"+acl).Want(303)
		}
		return c.Admin()
	}
}

func heldNamespace(t *testing.T, c *webtest.Cluster) webtest.Client {
	c.Topic("held.jobs", 1, "cleanup.policy", "compact", "segment.ms", "1", config.ShareMaxHold, "100000000")
	c.ConfigureGroup("workers", "share.auto.offset.reset=earliest", config.ShareRetentionHold+"=100000000")
	produceAged(t, c, "held.jobs", 0, "k", time.Hour)
	worker := c.Kafka(kgo.ShareGroup("workers"), kgo.ConsumeTopics("held.jobs"))
	pollOne(t, worker)
	worker.Close()
	producer := producerNamed(c, "filler")
	for i := range 3 {
		r := &kgo.Record{Topic: "held.jobs", Key: []byte("k"), Value: make([]byte, 600_000),
			Timestamp: time.Now().Add(time.Duration(i-3) * time.Minute)}
		noError(t, producer.ProduceSync(t.Context(), r).FirstErr())
	}
	declareNamespace(t, c, adminapi.Namespace{Prefix: "held.", Owner: "jobs", MaxBytes: 1e6})
	return c.Admin()
}

func reconnectingClient(t *testing.T, c *webtest.Cluster) webtest.Client {
	c.Topic("orders", 1)
	webtest.Eventually(t, "advice on connections", func() bool {
		k := c.Kafka(kgo.ClientID("churn"), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0))
		noError(t, k.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		k.Close()
		return strings.Contains(c.Admin().Get("/ui/clients?client=churn").Body, "connection-per-send")
	})
	return c.Admin()
}

func busyClient(quota string) func(*testing.T, *webtest.Cluster) webtest.Client {
	return func(t *testing.T, c *webtest.Cluster) webtest.Client {
		c.Topic("orders", 1)
		keepProducing(t, producerNamed(c, "bulk"), "orders", 5000)
		awaitPage(t, c.Admin(), "clients?client=bulk", "--produce")
		if quota != "" {
			post(c.Admin(), "/ui/new-quota", "user="+webtest.Admin+"&client-id=bulk&produce="+quota).Want(303)
		}
		return c.Admin()
	}
}

func adviceCases() map[string]adviceCase {
	const allowed = "<strong>Allowed.</strong>"
	missing := map[string]string{"Create the missing ACLs": ""}
	return map[string]adviceCase{
		"topic":   {withACLs(), explainPage("bob", "produce", "orders"), missing, allowed},
		"subject": {withACLs(), explainPage("bob", "create", "subject:orders-value"), missing, allowed},
		"denial": {
			withACLs("permission=allow&operation=all&resource=a", "permission=deny&operation=write&resource=a"),
			explainPage("bob", "produce", "a"), map[string]string{"Delete the DENY of WRITE on topic:a": ""}, allowed},
		"connections": {reconnectingClient, "clients?client=churn",
			map[string]string{"Limit the connections of its address": ""}, ""},
		"new quota": {busyClient(""), "clients?client=bulk", map[string]string{"Set a quota for this client": ""}, ""},
		"quota":     {busyClient("1GB"), "clients?client=bulk", map[string]string{"Change this quota": ""}, ""},
		"namespace": {fullNamespace, "",
			map[string]string{"Purge": "", "Shorten the retention": "1h", "Empty": "", "Delete": ""}, ""},
		"hold": {heldNamespace, "topics",
			map[string]string{"Skip its records": "", "Delete the queue": "", "Compact sooner": "0.1", "Delete": ""},
			""},
		"protection": {func(_ *testing.T, c *webtest.Cluster) webtest.Client {
			c.Topic("orders", 1, "millrace.deletion.protection", "true")
			return c.Admin()
		}, "topics/orders/delete", map[string]string{"Change the protection": "false"}, "Type orders"},
		"record limit": {func(_ *testing.T, c *webtest.Cluster) webtest.Client {
			post(c.Admin(), "/ui/brokers/all/configs/message.max.bytes", "value=10&apply=on").Want(303)
			return c.Admin()
		}, "", map[string]string{"message.max.bytes of all brokers": "1MB", "Brokers": ""}, ""},
	}
}

// TestAdviceLeadsToFormsThatWork follows every link in the console's advice, and submits the form that it reaches.
func TestAdviceLeadsToFormsThatWork(t *testing.T) {
	t.Parallel()
	for name, a := range adviceCases() {
		for label, value := range a.links {
			t.Run(name+"/"+label, func(t *testing.T) {
				t.Parallel()
				k := a.create(t, webtest.Start(t, webtest.Options{Secured: true}))
				links := adviceOn(awaitPage(t, k, a.page, ">"+label+"</a>"))
				for other := range links {
					if _, known := a.links[other]; !known {
						t.Errorf("got the advice %q, want a case for it", other)
					}
				}
				carryOut(t, k, links[label], value)
				awaitPage(t, k, a.page, a.solved)
			})
		}
	}
}
