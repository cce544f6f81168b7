package applycmd

import (
	"encoding/base64"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/server/web/webtest"
)

// input is one change as each front end takes it. NAME stands for a name that is new each time.
type input struct {
	// command has its arguments separated by |, and form is a path below /ui/, a space, and the fields.
	command, form, file string
	// refused says whether the change must fail. All three must show the text, or with a leading ! lack it.
	refused bool
	text    string
}

func aclInput(permission, user, operation, resource string, refused bool, text string) input {
	principal := user
	if !strings.HasPrefix(user, "User:") && !strings.HasPrefix(user, "Group:") {
		principal = "User:" + user
	}
	fields := url.Values{"user": {user}, "permission": {permission}, "operation": {operation}, "resource": {resource}}
	return input{
		strings.Join([]string{"acl", permission, user, operation, resource}, "|"), "new-acl " + fields.Encode(),
		fmt.Sprintf("acls: [{principal: %q, %s: %s, resource: %q}]", principal, permission, operation, resource),
		refused, text,
	}
}

func quotaInput(kind, name, rate string, refused bool, text string) input {
	return input{
		"quota|set|--" + kind + "|" + name + "|--produce|" + rate,
		"new-quota " + url.Values{kind: {name}, "produce": {rate}}.Encode(),
		fmt.Sprintf("quotas: [{%s: %q, producer_byte_rate: %s}]", entityKey[kind], name, rate), refused, text,
	}
}

var entityKey = map[string]string{"user": "user", "client-id": "clientId", "ip": "ip"}

func userInput(name, passwordFile string, refused bool, text string) input {
	password := passwords[passwordFile]
	return input{
		"user|add|" + name + "|--password-file|DIR/" + passwordFile,
		"new-user " + url.Values{"name": {name}, "password": {password}, "repeat": {password}}.Encode(),
		fmt.Sprintf("users: {%q: {password: {file: %s}}}", name, passwordFile), refused, text,
	}
}

var passwords = map[string]string{"good": "a secret", "lines": "a\nb"}

// configInput changes a config of the topic NAME.
func configInput(key, value string, refused bool, text string) input {
	return input{
		"config|alter|topic|NAME|--set|" + key + "=" + value,
		"topics/NAME/configs/" + key + " value=" + url.QueryEscape(value),
		fmt.Sprintf("topics: {NAME: {configs: {%s: %q}}}", key, value), refused, text,
	}
}

func inputs() []input {
	const never, noWarning = "never match", "!arning"
	denyWithGroup := aclInput("deny", "NAME", "consume", "orders", true, "also apply to all other topics")
	denyWithGroup.command += "|--group|app"
	denyWithGroup.form += "&group=app"
	denyWithGroup.file = strings.Replace(denyWithGroup.file, "}", ", group: app}", 1)
	denyWithID := aclInput("deny", "NAME", "produce", "orders", true, "also apply to all other topics")
	denyWithID.command += "|--transactional-id|tx"
	denyWithID.form += "&transactional-id=tx"
	denyWithID.file = strings.Replace(denyWithID.file, "}", ", transactionalId: tx}", 1)
	return []input{
		aclInput("allow", "NAME", "consume", "pay-*", false, noWarning),
		aclInput("deny", "NAME", "consume", "pay-salaries", false, noWarning),
		aclInput("deny", "*", "write", "NAME", false, noWarning),
		aclInput("deny", "CN=NAME,O=A B", "all", "cluster", false, "there is no user"),
		aclInput("deny", "Ops", "read", "NAME", false, "names are compared exactly"),
		aclInput("deny", "NAME,ops", "read", "orders", false, "no list"),
		aclInput("deny", "NAME", "read", "group:g ", false, "ends with a space"),
		aclInput("allow", "Group:NAME", "read", "orders", false, "no user has groups"),
		aclInput("deny", "Group:NAME", "read", "orders", true, "no user has groups"),
		aclInput("deny", webtest.Admin, "read", "NAME", false, "no DENY applies"),
		aclInput("deny", "group:eng", "read", "orders", true, never),
		aclInput("allow", "user:bob", "read", "orders", true, never),
		aclInput("deny", "User: bob", "read", "orders", true, never),
		aclInput("deny", "team-*", "read", "orders", true, never),
		aclInput("deny", "Group:*", "read", "orders", true, never),
		aclInput("deny", "bob", "read", "a b", true, never),
		aclInput("allow", "bob", "read", "a,b", true, never),
		aclInput("deny", "ops", "alter", "cluster", true, "lock you out"),
		aclInput("deny", "*", "all", "cluster", true, "lock you out"),
		denyWithGroup, denyWithID,
		aclInput("deny", "bob ", "read", "orders", true, "ends with a space"),
		aclInput("deny", "bob", "read", "orders ", true, never),
		aclInput("deny", "bob", "read", "subject:orders-value", true, "deny DESCRIBE instead"),
		aclInput("deny", "bob", "consume", "subject:orders-*", true, "deny DESCRIBE instead"),
		aclInput("deny", "bob", "create", "context:.shop", true, "deny WRITE instead"),
		aclInput("deny", "bob", "produce", "group:g", true, "deny READ instead"),
		aclInput("deny", "bob", "read", "cluster", true, "deny DESCRIBE instead"),
		aclInput("deny", "bob", "read", "transactional-id:t", true, "deny DESCRIBE instead"),
		aclInput("deny", "bob", "idempotent-write", "orders", true, "deny WRITE instead"),
		aclInput("deny", "NAME", "describe", "subject:orders-value", false, noWarning),
		aclInput("deny", "NAME", "consume", "group:g", false, noWarning),
		aclInput("allow", "NAME", "read", "subject:orders-value", false, noWarning),

		quotaInput("user", "NAME", "10MB/s", false, noWarning),
		quotaInput("user", "NAME", "1Gbit/s", false, noWarning),
		quotaInput("user", "NAME", "1KB", false, noWarning),
		quotaInput("client-id", "user:NAME", "1MB", false, noWarning),
		quotaInput("client-id", "NAME-*", "1MB", false, "is no pattern"),
		quotaInput("user", "NAME", "10", false, "is only 10 B/s"),
		quotaInput("user", "NAME", "100Mb/s", true, "bits or bytes"),
		quotaInput("user", "group:eng", "1MB", true, never),
		quotaInput("user", "Group:eng", "1MB", true, never),
		quotaInput("user", "user:bob", "1MB", true, never),
		quotaInput("user", "User:shop", "1MB", true, never),
		quotaInput("user", "bob ", "1MB", true, "ends with a space"),
		quotaInput("user", "*", "1MB", true, never),
		quotaInput("client-id", "*", "1MB", true, never),
		quotaInput("ip", "10.0.0.0/8", "1MB", true, never),
		quotaInput("user", "ops", "1KB", true, "lock you out"),

		userInput("NAME", "good", false, noWarning),
		userInput("NAME ", "good", true, "ends with a space"),
		userInput("*", "good", true, "no ACL could name only"),
		userInput("User:NAME", "good", true, "no ACL could name only"),
		userInput("NAME", "lines", true, "single non-empty line"),

		configInput("retention.ms", "30d", false, "!can remove records"),
		configInput("max.message.bytes", "10", false, "is only 10 B"),
		configInput("max.message.bytes", "5GB", true, "cannot exceed 2147483647"),
		configInput("retention.ms", "soon", true, "soon"),
		configInput("cleanup.policy", "never", true, "Invalid value never"),
	}
}

// frontEnds are those of the user ops, who has all permissions by ACLs.
type frontEnds struct {
	target
	cluster *webtest.Cluster
	admin   target
	console webtest.Client
	names   int
}

func startFrontEnds(t *testing.T, properties map[string]string) *frontEnds {
	c := webtest.Start(t, webtest.Options{Secured: true, Properties: properties})
	base, address := target{t: t, dir: t.TempDir()}, c.Brokers[0].Addr()
	e := &frontEnds{cluster: c, console: c.User("ops")}
	e.target, e.admin = base.as(address, "ops", webtest.Password("ops")),
		base.as(address, webtest.Admin, webtest.Password(webtest.Admin))
	e.admin.run("acl allow ops all cluster").want(ok)
	e.admin.run("acl allow ops all *").want(ok)
	for name, password := range passwords {
		e.write(name, password)
	}
	return e
}

// named replaces NAME, and creates the topic that a change of configs needs, or the user of an ACL or a quota.
func (e *frontEnds) named(text string) string {
	e.names++
	name := fmt.Sprint("name", e.names)
	if strings.Contains(text, "config") {
		e.cluster.Topic(name, 1)
	}
	if strings.Contains(text, "acl") || strings.Contains(text, "quota") {
		e.cluster.User(name)
	}
	return strings.NewReplacer("NAME", name, "DIR", e.dir).Replace(text)
}

// post submits a form, and returns the page or the message that follows the redirect.
func (e *frontEnds) post(form string) (refused bool, text string) {
	path, fields, _ := strings.Cut(form, " ")
	r := e.console.Do(http.MethodPost, "/ui/"+path, fields, "Content-Type", "application/x-www-form-urlencoded")
	if cookie, err := http.ParseSetCookie(r.Header.Get("Set-Cookie")); err == nil {
		message, _ := base64.RawURLEncoding.DecodeString(cookie.Value)
		return false, strings.Replace(string(message), "\n", " Warning: ", 1)
	}
	return r.Status >= http.StatusBadRequest, html.UnescapeString(r.Body)
}

func TestFrontEndsAgree(t *testing.T) {
	t.Parallel()
	e := startFrontEnds(t, nil)
	for i, in := range inputs() {
		check := func(frontEnd string, refused bool, text string) {
			t.Helper()
			wanted, absent := strings.CutPrefix(in.text, "!")
			if refused != in.refused || strings.Contains(strings.ToLower(text), strings.ToLower(wanted)) == absent {
				t.Errorf("%s, by %s: got refused=%t and %.6000s\nwant refused=%t and %q", in.command, frontEnd, refused,
					text, in.refused, in.text)
			}
		}
		r := e.runIn(t.Context(), strings.Split(e.named(in.command), "|")...)
		check("the command line", r.code != ok, r.out+r.err)
		refused, text := e.post(e.named(in.form))
		check("the console", refused, text)
		r = e.apply(fmt.Sprint("owner", i), e.named(in.file))
		check("apply", r.code != ok, r.out+r.err)
	}
	e.run("acl list").want(ok, "!group:eng", "!user:bob", "!group:app", "!transactional-id:tx")
	e.run("quota list").want(ok, "!eng", "!shop", "! *", "!ops")
}

func TestFrontEndsDoubtTheConfigsOfANewTopic(t *testing.T) {
	t.Parallel()
	e := startFrontEnds(t, nil)
	const doubt = "retention.ms=30 is only 30ms"
	e.run("topic create a -c retention.ms=30").want(ok, doubt)
	e.wantPost("new-topic name=b&configs=retention.ms%3D30", false, doubt)
	e.apply("a", "topics: {c: {configs: {retention.ms: 30}}}").want(ok, doubt)
}

func TestFrontEndsNameDataLoss(t *testing.T) {
	t.Parallel()
	e := startFrontEnds(t, nil)
	in := configInput("retention.ms", "1h", false, "going from 604800000 to 3600000 can remove records")
	e.runIn(t.Context(), strings.Split(e.named(in.command), "|")...).want(ok, in.text)
	if _, page := e.post(e.named(in.form)); !strings.Contains(page, in.text) {
		t.Errorf("got the preview %s, want %q", page, in.text)
	}
	e.apply("a", e.named(in.file)).want(refused, in.text)
}

func TestLowerRetentionCountsItsRecords(t *testing.T) {
	t.Parallel()
	e := startFrontEnds(t, nil)
	e.cluster.Topic("own", 1, "retention.ms", "-1")
	for _, topic := range []string{"a", "b"} {
		e.cluster.Topic(topic, 2)
	}
	old, producer := time.Now().Add(-48*time.Hour), e.cluster.Kafka()
	for _, r := range []*kgo.Record{
		{Topic: "own", Timestamp: old}, {Topic: "a", Timestamp: old}, {Topic: "a", Timestamp: old},
		{Topic: "b", Timestamp: old}, {Topic: "b"},
	} {
		if err := producer.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	e.admin.run("config alter topic a --set retention.ms=1d --dry-run").want(ok, "will delete 2 records")
	e.admin.run("config alter brokers --set log.retention.ms=1d --dry-run").
		want(ok, "will delete 3 records of 2 topics")
}

// deletion returns the console's form that deletes the one ACL which a query finds.
func (e *frontEnds) deletion(query, confirm string) string {
	page := e.console.Get("/ui/acls?"+query).Want(http.StatusOK, "1–1 of 1").Body
	return regexp.MustCompile(`acls/delete\?acl=\w+`).FindString(page) + " confirm=" + confirm
}

func (e *frontEnds) wantPost(form string, refused bool, text string) {
	e.t.Helper()
	if got, page := e.post(form); got != refused || !strings.Contains(page, text) {
		e.t.Fatalf("%s: got refused=%t and %.6000s\nwant refused=%t and %q", form, got, page, refused, text)
	}
}

func TestLastAdministratorKeepsAccess(t *testing.T) {
	t.Parallel()
	e := startFrontEnds(t, nil)
	const own = "acls: [{principal: 'User:ops', allow: all, resource: cluster}]"
	e.apply("a", own, "--adopt").want(ok)
	e.apply("a", "", "--prune").want(refused, "lock you out", "--allow-lockout")
	e.run("acl remove ops all cluster").want(refused, "lock you out", "--allow-lockout")
	e.run("acl remove ops --all").want(refused, "lock you out")
	e.run("acl import --replace "+e.write("none.json", `{"entries":[]}`)).want(refused, "lock you out")
	e.run("acl import --replace --dry-run "+e.dir+"/none.json").want(ok, "lock you out", "would remove")
	e.run("config alter brokers --set max.connections.per.ip=0").want(refused, "lock you out")
	e.run("config alter brokers --set max.connections.per.ip=5000").want(ok, "!lock you out")
	form := e.deletion("user=ops&resource=cluster", "ops")
	e.wantPost(form, true, `name="allow-lockout"`)
	e.wantPost(form+"&allow-lockout=on", false, "Deleted")

	e.admin.run("acl allow ops all cluster").want(ok)
	e.run("acl remove ops all cluster --allow-lockout").want(ok, "removed: ops may ALL the cluster")
	e.admin.run("acl allow admin all cluster").want(ok)
	e.admin.run("acl remove admin all cluster").want(ok, "!lock you out")
}

func TestRevokingAccessLiftsNoDenial(t *testing.T) {
	t.Parallel()
	e := startFrontEnds(t, nil)
	e.cluster.Topic("pay-salaries", 1)
	bob := e.cluster.User("bob")
	const bobs = "acls:\n- {principal: 'User:bob', allow: consume, resource: pay-salaries}\n"
	const denial = "- {principal: 'User:bob', deny: consume, resource: pay-salaries}\n"
	e.run("acl allow * consume pay-*").want(ok)
	for _, revocation := range []func(){
		func() { e.run("acl remove bob consume pay-salaries").want(ok, "removed: bob may READ", "kept") },
		func() { e.run("acl remove bob --all").want(ok, "removed: bob may READ", "kept") },
		func() { e.wantPost(e.deletion("user=bob&q=allow+read", "bob"), false, "Deleted") },
		func() { e.apply("a", "acls:\n"+denial, "--prune").want(ok, "- acl: bob may READ") },
		func() { e.apply("a", "", "--prune").want(refused, "WIDENS ACCESS", "--allow-widening") },
		func() {
			exported := strings.ReplaceAll(e.run("acl export").want(ok).out, "User:bob", "User:eve")
			e.run("acl import --replace "+e.write("acls.json", exported)).want(refused, "--allow-widening")
		},
	} {
		e.apply("a", bobs+denial).want(ok)
		revocation()
		bob.Get("/t/pay-salaries").Want(http.StatusForbidden)
	}

	e.run("acl deny bob read pay-salaries --host 10.0.0.1").want(ok)
	e.run("acl remove bob consume pay-salaries --deny --host *").want(ok, "removed: bob may not READ",
		"!removed: bob may READ", "!10.0.0.1")
	bob.Get("/t/pay-salaries").Want(http.StatusOK)
	e.run("acl remove bob --all").want(ok)
	e.run("acl remove bob read pay-salaries").want(cli.ExitNotFound, "--deny")
	e.run("acl remove bob --all --deny").want(ok, "10.0.0.1")

	e.apply("a", bobs+denial).want(ok)
	e.apply("a", bobs, "--prune").want(refused, "--allow-widening")
	e.apply("a", "acls:\n"+denial, "--prune").want(ok)
	e.apply("a", "", "--prune").want(refused, "--allow-widening")
	e.apply("a", "", "--prune", "--adopt").want(refused, "--allow-widening")
	bob.Get("/t/pay-salaries").Want(http.StatusForbidden)
	e.apply("a", "", "--prune", "--allow-widening").want(ok, "- acl: bob may not READ")

	e.apply("a", "acls: [{principal: 'User:bob', deny: write, resource: pay-salaries}]").want(ok)
	e.apply("a", "", "--prune").want(ok, "- acl: bob may not WRITE") // it overrides no grant
}

func TestImportedDenialsThatNeverMatchCanBeRemoved(t *testing.T) {
	t.Parallel()
	e := startFrontEnds(t, nil)
	for _, c := range [][2]string{
		{"group:eng", "orders"}, {"user:bob", "orders"}, {"Role:dev", "orders"}, {"User:group:eng", "orders"},
		{"User:bob", "subject:orders-value"},
	} {
		principal, name := c[0], c[1]
		file := e.write("acls.json", fmt.Sprintf(`{"entries": [{"principal": %q, "host": "*", "permission": "DENY",
			"operation": "READ", "resource": "TOPIC", "pattern": "LITERAL", "name": %q}]}`, principal, name))
		user := strings.TrimPrefix(principal, "User:")
		for _, removal := range []string{"read " + name, "--all"} {
			e.run("acl import "+file).want(ok, "never match")
			e.run("acl list "+user).want(ok, principal, "DENY")
			e.console.Get("/ui/acls?user="+user).Want(http.StatusOK, "1–1 of 1")
			e.run("acl remove "+user+" "+removal+" --deny").want(ok, "removed")
			e.run("acl list").want(ok, "!DENY")
		}
	}
}

func TestExplainReadsTheSchemas(t *testing.T) {
	t.Parallel()
	e := startFrontEnds(t, nil)
	e.cluster.Admin().Do(http.MethodPost, "/subjects/ex-Order/versions",
		`{"schema": "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[]}"}`, "Content-Type",
		"application/json").Want(http.StatusOK)
	e.run("acl allow bob read ex").want(ok)
	const command = "acl explain bob describe subject:ex-Order"
	const page = "/ui/acls/explain?user=bob&operation=describe&resource=subject:ex-Order"
	e.run(command).want(ok, "bob may DESCRIBE subject ex-Order", "!unknown")
	e.console.Get(page).Want(http.StatusOK, "Allowed.")

	e.admin.run("acl deny ops read _schemas").want(ok)
	e.run(command).want(ok, "it is unknown whether bob may DESCRIBE", "READ on the topic _schemas", "!may not")
	if body := e.console.Get(page).Want(http.StatusOK, "Unknown.").Body; strings.Contains(body, "Denied") {
		t.Errorf("got %s, want no denial", body)
	}
	e.run("acl explain eve describe subject:ex-Order").want(ok, "eve may not")
	e.run("acl explain bob describe subject:absent").want(ok, "bob may not")
	e.run("acl deny bob describe subject:ex-Order").want(ok)
	e.run(command).want(ok, "bob may not")
}

func TestRemovingTheLastACLDoesNotOpenAResource(t *testing.T) {
	t.Parallel()
	e := startFrontEnds(t, map[string]string{"allow.everyone.if.no.acl.found": "true"})
	const opens = "opens to every client"
	e.apply("a", "acls: [{principal: 'User:bob', allow: read, resource: 'group:app'}]").want(ok)
	e.apply("a", "", "--prune").want(refused, opens, "--allow-widening")
	e.run("acl remove bob read group:app").want(refused, opens, "--allow-widening")
	form := e.deletion("user=bob", "bob")
	e.wantPost(form, true, opens)
	e.wantPost(form+"&allow-widening=on", false, "Deleted")

	e.run("acl allow bob read orders").want(ok)
	e.run("acl remove bob read orders").want(ok, "!"+opens) // the ACL of ops covers all topics
	e.run("acl allow bob read group:app").want(ok, "added")
	e.run("acl allow bob read group:app").want(ok, "exists", "!added")
	e.run("acl remove bob read group:app --allow-widening").want(ok, "removed")
}
