package applycmd

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/apply"
)

const (
	ok      = cli.ExitOK
	refused = cli.ExitRefused
	same    = "no changes"
)

// everything has each kind of item that Kafka has too. The file `password` must exist.
const everything = `
brokers:
  default: {log.retention.ms: 30d}
  1: {log.cleaner.threads: 2}
topics:
  orders: {partitions: 3, replicationFactor: 1, configs: {cleanup.policy: [delete, compact], min.cleanable.dirty.ratio: 0.50}}
  no: {configs: {retention.ms: -1}}
groups: {app: {consumer.session.timeout.ms: 50000}}
clientMetrics: {all: {interval.ms: 1m}}
users: {bob: {password: {file: password}, mechanisms: SCRAM-SHA-256}}
acls:
  - {principal: "Group:eng", allow: consume, resource: "orders*", group: app}
  - {principal: "User:bob", allow: produce, resource: "*", transactionalId: "tx-*"}
  - {principal: "User:bob", deny: [read, delete], resource: "group:x*", literal: true, host: 10.0.0.1}
quotas:
  - {user: bob, clientId: {default: true}, producer_byte_rate: 10MB, request_percentage: 12.5}
  - {ip: 10.0.0.1, connection_creation_rate: 5}`

// checkLifecycle needs an empty cluster with an authorizer, and leaves it empty. verdict is what --json says after
// the first run, which depends on whether the cluster can compare passwords.
func checkLifecycle(c target, verdict ...string) {
	c.write("password", "first-secret\n")
	c.apply("all", everything, "--dry-run").want(cli.ExitDrift, "+ topic orders: 3 partitions", "+ acl: Group:eng may READ", "!first-secret")
	c.run("topic list").want(ok, "!orders", "!"+apply.LedgerTopic)
	c.apply("all", everything, "--json").want(ok, verdict...).want(ok, `"sent":true`, `!"sent":false`, "!first-secret")
	written := c.run("topic describe " + apply.LedgerTopic).want(ok).out
	c.apply("all", everything).want(ok, same, "!never pruned")
	c.apply("all", everything, "--dry-run", "--prune").want(ok, same)
	c.run("topic describe "+apply.LedgerTopic).want(ok, written)

	c.run("config alter topic orders --set min.cleanable.dirty.ratio=0.9").want(ok)
	for began := time.Now(); c.apply("all", everything, "--dry-run").code == ok && time.Since(began) < time.Minute; { // Kafka's brokers lag
		time.Sleep(10 * time.Millisecond)
	}
	c.write("password", "second-secret\n")
	c.apply("all", everything).want(ok, "ratio: 0.9 -> 0.50", "~ user bob: (secret) -> (secret)", "applied 2 changes").
		want(ok, "!first-secret", "!second-secret")

	c.apply("all", "").want(ok, same, "topic orders is no longer declared", "user bob is no longer declared")
	c.apply("all", "", "--prune", "--yes").want(refused, "DATA LOSS", "broker:default,no,orders")
	c.apply("all", "", "--prune", "--allow-data-loss", "*").want(ok, "- topic orders", "- user bob", "- acl: bob may not")
	c.apply("all", "", "--prune").want(ok, same, "!no longer")
	c.run("export --no-schemas").want(ok, "!topics:", "!users:", "!acls:", "!quotas:", "!groups:", "!clientMetrics:", "!log.")
}

func TestLifecycle(t *testing.T) {
	t.Parallel()
	c, _ := guarded(t)
	checkLifecycle(c, `"matches":true`)
}

func TestImpossibleChangesChangeNothing(t *testing.T) {
	t.Parallel()
	c := open(t)
	c.apply("a", "topics: {t: {partitions: 2}}").want(ok)
	for text, cause := range map[string]string{
		"t: {partitions: 1}":                 "cannot be reduced",
		"t: {replicationFactor: 2}":          "cannot change it to 2",
		"u: {replicationFactor: 2}":          "a.yaml:2: topic u",
		"t: {configs: {retension.ms: 1}}":    "did you mean retention.ms?",
		"t: {configs: {cleanup.policy: no}}": "Invalid value no",
	} {
		c.apply("a", "topics: {new: , "+text+"}").want(refused, cause, "nothing was changed")
	}
	c.apply("a", "topics: {new: }\ncluster: other").want(refused, "is for the cluster other")
	c.apply("a", "topics: {new: }\nbrokers: {7: {log.cleaner.threads: 2}}").want(refused, "state is unknown")
	c.apply("a", `topics: {new: }`+"\n"+`acls: [{principal: "User:b", allow: read, resource: t}]`).want(refused, "authorization is disabled")
	c.apply("a", "topics:\n  u:\n    configs:\n      retention.mss: 1\n      retention.ms: 1").want(refused, "a.yaml:5: topic u")
	c.apply("a", "groups:\n  g:\n    share.auto.offset.reset: earliest\n    nonsense: 1").want(refused, "a.yaml:5: group g")
	c.apply("a", "topics: {t: {configs: {table.deletion.wait.ms: 1}}}").want(refused, "DATA LOSS")
	c.run("topic list").want(ok, "!new")
	c.apply("a", "topics: {t: {partitions: 3}}").want(ok, "keys will map to other partitions")
}

func TestOwnership(t *testing.T) {
	t.Parallel()
	c := open(t)
	prune := []string{"--prune", "--allow-data-loss", "*"}
	c.run("topic create older adopted").want(ok)
	c.apply("a", "topics: {older: , again: , moved: , taken: }").want(ok, "never pruned without --adopt: 1 item")
	c.apply("b", "topics: {older: }").want(refused, "belongs to the owner a")
	c.apply("b", "topics: {taken: , adopted: }", "--adopt").want(ok, "to be adopted: 2 items")
	c.apply("a", "topics: {taken: }").want(refused, "belongs to the owner b")

	c.run("topic delete again").want(ok)
	c.run("topic create again").want(ok)
	c.write("a.yaml", "owner: a\n...\n")
	c.write("b.yaml", "owner: b\ntopics: {taken: , adopted: , moved: }\n...\n")
	c.run("apply "+c.dir+" "+strings.Join(prune, " ")).want(ok, same, "created again by someone else")

	truncated := c.write("b.yaml", "owner: b\ntopics:\n")
	c.run("apply "+truncated+" "+strings.Join(prune, " ")).want(refused, "may be truncated")
	other := c.write("copy.yaml", "owner: b\n...\n")
	c.run("apply "+other+" "+strings.Join(prune, " ")).want(refused, "declared by b.yaml")
	renamed := c.write("renamed.yaml", "owner: b\ntopics: {taken: , adopted: , moved: }\n...\n")
	c.run("apply "+renamed+" --prune").want(ok, same)
	c.write("renamed.yaml", "owner: b\n...\n")
	c.run("apply "+renamed+" --prune --allow-data-loss taken").want(refused, "adopted,moved")
	c.run("apply "+renamed+" "+strings.Join(prune, " ")).want(ok, "applied 3 changes")
	c.run("topic list").want(ok, "older", "again", "!taken", "!adopted", "!moved")
}

func TestPruningNeedsTheSameWholeFile(t *testing.T) {
	t.Parallel()
	c := open(t)
	prune := []string{"--prune", "--allow-data-loss", "*"}
	elsewhere := func() target { return target{t: t, address: c.address, dir: t.TempDir()} }
	c.apply("a", "topics: {one: , two: }").want(ok)
	other, checkout := elsewhere(), elsewhere()
	other.apply("a", "topics: {web: }").want(ok)
	other.apply("a", "topics: {web: }", prune...).want(refused, "cannot prune topic one", "another a.yaml")
	other.apply("a", "").want(ok)
	c.run("topic delete web").want(ok)
	checkout.apply("a", "topics: {one: }", prune...).want(ok, "- topic two")
	checkout.apply("a", "", prune...).want(ok, "- topic one")

	c.apply("b", "topics: {first: }\n...\n---\ntopics: {second: }").want(ok)
	c.apply("b", "topics: {first: }", prune...).want(refused, "may be truncated")
	c.apply("b", "topics: {first: }\n...\n---", prune...).want(ok, "- topic second")
}

func TestDefaultsDoNotBlockTheLedger(t *testing.T) {
	t.Parallel()
	c := open(t)
	c.apply("a", "brokers: {default: {message.max.bytes: 100, max.decompressed.message.bytes: 50, min.insync.replicas: 2, "+
		"log.message.timestamp.before.max.ms: 0, compression.type: gzip}}").want(ok)
	c.run("apply " + c.write("many.yaml", manyTopics(20))).want(ok)
}

func TestExportOfHistoryAndMergeKey(t *testing.T) {
	t.Parallel()
	c, other := open(t), open(t)
	const versions = `versions: [{type: AVRO, schema: '"int"'}, {type: AVRO, schema: '"string"'}]`
	subjects := func(own, inherited string) string {
		return fmt.Sprintf("schemas: {own: {compatibility: %s, %s}, inherits: {compatibility: %s, %[2]s}}", own, versions, inherited)
	}
	c.apply("a", subjects("NONE", "NONE")+"\ngroups: {'<<': {share.auto.offset.reset: earliest}}").want(ok)
	c.apply("a", subjects("FULL", "DEFAULT")).want(ok, "applied 2 changes")
	other.run("apply "+other.write("export.yaml", c.run("export").want(ok).out)).want(ok, "+ group <<")
	other.run("export --json").want(ok, c.run("export --json").want(ok, "FULL", "DEFAULT", "!NONE").out)
}

func TestExportHasTheLevelOfAContext(t *testing.T) {
	t.Parallel()
	c, other := open(t), open(t)
	version := func(name string) string { return `{type: AVRO, schema: '"` + name + `"'}` }
	c.apply("a", fmt.Sprintf("schemas: {':.loose:': {compatibility: NONE}, ':.loose:s': {versions: [%s, %s]}, "+
		"':.plain:s': {versions: [%[1]s]}}", version("int"), version("string"))).want(ok, "applied 4 changes")
	exported := c.run("export").want(ok, "NONE").out
	c.run("apply "+c.write("export.yaml", exported)+" --adopt").want(ok, same, matches)
	other.run("apply " + other.write("export.yaml", exported)).want(ok)
	other.run("export --json").want(ok, c.run("export --json").want(ok, `":.loose:"`, `!":.plain:"`).out)
	c.apply("a", "schemas: {':.loose:': {versions: ["+version("int")+"]}}").want(cli.ExitUsage, "versions")
}

// checkDataLoss needs a cluster with Kafka's default retention.
func checkDataLoss(c target) {
	const long = "topics: {kept: {configs: {retention.ms: 30d}}}"
	c.apply("loss", "topics: {kept: }").want(ok)
	c.apply("loss", long).want(ok, "!DATA LOSS")
	c.apply("loss", "topics: {kept: {configs: {retention.ms: 30d, max.compaction.lag.ms: 1d}}}").want(refused, "DATA LOSS")
	for _, text := range []string{
		"topics: {kept: {configs: {retention.ms: 29d}}}",
		"topics: {kept: {configs: {retention.ms: 30d, retention.bytes: 1GB}}}",
		"topics: {kept: {configs: {retention.ms: 30d, cleanup.policy: compact}}}",
		"topics: {kept: }",
		long + "\nbrokers: {default: {log.retention.ms: 6d}}",
		long + "\nbrokers: {1: {log.retention.bytes: 1GB}}",
		long + "\nbrokers: {default: {log.cleanup.policy: compact}}",
	} {
		c.apply("loss", text, "--prune", "--yes", "--allow-lockout", "--allow-data-loss", "other").want(refused, "DATA LOSS", "consent is missing")
	}
	c.apply("loss", long, "--dry-run").want(ok, same)
	c.apply("loss", long+"\nbrokers: {default: {log.retention.ms: 40d}}").want(ok, "!DATA LOSS")
	c.apply("loss", "topics: {kept: }\nbrokers: {default: {log.retention.ms: 1d}}", "--prune", "--allow-data-loss", "broker:default").
		want(refused, "kept retention.ms: going from 2592000000 to 86400000")
	c.apply("loss", "topics: {kept: }\nbrokers: {default: {log.retention.ms: 40d}}", "--prune").want(ok, "- topic kept retention.ms")
	c.apply("loss", "topics: {kept: }", "--prune").want(refused, "from 3456000000 to 604800000")
	c.apply("loss", "", "--prune", "--allow-data-loss", "kept,broker:default").want(ok)
}

func TestDataLoss(t *testing.T) {
	t.Parallel()
	checkDataLoss(open(t))
}

// checkLockout applies files as a user whose permissions come from them.
func checkLockout(admin target, sasl string) {
	const user = "users: {ops: {password: {file: password}}}\n"
	const acls = "acls:\n- {principal: 'User:ops', allow: all, resource: cluster}\n- {principal: 'User:ops', allow: all, resource: '_*'}\n"
	admin.write("password", "one")
	for text, verdict := range map[string]string{
		"brokers: {default: {max.connections.per.ip.overrides: '127.0.0.1:0'}}":                    "LOCKOUT",
		"brokers: {1: {max.connections: 1}}":                                                       "LOCKOUT",
		"brokers: {default: {max.connection.creation.rate: 1}}":                                    "LOCKOUT",
		"brokers: {default: {max.connection.creation.rate: 100}}":                                  "!LOCKOUT",
		"quotas: [{ip: {default: true}, connection_creation_rate: 1}]":                             "LOCKOUT",
		"quotas: [{user: {default: true}, consumer_byte_rate: 1}]":                                 "LOCKOUT",
		"quotas: [{user: other, consumer_byte_rate: 1}, {clientId: other, producer_byte_rate: 1}]": "!LOCKOUT",
	} {
		admin.apply("limits", text, "--dry-run").want(cli.ExitDrift, verdict)
	}
	admin.apply("typo", "acls: [{principal: 'User: bob', deny: read, resource: a}]").want(refused, "never match")
	admin.apply("ops", user+acls+"topics: {hidden: }", "--allow-lockout").want(ok)
	c := admin.as(sasl, "ops", "one")
	c.apply("ops", user+acls+"topics: {hidden: }", "--dry-run").want(refused, "topic hidden: its state is unknown")
	c.apply("ops", user+acls, "--prune").want(refused, "cannot prune topic hidden")
	c.run("export --no-schemas").want(cli.ExitInconclusive, "INCOMPLETE", "!\n...\n")
	admin.apply("ops", user+acls, "--prune", "--allow-data-loss", "hidden").want(ok)

	const denial = "- {principal: 'User:*', deny: alter, resource: cluster, host: 127.0.0.1}"
	for _, text := range []string{acls, user, user + acls + denial} {
		c.apply("ops", text, "--prune", "--yes", "--allow-data-loss", "*").want(refused, "LOCKOUT", "--allow-lockout")
	}
	admin.apply("ops", user+acls+denial, "--dry-run").want(cli.ExitDrift, "!LOCKOUT")
	c.apply("ops", user+acls+"- {principal: 'User:other', deny: all, resource: cluster}", "--reset-secrets").want(ok, "applied 2 changes")
	c.write("password", "two")
	c.apply("ops", user+acls).want(refused, "own password")
	c.apply("ops", user+acls, "--allow-lockout").want(ok)
	c.run("acl list").want(refused, "authentication failed")
	admin.as(sasl, "ops", "two").run("acl list").want(ok)
}

func TestLockout(t *testing.T) {
	t.Parallel()
	checkLockout(guarded(t))
}

func TestSecretConfigs(t *testing.T) {
	t.Parallel()
	checkSecretConfigs(open(t))
}

func checkSecretConfigs(c target) {
	const configs = "topics: {t: {configs: {compression.type: {file: codec}}}}\nbrokers: {1: {plugin.token: {file: token}}}"
	c.write("codec", "hunter2")
	c.apply("a", "topics: {t: {configs: {compression.type: {file: codec}}}}").want(refused, "INVALID_CONFIG", "!hunter2")
	c.write("codec", "zstd")
	c.write("token", "hunter2")
	c.apply("a", configs).want(ok, "!hunter2", "!zstd")
	c.apply("a", configs).want(ok, same, "cannot be read back")
	c.write("token", "hunter3")
	c.apply("a", configs).want(ok, "applied 1 change", "!hunter")
	c.run("export").want(ok, "SECRET_1_PLUGIN_TOKEN", "SECRET_T_COMPRESSION_TYPE", "!hunter", "!zstd")
	c.apply("a", "topics: {t: }", "--prune", "--json").want(ok, `"action":"delete"`, "!hunter", "!zstd")
}

const orderSchemas = `
schemas:
  order-value:
    compatibility: FULL
    versions:
      - type: AVRO
        schema: '{"type":"record","name":"Order","fields":[{"name":"price","type":"Money"}]}'
        references: [{name: Money, subject: money}]
  money:
    versions:
      - type: AVRO
        schema: '{"type":"record","name":"Money","fields":[{"name":"cents","type":"long"}]}'
`

func TestSchemas(t *testing.T) {
	t.Parallel()
	c := open(t)
	c.apply("a", orderSchemas, "--dry-run").want(cli.ExitDrift)
	c.run("topic list --internal").want(ok, "!_schemas")
	c.apply("a", orderSchemas).want(ok, "applied 3 changes")
	c.apply("a", orderSchemas).want(ok, same)
	c.write("money.avsc", `{"type":"record","name":"Money","fields":[{"name":"cents","type":"string"}]}`)
	c.apply("a", orderSchemas+"      - file: money.avsc\ntopics: {new: }").want(refused, "not compatible", "nothing was changed")
	c.apply("a", "schemas: {s: {versions: [{type: AVRO, schema: broken}]}}").want(refused, "a.yaml:2: schema s")
	c.apply("a", "", "--prune").want(ok, same)

	exported := c.run("export").want(ok, "compatibility: FULL", "subject: money").out
	other := open(t)
	other.apply("cluster", `schemas: {money: {versions: [{type: AVRO, schema: '{"type":"record","name":"Money","fields":[{"name":"cents","type":"int"}]}'}]}}`).want(ok)
	other.run("apply " + other.write("export.yaml", exported)).want(ok)
	other.run("export").want(ok, "subject: money\n            version: 2")
}

func manyTopics(n int) string {
	var text strings.Builder
	text.WriteString("owner: many\ntopics:\n")
	for i := range n {
		fmt.Fprintf(&text, "  topic-%d: {partitions: 1, configs: {retention.ms: 30d}}\n", i)
	}
	return text.String() + "...\n"
}

func TestInterruptedAndConcurrentRuns(t *testing.T) {
	t.Parallel()
	c := open(t)
	path := c.write("many.yaml", manyTopics(600))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var runs sync.WaitGroup
	results := make([]result, 3)
	runs.Go(func() { results[0] = c.runIn(ctx, "apply", path) })
	runs.Go(func() { results[1] = c.run("apply " + path) })
	runs.Go(func() { results[2] = c.run("apply " + path) })
	for began := time.Now(); c.run("topic describe topic-0").code != ok && time.Since(began) < time.Minute; {
		time.Sleep(10 * time.Millisecond)
	}
	interrupt()
	runs.Wait()
	results[1].want(ok)
	results[2].want(ok)
	c.run("apply "+path).want(ok, same, "!never pruned")
}
