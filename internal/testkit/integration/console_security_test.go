package integration_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/webtest"
)

func TestSecurityOfAnOpenCluster(t *testing.T) {
	k := webtest.Start(t, webtest.Options{}).Admin()
	shows(t, k, "users", "No users yet", "asks nobody to log in")
	shows(t, k, "acls", "Authorization is off", "millrace secure init")
	shows(t, k, "acls/explain", "Authorization is off")
	shows(t, k, "quotas", "No quotas yet")
	post(k, "/ui/new-acl", "user=a&permission=allow&operation=read&resource=a").Want(422, "authorizer.class.name")
}

func TestUsers(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	k := c.Admin()
	const first, second = "first-secret", " second secret "
	lacks(t, post(k, "/ui/new-user", values("name", "bob", "password", first, "repeat", second)).Want(422, "do not match"), first, second)
	lacks(t, post(k, "/ui/new-user?json", values("name", "admin", "password", first, "repeat", first)).Want(409, "already exists"), first)
	post(k, "/ui/new-user", values("name", "bob", "password", first, "repeat", first)).Want(303)
	shows(t, k, "users?q=bob", "SCRAM-SHA-256, SCRAM-SHA-512", "1–1 of 1")
	c.As("bob", first).Get("/ui/topics").Want(200)
	post(k, "/ui/users/nobody/password", values("password", first, "repeat", first)).Want(404, "Unknown user")

	// A change to one's own user must complete, although its first request ends the session.
	post(k, "/ui/users/admin/delete", "confirm=admin").Want(409, "lock you out")
	c.Allow("bob", kmsg.ACLOperationAll, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	c.Allow(webtest.Admin, kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	post(c.As("bob", first), "/ui/users/bob/password", values("password", second, "repeat", second)).Want(303)
	c.As("bob", first).Get("/ui/topics?json").Want(401)
	post(c.As("bob", second), "/ui/users/bob/delete", "confirm=Bob").Want(422, "does not match")
	post(c.As("bob", second), "/ui/users/bob/delete", "confirm=bob").Want(303)
	lacks(t, k.Get("/ui/users").Want(200), "bob")
}

func TestManageACLs(t *testing.T) {
	k := webtest.Start(t, webtest.Options{Secured: true}).Admin()
	create := func(permission, operation, resource string, more ...string) webtest.Response {
		return post(k, "/ui/new-acl", values(append([]string{"user", "bob", "permission", permission, "operation", operation, "resource", resource}, more...)...))
	}
	shows(t, k, "acls", "No ACLs yet")
	shows(t, k, "new-acl?user=bob", `value="bob"`)
	create("allow", "read", "queue:a").Want(422, "unknown resource type")
	create("allow", "produce", "a", "group", "g").Want(422, "goes with Consume")
	create("allow", "read", "a", "host", "somewhere").Want(422, "somewhere")
	shows(t, k, "acls/explain?user=bob&operation=consume&resource=orders-eu", "Denied.", "No ACL allows it", "Create the missing ACLs")
	create("allow", "consume", "orders-*", "group", "<script>\u202e").Want(303)
	create("deny", "read", "orders-*", "host", "10.0.0.7").Want(303)
	shows(t, k, "acls?user=bob", "1–4 of 4", "topic:orders-*")
	shows(t, k, "acls?resource=orders-eu&q=read", "1–2 of 2")
	shows(t, k, "acls?user=eve", "No ACLs match")
	k.Get("/ui/acls?resource=queue:a").Want(422, "unknown resource type")
	shows(t, k, "acls/explain?user=bob&operation=consume&resource=orders-eu", "It is denied from 10.0.0.7.")
	shows(t, k, "acls/explain?user=bob&operation=consume&resource=orders-eu&host=10.0.0.8",
		"Allowed without a consumer group.", "bob may READ topics with prefix orders-")
	lacks(t, k.Get("/ui/acls/explain?user=bob&operation=read&resource=orders-eu&host=10.0.0.7").Want(200, "Denied."), "Create the missing")
	shows(t, k, "acls/explain?user=eve&operation=read&resource=a&member-of=eng", `name="member-of"`, "no user has groups")
	shows(t, k, "acls/explain?user=Group:*&operation=read&resource=a", "is no wildcard")
	shows(t, k, "acls/explain?user=group:eng&operation=read&resource=a", "a group is written Group:eng")
	shows(t, k, "acls/explain?user=group:eng&operation=read&resource=a&member-of=eng", "a group is written Group:eng")
	k.Get("/ui/acls/explain?user=bob&operation=read&resource=orders-*").Want(422, "single resource name")

	address := regexp.MustCompile(`/ui/acls/delete\?acl=\w+`).FindString(k.Get("/ui/acls?q=deny").Body)
	post(k, address, "confirm=eve").Want(422, "bob may not READ")
	post(k, address, "confirm=bob").Want(303)
	lacks(t, k.Get("/ui/acls?json").Want(200, `"total":3`), "DENY")
	post(k, address, "confirm=bob").Want(404)
}

func TestQuotas(t *testing.T) {
	k := webtest.Start(t, webtest.Options{}).Admin()
	for form, text := range map[string]string{
		"produce=1MB": "Choose a user", "user=a": "at least one limit", "user=a&produce=fast": "not a positive number",
		"user=a&each-user=on&produce=1MB": "not both", "user=a&each-ip=on&connections=10": "cannot be combined",
		"each-ip=on&produce=1MB": "and none on produce",
	} {
		post(k, "/ui/new-quota", form).Want(422, text)
	}
	for _, form := range []string{"user=bob&produce=10MB&requests=50", "user=bob&each-client-id=on&consume=1MiB", "each-ip=on&connections=20"} {
		post(k, "/ui/new-quota", form).Want(303)
	}
	shows(t, k, "quotas", "user bob with each client-id", "10 MB/s", "50%", `href="/ui/quotas/edit?each-client-id=on&amp;user=bob"`)
	shows(t, k, "quotas/edit?user=bob", `value="10 MB/s"`)
	post(k, "/ui/quotas/edit?user=bob", values("produce", "20 MB/s", "consume", "500", "requests", "")).Want(303)
	k.Get("/ui/quotas?json").Want(200, `{"consumer_byte_rate":500,"producer_byte_rate":20000000}`)
	if got := post(k, "/ui/quotas/edit?user=bob", "").Want(303).Header.Get("Location"); !strings.HasPrefix(got, "/ui/quotas/remove") {
		t.Errorf("emptying all limits: got a redirect to %s, want the confirmation", got)
	}
	post(k, "/ui/quotas/remove?user=bob", "confirm=eve").Want(422)
	post(k, "/ui/quotas/remove?user=bob", "confirm=bob").Want(303)
	post(k, "/ui/quotas/remove?each-ip=on", "confirm=each+ip").Want(303)
	k.Get("/ui/quotas?json").Want(200, `"total":1`, "1048576")
	k.Get("/ui/quotas/edit?user=bob").Want(404)
}

func TestSecurityPermissions(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	alice := c.User("alice")
	for _, path := range []string{"users", "acls", "acls/explain", "quotas"} {
		alice.Get("/ui/"+path).Want(403, "lacks DESCRIBE")
	}
	c.Allow("alice", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	c.Allow("alice", kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	for _, path := range []string{"users", "acls", "acls/explain?user=alice&resource=a", "quotas"} {
		lacks(t, alice.Get("/ui/"+path).Want(200), "/ui/new-", "/delete", "/password")
	}
	for _, path := range []string{"new-user", "users/admin/password", "users/admin/delete", "new-acl", "acls/delete", "new-quota", "quotas/edit", "quotas/remove"} {
		post(alice, "/ui/"+path, "confirm=admin&password=a&repeat=a").Want(403, "lacks ALTER")
	}
}

// notice returns the page to which a change has redirected, with its message.
func notice(k webtest.Client, r webtest.Response) webtest.Response {
	var cookies []string
	for _, line := range r.Want(303).Header.Values("Set-Cookie") {
		cookie, _, _ := strings.Cut(line, ";")
		cookies = append(cookies, cookie)
	}
	return k.Get(r.Header.Get("Location"), "Cookie", strings.Join(cookies, "; "))
}

func TestCreatedACLsAreCountedAndWarnedOf(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.User("bob")
	k := c.Admin()
	create := func(fields string) webtest.Response {
		return notice(k, post(k, "/ui/new-acl", "permission=allow&resource=orders&"+fields))
	}
	lacks(t, create("user=bob&operation=read").Want(200, "Created 1 ACL for bob."), "Warning")
	create("user=bob&operation=consume&group=app").Want(200, "Created 2 ACLs for bob; 1 already existed.")
	create("user=bob&operation=consume").Want(200, "Nothing was created")
	create("user=Group:eng&operation=read").Want(200, "Created 1 ACL", "Warning: ", "no user has groups")
}

func TestExplainFollowsTheBroker(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.Allow("bob", kmsg.ACLOperationCreate, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	c.Allow("bob", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "orders")
	explain := func(query string) webtest.Response { return c.Admin().Get("/ui/acls/explain?" + query) }
	explain("user=bob&operation=create&resource=new").Want(200, "Allowed.", "CREATE on the cluster covers all topics")
	explain("user=bob&operation=write&resource=subject:orders-value").Want(200, "Allowed.", "WRITE on topic:orders")
	explain("user=admin&operation=delete&resource=orders").Want(200, "Allowed.", "super.users")
	lacks(t, explain("user=bob&operation=consume&resource=orders").Want(200, "No consumer group was checked",
		"on no group"), "Allowed.")
	explain("user=bob&operation=consume&resource=orders&group=app").Want(200, "Denied.")
	explain("user=bob&operation=describe&resource=subject:orders-Order").Want(200, "schema is the record Order")
	denial := kadm.NewACLs().Deny("Group:eng").DenyHosts().Topics("orders").Operations(kadm.OpRead)
	if _, err := c.Kadm().CreateACLs(t.Context(), denial.ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
		t.Fatal(err)
	}
	explain("user=bob&operation=read&resource=orders").Want(200, "It is denied for members of Group:eng.")
	explain("user=bob&operation=read&resource=orders&unknown-groups=on").Want(200, "Denied.", "groups are unknown")
	explain("user=bob&operation=read&resource=orders&host=10.0.0.0/8").Want(422, "not one IP address")
}

func TestConcurrentEditsOfAQuota(t *testing.T) {
	k := webtest.Start(t, webtest.Options{}).Admin()
	post(k, "/ui/new-quota", "user=bob&produce=1MB&consume=1MB").Want(303)
	f := k.Form("/ui/quotas/edit?user=bob")
	f.Submit("produce", "2MB").Want(303)
	// The form that is shown again has the other user's limit, and this user's edit.
	again := f.Submit("consume", "3MB").Want(409, "Produce</th><td>1 MB/s</td><td>2 MB/s</td>").Form()
	again.Submit("produce", "100Mb/s").Want(422, "bits or bytes")
	again.Submit().Want(303)
	k.Get("/ui/quotas?json").Want(200, `{"consumer_byte_rate":3000000,"producer_byte_rate":2000000}`)
}

func TestPagesNameOnlyEnabledMechanisms(t *testing.T) {
	for enabled, want := range map[string]string{"SCRAM-SHA-256": "by SCRAM-SHA-256.",
		"SCRAM-SHA-256,PLAIN": "by PLAIN or SCRAM-SHA-256."} {
		k := webtest.Start(t, webtest.Options{Secured: true,
			Properties: map[string]string{"sasl.enabled.mechanisms": enabled}}).Admin()
		for _, path := range []string{"/ui/users", "/ui/new-user"} {
			page := k.Get(path).Want(200, want)
			if !strings.Contains(enabled, "PLAIN") {
				lacks(t, page, "PLAIN")
			}
		}
	}
}

func TestChangingOwnPassword(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	alice := c.User("alice")
	alice.Get("/ui/account").Want(200, `href="/ui/account/password"`)
	change := func(current, password, repeat string) webtest.Response {
		return post(alice, "/ui/account/password", values("current", current, "password", password, "repeat", repeat))
	}
	change("wrong", "new", "new").Want(422, "not your current password")
	change(webtest.Password("alice"), "new", "other").Want(422, "do not match")
	change(webtest.Password("alice"), "a\nb", "a\nb").Want(422, "single non-empty line")
	c.As("alice", "new").Get("/ui/account?json").Want(401)

	notice(c.Stranger(), change(webtest.Password("alice"), "new", "new")).Want(200, "Changed your password.")
	alice.Get("/ui/account?json").Want(401)
	c.As("alice", "new").Get("/ui/account?json").Want(200)
	c.AwaitAudit("changed", "User:alice", "alice")
}

// Kafka's tools can create a user whose principal is that of everybody.
func TestUserNamedLikeTheWildcard(t *testing.T) {
	c := webtest.Start(t, webtest.Options{Secured: true})
	c.User("*")
	c.Allow("*", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "orders")
	lacks(t, c.Admin().Get("/ui/users").Want(200, "No ACL can name only this user"), "ACLs of *")
	post(c.Admin(), "/ui/users/%2A/delete", "confirm=*").Want(303)
	c.Admin().Get("/ui/users?json").Want(200, `"total":1`)
	c.Admin().Get("/ui/acls?json").Want(200, `"total":1`)
}
