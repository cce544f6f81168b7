package applycmd

import (
	"fmt"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/apply"
)

const matches = "the cluster matches the files"

func readers(users ...string) string {
	text := "acls:\n"
	for _, user := range users {
		text += "- {principal: 'User:" + user + "', allow: read, resource: t}\n"
	}
	return text
}

func TestRemovedACLIsNamedUntilItIsGoneOrReleased(t *testing.T) {
	t.Parallel()
	c, _ := guarded(t)
	c.run("acl allow leaver read t").want(ok)
	c.run("acl allow stayer read t").want(ok)
	c.apply("a", readers("leaver", "stayer")).want(ok, matches)
	for range 2 {
		c.apply("a", readers("stayer"), "--prune").want(ok, "User:leaver", "--prune --adopt deletes it", "!"+matches)
		c.apply("a", readers("stayer"), "--prune", "--json").want(ok, "User:leaver", `"matches":false`)
		c.apply("a", readers("stayer"), "--prune", "--dry-run").want(cli.ExitDrift, "User:leaver")
		c.apply("a", readers("stayer"), "--json").want(ok, `"matches":false`)
		c.apply("a", readers("stayer"), "--dry-run").want(ok, "User:leaver", "!"+matches)
	}
	c.apply("a", readers("stayer"), "--prune", "--adopt").want(ok, "- acl: leaver", matches)
	c.apply("a", "", "--prune", "--release").want(cli.ExitUsage)
	c.run("apply --release "+c.write("a.yaml", "owner: a\n")).want(refused, "may be truncated")
	c.run("apply --release "+c.write("copy.yaml", "owner: a\n...\n")).want(refused, "cannot release")
	c.apply("a", "", "--release").want(ok, "User:stayer")
	c.apply("a", "", "--prune", "--adopt").want(ok, same, matches)
	c.run("acl list").want(ok, "stayer", "!leaver")
}

func TestLedgerOfRelease030(t *testing.T) {
	t.Parallel()
	c, _ := guarded(t)
	const quota = "quotas: [{ip: '2001:db8:0:0:0:0:0:1', connection_creation_rate: 50}]"
	c.apply("setup", readers("lost", "named")+quota).want(ok, matches)
	c.apply("setup", "", "--release").want(ok)
	k := c.direct().Admin
	value := fmt.Appendf(nil, `{"cluster":%q,"origin":"0123456789abcdef01234567"}`, must(k.Admin.BrokerMetadata(t.Context())).Cluster)
	const acl = `{"type":"named","owner":"a","kind":"acl","name":"ALLOW \"User:%s\" READ TOPIC LITERAL \"t\" from *"}`
	const long = `{"type":"named","owner":"a","kind":"quota","name":"ip=\"2001:db8:0:0:0:0:0:1\"","key":"connection_creation_rate"}`
	must(k.ProduceBatch(t.Context(), apply.LedgerTopic, 0, kgo.KeySliceRecord([]byte(long), value), kgo.KeySliceRecord(fmt.Appendf(nil, acl, "named"), value),
		kgo.KeySliceRecord(fmt.Appendf(nil, acl, "lost"), value), kgo.KeySliceRecord(fmt.Appendf(nil, acl, "lost"), nil)))

	c.run("export --undeclared").want(ok, "User:lost", "!User:named", "!quotas:")
	c.apply("a", "", "--prune").want(ok, same, "User:named", "2001:db8::1")
	c.apply("a", "", "--prune", "--adopt").want(ok, "applied 2 changes", matches)
	c.run("export --no-schemas").want(ok, "User:lost", "!User:named", "!quotas:")
}

func TestRespelledAddressIsNotPruned(t *testing.T) {
	t.Parallel()
	c := open(t)
	c.apply("a", "quotas: [{ip: '2001:DB8:0:0:0:0:0:1', connection_creation_rate: 50}]").want(ok, matches)
	c.apply("a", "quotas: [{ip: '2001:db8::1', connection_creation_rate: 50}]", "--prune").want(ok, same, matches)
}

func TestCopiedFileDoesNotPrune(t *testing.T) {
	t.Parallel()
	for name, file := range map[string]func(team string) string{
		"only ACLs":        func(team string) string { return readers("monitoring", team) },
		"many shared ACLs": func(team string) string { return readers("m1", "m2", "m3", team) + "topics: {" + team + ": }" },
		"a shared topic":   func(team string) string { return readers(team) + "topics: {logs: , " + team + ": }" },
	} {
		t.Run(name, func(t *testing.T) {
			c, _ := guarded(t)
			c.apply("template", file("shop")+"\n---\n"+readers("leaver")).want(ok)
			c.dir = t.TempDir()
			c.apply("template", file("shop"), "--prune").want(ok, "- acl: leaver")
			c.dir = t.TempDir()
			c.apply("template", file("billing"), "--prune").want(refused, "another template.yaml")
		})
	}
}

func TestRevertedAndRemovedSchemas(t *testing.T) {
	t.Parallel()
	c := open(t)
	subject := func(text string) string { return `schemas: {s: {versions: [{type: AVRO, schema: '"` + text + `"'}]}}` }
	c.apply("a", subject("int")).want(ok, matches)
	c.apply("a", subject("long")).want(ok, matches)
	const remedy = "schema delete s --version 2"
	c.apply("a", subject("int")).want(ok, remedy, "!"+matches)
	c.apply("a", subject("int"), "--json").want(ok, `"latest":2`, `"matches":false`)
	c.apply("a", subject("int"), "--dry-run").want(cli.ExitDrift, remedy)
	c.run(remedy).want(ok)
	c.apply("a", subject("int")).want(ok, same, matches)
	for range 2 {
		c.apply("a", "", "--prune", "--adopt").want(ok, same, "schema s is no longer declared", "!"+matches)
	}
	c.run("schema delete s").want(ok)
	c.apply("a", "").want(ok, matches)
}

func TestDryRunNeedsNoSecrets(t *testing.T) {
	t.Parallel()
	c := open(t)
	const topic = "topics: {t: {configs: {compression.type: {file: secret}}}}\n"
	const text = topic + "users: {bob: {password: {file: secret}}}"
	c.apply("a", text, "--dry-run").want(cli.ExitDrift, "+ user bob", "+ topic t")
	c.run("topic create t").want(ok)
	c.apply("a", text, "--dry-run").want(cli.ExitDrift, "+ topic t compression.type")
	c.apply("a", text).want(cli.ExitUsage)
	path := c.write("secret", "zstd")
	c.apply("a", text).want(ok, matches)
	c.write("secret", "gzip")
	c.apply("a", text, "--dry-run").want(cli.ExitDrift, "~ user bob")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	c.apply("a", text, "--dry-run").want(ok, "2 secrets could not be compared", "!"+matches)
	c.apply("a", text, "--dry-run", "--json").want(ok, `"matches":false`)
	c.apply("a", topic+"users: {bob: {password: {env: APPLY_TEST_UNSET}, mechanisms: SCRAM-SHA-512}}", "--dry-run").
		want(ok, "not available: user bob", "user bob SCRAM-SHA-256 is not declared")
}
