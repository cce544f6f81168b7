package applycmd

import (
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
)

const (
	shopLimits = "namespaces: {shop.: {owner: shop, maxBytes: 1.5GB, maxPartitions: 4, maxRetention: 3d}}\n"
	shopTopic  = "topics: {shop.a: {partitions: 2, configs: {retention.ms: 1d}}}"
)

func TestNamespacesAreAppliedExportedAndPruned(t *testing.T) {
	t.Parallel()
	c := open(t)
	const declared = `+ namespace shop.: owner "shop", max-bytes 1500MB, max-partitions 4, max-retention 3d`
	c.apply("a", shopLimits+shopTopic, "--dry-run").want(cli.ExitDrift, declared)
	c.run("namespace list").want(ok, "no namespaces")
	c.apply("a", shopLimits+shopTopic).want(ok, declared, "+ topic shop.a")
	c.apply("a", shopLimits+shopTopic).want(ok, "no changes; the cluster matches")
	c.apply("b", shopLimits).want(cli.ExitRefused, "belongs to the owner a")

	exported := c.run("export").want(ok, "maxBytes: 1500MB", "maxRetention: 3d")
	other := open(t)
	other.run("apply "+other.write("all.yaml", exported.out)).want(ok, declared)
	c.run("export --undeclared").want(ok, "!namespaces:")

	c.run("namespace set shop. --max-partitions 9").want(ok, "max-bytes 1500MB, max-partitions 9")
	c.apply("a", shopLimits+shopTopic).want(ok, "~ namespace shop.", "max-partitions 9, max-retention 3d -> ")
	c.apply("a", shopTopic).want(ok, "namespace shop. is no longer declared by a, and is kept")
	const larger = "topics: {shop.a: {partitions: 5, configs: {retention.ms: 9d}}}"
	c.apply("a", larger).want(cli.ExitRefused, "at most 4 partitions", "nothing was changed")
	c.apply("a", larger, "--prune").want(ok, "- namespace shop.", "the cluster matches")
	c.run("namespace list").want(ok, "no namespaces")
}

func TestTopicsAreJudgedByTheNamespacesOfTheirRun(t *testing.T) {
	t.Parallel()
	c := open(t)
	for text, why := range map[string]string{
		shopLimits + "topics: {shop.a: {}}": "the broker's default of retention.ms",
		shopLimits + "topics: {shop.a: {partitions: 3, configs: {retention.ms: 1d}}, " +
			"shop.b-changelog: {partitions: 2}}": "it has 3, and this would add 2",
		"namespaces: {s: {owner: o, minReplicas: 3}}\ntopics: {shop.a: {}}": "not a replication factor of 1",
	} {
		c.apply("a", text).want(cli.ExitRefused, "a.yaml:3: topic shop.", why, "nothing was changed")
	}
	c.run("namespace list").want(ok, "no namespaces")
	c.apply("a", shopLimits+shopTopic).want(ok)

	const grown = "topics: {shop.a: {partitions: 6, configs: {retention.ms: 9d}}}"
	c.apply("a", "namespaces: {shop.: {owner: shop, maxPartitions: 6, maxRetention: 8d}}\n"+grown).
		want(cli.ExitRefused, "at most 8d", "!partitions", "nothing was changed")
	c.apply("a", "namespaces: {shop.: {owner: shop, maxPartitions: 6, maxRetention: 9d}}\n"+grown).want(ok, "!warning")
	c.run("produce shop.a x").want(ok)
	k := c.direct().Admin
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(10 * time.Millisecond) {
		if usage, err := k.NamespaceUsage(t.Context(), ""); err == nil && usage.Namespaces[0].Bytes > 0 {
			break // the brokers reuse a recent survey of the sizes
		}
	}
	c.apply("a", "namespaces: {shop.: {owner: shop, maxBytes: 1, maxRetention: 1d}}\n"+grown, "--dry-run").
		want(cli.ExitDrift, "warning: topic shop.a breaks a limit", "this budget refuses their producers")
	// The longer prefix takes the existing topic, which frees the partitions of the shorter one.
	c.apply("a", "namespaces: {shop.: {owner: shop, maxPartitions: 6, maxRetention: 9d}, shop.a: {owner: a}}\n"+
		"topics: {shop.a: {configs: {retention.ms: 9d}}, shop.b: {partitions: 6}}").want(ok, "the cluster matches")
}

func TestInvalidNamespacesAreRefusedByEveryFrontEnd(t *testing.T) {
	t.Parallel()
	c := open(t)
	for _, bad := range []struct{ file, flags, why string }{
		{"s: {}", "s", "owner"},
		{"'s*': {owner: o}", "s* --owner o", "no prefix of a topic name"},
		{"s: {owner: o, maxBytes: 0}", "s --owner o --max-bytes 0", "write none for no limit"},
		{"s: {owner: o, maxBytes: 5XB}", "s --owner o --max-bytes 5XB", "not a positive number"},
		{"s: {owner: o, maxRetention: 30}", "s --owner o --max-retention 30", "not a duration"},
		{"s: {owner: o, minReplicas: -1}", "s --owner o --min-replicas -1", "not positive"},
	} {
		c.apply("a", "namespaces: {"+bad.file+"}").want(cli.ExitUsage, "a.yaml:2", bad.why)
		c.run("namespace set "+bad.flags).want(cli.ExitUsage, bad.why)
	}
	c.run("namespace delete s").want(cli.ExitNotFound, "no namespace")
	c.run("namespace usage s").want(cli.ExitNotFound, "no namespace")
	c.run("namespace usage --unused 0").want(cli.ExitUsage, "positive duration")
}

// A Metadata response has no place for the reason of a refused automatic creation.
func TestProduceNamesWhatRefusesItsTopic(t *testing.T) {
	t.Parallel()
	c, _ := guarded(t)
	c.run("namespace set shop. --owner shop --max-retention 1d").want(ok)
	c.run("topic create a.b").want(ok)
	file := c.write("line", "x\n")
	c.runIn(t.Context(), "produce", "shop.orders", "--file", file).
		want(cli.ExitRefused, "retention", "cannot be created with the defaults")
	c.runIn(t.Context(), "produce", "a_b", "--file", file).want(cli.ExitRefused, "a.b")
}

func TestNamespaceCommands(t *testing.T) {
	t.Parallel()
	c, sasl := guarded(t)
	c.run("topic create shop.old --partitions 2").want(ok)
	c.run("topic create other").want(ok)
	c.run("namespace usage --unused 1ms").want(ok, "2 topics is unknown", "only while the cluster has a namespace")
	c.run("namespace set shop. --owner shop --max-retention 1d --dry-run").
		want(ok, "would set", "shop.old breaks a limit")
	c.run("namespace list --json").want(ok, `{"namespaces":[]}`)
	c.run("namespace set shop. --owner shop --max-retention 1d --max-partitions 1").want(ok, "but has 2")
	c.run("namespace set shop. --max-partitions none").want(ok, `owner "shop", max-retention 1d`, "!but has 2")
	c.run("namespace set new. --owner shop").want(ok)
	c.run("namespace set hidden. --owner nobody").want(ok)
	c.run("namespace list").want(ok, "hidden.", "shop.old breaks a limit")
	c.run("namespace usage --unused 30d --json").want(ok, `"unused":[]`, `"unknown":[{"topic":"other"`)

	c.write("password", "shop-secret")
	c.apply("a", `users: {shop: {password: {file: password}}}
acls:
  - {principal: "User:shop", allow: read, resource: "shop.*"}
  - {principal: "User:shop", allow: write, resource: "new.*"}
quotas:
  - {user: shop, producer_byte_rate: 10MB}
  - {user: shop, clientId: batch, producer_byte_rate: 1MB}
  - {user: {default: true}, producer_byte_rate: 5MB, consumer_byte_rate: 20MB}
  - {user: somebody, request_percentage: 7}
  - {clientId: private, request_percentage: 8}`, "--allow-lockout").want(ok)
	team := c.as(sasl, "shop", "shop-secret")
	team.run("namespace usage").want(ok, "shop.old", "new.", "unknown", "!hidden.", "!other",
		"on each broker: produce 10 MB/s, consume 20 MB/s, produce 1 MB/s with client ID batch\n")
	team.run("namespace usage hidden.").want(cli.ExitNotFound)
	for _, command := range []string{"list", "set shop. --max-retention none", "delete shop."} {
		team.run("namespace " + command).want(cli.ExitRefused)
	}
	c.run("namespace delete shop. --json").want(ok, `{"deleted":["shop."]}`)
}

func TestANestedPrefixSaysWhichLimitsItLifts(t *testing.T) {
	t.Parallel()
	c := open(t)
	const lifts = "max-bytes 1500MB becomes none, max-partitions 4 becomes none, max-retention 3d becomes none"
	c.apply("a", shopLimits).want(ok)
	c.apply("b", "namespaces: {shop.eu.: {owner: eu}}", "--dry-run").want(cli.ExitDrift, "warning: ", lifts)
	c.run("namespace set shop.eu. --owner eu --dry-run --json").want(ok, `"warnings":[`, lifts)
	c.run("namespace set shop.eu. --owner eu").want(ok, "warning: namespace shop.eu. lifts limits", lifts)
	c.run("namespace set shop.eu. --owner europe").want(ok, "!warning")
	c.run("namespace set shop.us. --owner us --max-bytes 1GB --max-partitions 4 --max-retention 1d").want(ok, "!warning")
}

// await repeats a command until its output has a text.
func (c target) await(line, text string) result {
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		r := c.run(line)
		if strings.Contains(r.out+r.err, text) {
			return r
		}
		if time.Since(began) > 2*time.Minute {
			c.t.Fatalf("%s: got %s%s, want %q", line, r.out, r.err, text)
		}
	}
}

func TestCommandsNameTheHoldersThatTheUserMayDescribe(t *testing.T) {
	t.Parallel()
	c, sasl := guarded(t)
	c.write("password", "shop-secret")
	c.apply("a", `users: {shop: {password: {file: password}}}
acls: [{principal: "User:shop", allow: all, resource: "shop.*"}]`, "--allow-lockout").want(ok)
	team := c.as(sasl, "shop", "shop-secret")
	c.run("topic create shop.jobs --partitions 1").want(ok)
	c.run("queue create logs.indexer shop.jobs").want(ok)
	c.run("produce shop.jobs one two three").want(ok)

	const named, hidden = "share group logs.indexer holds back ", "a share group that you may not describe holds back "
	const lower = "config alter topic shop.jobs --set retention.ms=1"
	c.await(lower+" --dry-run", "3 records").want(ok, "holds keep 3 records", named, "!will delete")
	team.run(lower+" --dry-run").want(ok, hidden, "!logs.indexer")
	c.run(lower + " --yes").want(ok)
	c.await("namespace usage", named).want(ok, named, " of topic shop.jobs")
	team.run("namespace usage").want(ok, hidden, "!logs.indexer")
	team.run("namespace usage --json").want(ok, `"holders":[{"topic":"shop.jobs","bytes":`, "!logs.indexer")

	c.run("namespace set shop. --owner shop --max-bytes 1").want(ok, "refuses their producers; "+named)
	c.await("cluster health", named).want(ok, "has used up its budget", named, "millrace group delete")
	err := c.direct().Admin.CheckBudget(t.Context(), adminapi.BudgetRequest{Topic: "shop.jobs"})
	if err == nil || !strings.Contains(err.Error(), named) {
		t.Errorf("the reason for a producer: got %v, want %q", err, named)
	}
}
