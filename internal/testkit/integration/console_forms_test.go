package integration_test

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/console"
	"millrace/internal/server/web/webtest"
)

// formCase is how TestFormsActOnce tries one form. In all its texts, NAME is a name that no other attempt has.
type formCase struct {
	// create makes the form's object, and replace puts another in its place. See formTest.step.
	create, replace []string
	// path is the form's address, if it is not the route's with NAME for each wildcard. link instead finds it, as a
	// regular expression in the page of state.
	path, link string
	// fields are filled in. If there is a preview, it is then applied with the values of confirm.
	fields, confirm string
	preview         bool
	// own means that the user NAME submits the form, and not the administrator.
	own bool
	// state is a page and a regular expression, whose matches show the object. After one submission they contain done.
	state, done string
	// refusal is on the page after a submission for the replaced object. It is empty for a form that shows no object.
	refusal string
}

const (
	topicState   = `topics/NAME?json "partition":\d+|"logStartOffset":\d+,"logEndOffset":\d+`
	groupState   = `groups/NAME?json "committed":\d+`
	userState    = `users/NAME/password name="shown" value="[^"]*"`
	quotaState   = `quotas?json&q=NAME "\w+_rate":\d+|"matches":0`
	schemaState  = `schemas?json&deleted=on&q=NAME "versions":\d+|"deleted":true|"compatibility":"\w+"`
	newSchema    = `new-schema subject=NAME&type=AVRO&register=on&schema=`
	undeleteLink = `deleted-topics/[\w-]+/undelete`
	purgeLink    = `deleted-topics/[\w-]+/purge`
	backoff      = "brokers/all/configs/log.cleaner.backoff.ms"
	passwords    = "password=NAME-secret&repeat=NAME-secret"
)

// formCases has a case for each route that changes something.
func formCases() map[string]formCase {
	topic := []string{"topic", "produce"}
	newTopic := []string{"topics/NAME/delete confirm=NAME", "topic", "produce", "produce"}
	group := []string{"topic", "produce", "produce", "produce", "commit 2"}
	newGroup := []string{"groups/NAME/delete confirm=NAME", "commit 1"}
	user := []string{"new-user name=NAME&" + passwords}
	newUser := append([]string{"users/NAME/delete confirm=NAME"}, user...)
	quota := []string{"new-quota user=NAME&produce=1MB"}
	newQuota := []string{"quotas/remove?user=NAME confirm=NAME", "new-quota user=NAME&produce=5MB"}
	subject := []string{newSchema + `"int"`}
	newSubject := []string{"schemas/NAME/delete confirm=NAME", "schemas/NAME/delete confirm=NAME&permanent=on",
		newSchema + `"float"`}
	acl := "user=NAME&permission=allow&operation=read&resource=NAME"
	return map[string]formCase{
		"new-topic": {replace: newTopic, fields: "name=NAME&partitions=2",
			state: topicState, done: `"partition":1`, refusal: "already exists"},
		"topics/{topic}/partitions": {create: topic, replace: newTopic, fields: "partitions=3",
			state: topicState, done: `"partition":2`, refusal: "Topic ID"},
		"topics/{topic}/configs/{config}": {create: topic, replace: newTopic, path: "topics/NAME/configs/retention.ms",
			fields: "value=1d", preview: true, confirm: "confirm=NAME",
			state: `topics/NAME/configs?json "name":"retention.ms","value":"\d+"`, done: `"86400000"`,
			refusal: "Topic ID"},
		"topics/{topic}/empty": {create: append(topic, "settle"), replace: newTopic, fields: "confirm=NAME",
			state: topicState, done: `"logStartOffset":1,`, refusal: "Topic ID"},
		"topics/{topic}/delete": {create: topic, replace: newTopic, fields: "confirm=NAME",
			state: topicState, done: "404", refusal: "Topic ID"},
		"deleted-topics/{id}/undelete": {create: []string{"kept", "topics/NAME/delete confirm=NAME"},
			replace: []string{"undelete", "topics/NAME/delete confirm=NAME"}, link: undeleteLink,
			state: "deleted-topics?q=NAME " + undeleteLink, done: "200 []", refusal: "Deleted at"},
		"deleted-topics/{id}/purge": {create: []string{"kept", "topics/NAME/delete confirm=NAME"},
			replace: []string{"undelete", "topics/NAME/delete confirm=NAME"}, link: purgeLink, fields: "confirm=NAME",
			state: "deleted-topics?q=NAME " + purgeLink, done: "200 []", refusal: "Deleted at"},
		"brokers/{broker}/configs/{config}": {create: []string{backoff + " apply=on&value=10s"},
			replace: []string{backoff + " apply=on&value=30s"}, path: backoff, fields: "value=20s", preview: true,
			state: `brokers/1/configs?json&q=log.cleaner.backoff "value":"\d+"`, done: `"20000"`,
			refusal: "Current value"},
		"topics/{topic}/produce": {create: topic, replace: newTopic, fields: "value=x",
			state: topicState, done: `"logEndOffset":2`, refusal: "Topic ID"},
		"topics/{topic}/upload": {create: topic, replace: newTopic, fields: "file=a%0Ab",
			state: topicState, done: `"logEndOffset":3`, refusal: "Topic ID"},
		"groups/{group}/reset": {create: group, replace: newGroup, fields: "strategy=shift-by&value=-1", preview: true,
			confirm: "confirm=NAME", state: groupState, done: `"committed":1`, refusal: "NAME-0 at 2"},
		"groups/{group}/delete": {create: group, replace: newGroup, fields: "confirm=NAME",
			state: groupState, done: "404", refusal: "NAME-0 at 2"},
		"queues/{group}/replay": {create: []string{"topic", "queue", "reject"},
			replace: []string{"queues/NAME/replay topic=dlq.NAME&apply=on", "reject"},
			fields:  "topic=dlq.NAME", preview: true,
			state: `groups/NAME.replay?json "committed":\d+`, done: `"committed":1`, refusal: "Last replay"},
		"new-user": {replace: newUser, fields: "name=NAME&" + passwords,
			state: userState, done: "200", refusal: "already exists"},
		"users/{user}/password": {create: user, replace: newUser, fields: passwords,
			state: userState, done: "200", refusal: "Version of the password"},
		"users/{user}/delete": {create: user, replace: newUser, fields: "confirm=NAME",
			state: userState, done: "404", refusal: "Version of the password"},
		"account/password": {create: user, replace: newUser, own: true, fields: "current=NAME-secret&" + passwords,
			state: userState, done: "200", refusal: "Version of the password"},
		"new-acl": {create: user, replace: []string{"no-acls"}, fields: acl,
			state: `acls?user=NAME acl=\w+`, done: "acl="},
		"acls/delete": {create: []string{"new-acl " + acl}, link: `acls/delete\?acl=\w+`, fields: "confirm=NAME",
			replace: []string{"no-acls", "new-acl " + acl + "&host=10.0.0.1"},
			state:   `acls?user=NAME acl=\w+`, done: "200 []", refusal: "does not exist"},
		"new-quota": {create: user, replace: newQuota, fields: "user=NAME&produce=2MB", state: quotaState,
			done: ":2000000", refusal: "already 5 MB/s"},
		"quotas/edit": {create: quota, replace: newQuota, path: "quotas/edit?user=NAME", fields: "produce=2MB",
			state: quotaState, done: ":2000000", refusal: "5 MB/s"},
		"quotas/remove": {create: quota, replace: newQuota, path: "quotas/remove?user=NAME", fields: "confirm=NAME",
			state: quotaState, done: `"matches":0`, refusal: "5 MB/s"},
		"new-schema": {replace: append(newSubject[:2:2], subject...), fields: `subject=NAME&schema="long"`,
			preview: true, state: schemaState, done: `"versions":1`, refusal: "Latest version"},
		"schemas/{subject}/register": {create: subject, replace: newSubject, fields: `schema="double"`, preview: true,
			state: schemaState, done: `"versions":2`, refusal: "Latest version"},
		"schemas/{subject}/compatibility": {create: subject, replace: newSubject, fields: "level=NONE",
			state: schemaState, done: "NONE", refusal: "Latest version"},
		"schemas/{subject}/delete": {create: subject, replace: newSubject, fields: "confirm=NAME",
			state: schemaState, done: `"deleted":true`, refusal: "Versions"},
		"default-compatibility": {create: []string{"default-compatibility level=BACKWARD"},
			replace: []string{"default-compatibility level=BACKWARD_TRANSITIVE"}, fields: "level=NONE",
			state: `default-compatibility value="\w+" checked`, done: "NONE", refusal: "What has changed"},
	}
}

// formTest is one attempt at a formCase.
type formTest struct {
	formCase
	t       *testing.T
	cluster *webtest.Cluster
	name    string
}

func (e *formTest) named(text string) string { return strings.ReplaceAll(text, "NAME", e.name) }

// pairs converts fields from the form of a query.
func (e *formTest) pairs(fields string) (pairs []string) {
	for field := range strings.FieldsFuncSeq(e.named(fields), func(r rune) bool { return r == '&' }) {
		name, value, _ := strings.Cut(field, "=")
		pairs = append(pairs, name, strings.ReplaceAll(value, "%0A", "\n"))
	}
	return pairs
}

// step runs one of the verbs below, or else posts "PATH FIELDS" as a program does. What is not there needs no deletion.
func (e *formTest) step(step string) {
	t, c, k := e.t, e.cluster, e.cluster.Admin()
	switch verb, argument, _ := strings.Cut(e.named(step), " "); verb {
	case "topic":
		c.Topic(e.name, 1)
	case "kept":
		c.Topic(e.name, 1, "millrace.undelete.window.ms", "3600000")
	case "undelete":
		_, links := e.find(undeleteLink)
		for _, link := range links {
			k.Form("/ui/" + link).Submit().Want(303)
		}
	case "produce":
		noError(t, c.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: e.name}).FirstErr())
	case "settle": // Empty leaves out a record that is newer than the latency of the leader's response
		webtest.Eventually(t, "a form with the record", func() bool {
			return strings.HasSuffix(k.Form("/ui/topics/"+e.name+"/empty").Values.Get("ends"), ":1")
		})
	case "commit":
		at, _ := strconv.ParseInt(argument, 10, 64)
		commitOffset(t, c, e.name, e.name, at)
	case "queue":
		c.Topic("dlq."+e.name, 1, "errors.deadletterqueue.group.enable", "true")
		c.ConfigureGroup(e.name, "share.auto.offset.reset=earliest", "errors.deadletterqueue.topic.name=dlq."+e.name)
	case "reject":
		e.reject()
	case "no-acls":
		all := kadm.NewACLs().Allow("User:" + e.name).AllowHosts().Topics().Operations(kadm.OpAny)
		_, err := c.Kadm().DeleteACLs(t.Context(), all.ResourcePatternType(kadm.ACLPatternAny))
		noError(t, err)
	default:
		r := post(k, "/ui/"+verb, argument)
		if r.Status != 404 || !strings.Contains(argument, "confirm=") {
			r.Want(303)
		}
	}
}

// reject adds a dead letter to the queue.
func (e *formTest) reject() {
	letters := func() int64 {
		ends, err := e.cluster.Kadm().ListEndOffsets(e.t.Context(), "dlq."+e.name)
		noError(e.t, err)
		return ends["dlq."+e.name][0].Offset
	}
	before := letters()
	e.step("produce")
	worker := e.cluster.Kafka(kgo.ShareGroup(e.name), kgo.ConsumeTopics(e.name), kgo.ShareMaxRecords(1),
		kgo.ShareMaxRecordsStrict())
	defer worker.Close()
	pollOne(e.t, worker).Ack(kgo.AckReject)
	noError(e.t, worker.FlushAcks(e.t.Context()))
	webtest.Eventually(e.t, "a dead letter", func() bool { return letters() > before })
}

func commitOffset(t *testing.T, c *webtest.Cluster, group, topic string, at int64) {
	t.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset(topic, 0, at, -1)
	webtest.Eventually(t, "a commit", func() bool {
		return c.Kadm().CommitAllOffsets(t.Context(), group, offsets) == nil
	})
}

func (e *formTest) steps(steps []string) {
	for _, step := range steps {
		e.step(step)
	}
}

// find returns the status of the page of state, and the matches of an expression in it.
func (e *formTest) find(expression string) (status int, matches []string) {
	path, _, _ := strings.Cut(e.named(e.state), " ")
	r := e.cluster.Admin().Get("/ui/" + path)
	return r.Status, regexp.MustCompile(expression).FindAllString(r.Body, -1)
}

func (e *formTest) readState() string {
	_, expression, _ := strings.Cut(e.state, " ")
	return fmt.Sprint(e.find(expression))
}

// open creates the object, and returns its form with only the last click missing.
func (e *formTest) open(route string) webtest.Form {
	e.steps(e.create)
	path := e.named(cmp.Or(e.path, regexp.MustCompile(`\{\w+\}`).ReplaceAllString(route, "NAME")))
	if e.link != "" {
		_, links := e.find(e.link)
		path = links[0]
	}
	k := e.cluster.Admin()
	if e.own {
		k = e.cluster.As(e.name, webtest.Password(e.name))
	}
	f := k.Form("/ui/" + path).With(e.pairs(e.fields)...)
	if e.preview {
		f = f.Submit().Want(200).Form().With(e.pairs(e.confirm)...)
	}
	return f
}

// outcome is what a browser makes of a response.
func outcome(r webtest.Response) string {
	return fmt.Sprint(r.Status, r.Header["Location"], r.Header["Set-Cookie"], r.Body)
}

func (e *formTest) submitTwice(route string) {
	f := e.open(route)
	before := e.readState()
	var clicks [2]webtest.Response
	var running sync.WaitGroup
	for i := range clicks {
		running.Go(func() { clicks[i] = f.Submit() })
	}
	running.Wait()
	first := outcome(clicks[0].Want(303))
	if got := outcome(clicks[1]); got != first {
		e.t.Errorf("the second click: got %.2000s, want the first one's %s", got, first)
	}
	if got := e.readState(); got == before || !strings.Contains(got, e.done) {
		e.t.Errorf("after a double click: got %s, want a change from %s to %s", got, before, e.done)
	}
	// A change such as setting a value shows that it runs twice only if another comes between.
	e.steps(e.replace)
	replaced := e.readState()
	if got := outcome(f.Submit()); got != first {
		e.t.Errorf("a later repeat: got %.2000s, want the first one's %s", got, first)
	}
	if got := e.readState(); got != replaced {
		e.t.Errorf("after a later repeat: got %s, want still %s", got, replaced)
	}
}

func (e *formTest) submitAfterReplacement(route string) {
	f := e.open(route)
	e.steps(e.replace)
	replaced := e.readState()
	r := f.Submit()
	if (r.Status != 409 && r.Status != 404) || !strings.Contains(r.Body, e.named(e.refusal)) {
		e.t.Errorf("for a replaced object: got %.6000s, want a refusal with %q", outcome(r), e.named(e.refusal))
	}
	if got := e.readState(); got != replaced {
		e.t.Errorf("after the form of a replaced object: got %s, want still %s", got, replaced)
	}
}

// TestFormsActOnce submits every form twice, and once after its object was replaced.
func TestFormsActOnce(t *testing.T) {
	t.Parallel()
	cases := formCases()
	changeNothing := []string{"login", "logout"}
	var routes []string
	for _, r := range console.New(nil, nil, console.Options{}).Routes {
		method, path, _ := strings.Cut(r.Pattern, " "+console.Root)
		if method != "GET" && !slices.Contains(changeNothing, path) {
			routes = append(routes, path)
		}
	}
	for route := range cases {
		if !slices.Contains(routes, route) {
			t.Errorf("got a case for %s, want one only for a route of the console", route)
		}
	}
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.Allow("other", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "other") // so that no ACL of a case is the last
	for i, route := range routes {
		known, ok := cases[route]
		if !ok {
			t.Errorf("got no case for the form %s, want one in formCases", route)
			continue
		}
		t.Log("form", route)
		(&formTest{known, t, c, fmt.Sprint("twice", i, "x")}).submitTwice(route)
		if known.refusal != "" {
			(&formTest{known, t, c, fmt.Sprint("stale", i, "x")}).submitAfterReplacement(route)
		}
	}
}

func TestFormAtAnotherBroker(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3})
	k := c.Admin()
	post(k, "/ui/new-topic", "name=orders&partitions=1&replicas=3").Want(303)
	webtest.Eventually(t, "the form", func() bool { return k.Get(ordersPage+"produce").Status == 200 })
	f := k.Form(ordersPage+"produce").With("value", "x")
	submitOn := func(broker int) webtest.Response {
		f.Client = k.On(broker)
		return f.Submit()
	}
	first := outcome(submitOn(1).Want(303))
	for broker := range 3 {
		if got := outcome(submitOn(broker)); got != first {
			t.Errorf("a repeat at broker %d: got %.2000s, want %s", broker+1, got, first)
		}
	}
	c.Stop(0)
	var refusal webtest.Response
	webtest.Eventually(t, "a refusal", func() bool {
		refusal = submitOn(1)
		return refusal.Status != 503
	})
	refusal.Want(409, "comes from broker 1, which does not respond")
	c.Restart(0)
	for _, broker := range []int{0, 2} {
		webtest.Eventually(t, "a refusal after the restart", func() bool {
			r := submitOn(broker)
			return r.Status == 409 && strings.Contains(r.Body, "its broker has restarted")
		})
	}
	// The refusal keeps the values, and its form works. The offset shows that no repeat has produced a record.
	if got := refusal.Form().Submit().Want(303).Header.Get("Location"); got != ordersPage+"records/0/1" {
		t.Errorf("got a redirect to %s, want one to the second record", got)
	}
	k.On(1).Get(ordersPage+"records/0/1/value").Want(200, "x")
}

func TestEditedFormIsANewSubmission(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{})
	c.Topic("orders", 1)
	k := c.Admin()
	one, upload := k.Form(ordersPage+"produce"), k.Form(ordersPage+"upload")
	for _, value := range []string{"a", "b", "a"} {
		one.Submit("value", value).Want(303)
		upload.Submit("file", value).Want(303)
	}
	for range 2 {
		post(k, ordersPage+"produce", "key-format=text&value-format=text&value=a").Want(303)
	}
	k.Get("/ui/topics/orders?json").Want(200, `"logEndOffset":6`)
	one.Submit("token", "x").Want(409, "unknown whether it was submitted")
	one.Submit("shown", "x").Want(409, "damaged")
}

func TestRelayedFormKeepsItsUser(t *testing.T) {
	t.Parallel()
	c := webtest.Start(t, webtest.Options{Brokers: 3, Secured: true})
	alice := c.User("alice")
	f := c.Admin().Form("/ui/new-topic").With("name", "orders")
	f.Submit().Want(303)
	f.Client = alice.On(1)
	f.Submit().Want(403)

	f = alice.Form("/ui/account/password").With("current", "wrong", "password", "new", "repeat", "new")
	f.Client = alice.On(1)
	f.Submit().Want(422, "not your current password")
	notice(c.Stranger(), f.Submit("current", webtest.Password("alice"))).Want(200, "Changed your password.")
}
