//go:build linux

package main

// The classes of Kafka's tools.
const (
	topicTool  = "org.apache.kafka.tools.TopicCommand"
	groupTool  = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"
	aclTool    = "org.apache.kafka.tools.AclCommand"
	configTool = "org.apache.kafka.tools.ConfigCommand"
)

// timedCommands run in this order, and a round leaves the cluster as it found it. The tool is Kafka's for the same task.
// Left out are the commands that need no cluster or damage it, and those of buckets, mirrors and tables, which have
// benchmarks of their own.
var timedCommands = []struct{ line, tool string }{
	{line: "version"},
	{line: "cluster id"},
	{line: "cluster describe"},
	{line: "cluster health"},
	{line: "cluster upgrade"},

	{line: "topic list", tool: topicTool + " --list"},
	{line: "topic list --under-replicated", tool: topicTool + " --describe --under-replicated-partitions"},
	{line: "topic describe topic-1", tool: topicTool + " --describe --topic topic-1"},
	{line: "topic explain topic-1:0 0"},
	{line: "topic elect-leaders"},
	{
		line: "topic create new-{round} --config millrace.undelete.window.ms=1d",
		tool: topicTool + " --create --topic new --replication-factor 3",
	},
	{line: "topic alter new-{round} --partitions 12", tool: topicTool + " --alter --topic new --partitions 12"},
	{
		line: "config alter topic new-{round} --set retention.ms=30d",
		tool: configTool + " --alter --topic new --add-config retention.ms=2592000000",
	},
	{line: "produce new-{round} text"},
	{
		line: "consume topic-1 --from-beginning --count 1",
		tool: "org.apache.kafka.tools.consumer.ConsoleConsumer --topic topic-1 --from-beginning --max-messages 1",
	},
	{line: "topic delete-records new-{round} --before end --yes"},
	{line: "topic delete new-{round} --yes", tool: topicTool + " --delete --topic new"},
	{line: "topic list-deleted"},
	{line: "topic undelete new-{round} --as back-{round}"},
	{line: "topic delete back-{round} --yes"},
	{line: "topic purge back-{round} --yes"},

	{line: "config list", tool: configTool + " --describe --entity-type topics"},
	{line: "config describe topic topic-1", tool: configTool + " --describe --topic topic-1"},
	{line: "config describe brokers"},
	{line: "config alter brokers --set log.retention.ms=30d"},
	{line: "config alter brokers --delete log.retention.ms --yes"},

	{line: "group list", tool: groupTool + " --list"},
	{line: "group describe group-1", tool: groupTool + " --describe --group group-1"},
	{line: "group describe --all", tool: groupTool + " --describe --all-groups"},
	{line: "group explain group-1"},
	{
		line: "group reset-offsets new --topic topic-1 --to-earliest --execute",
		tool: groupTool + " --reset-offsets --group new --topic topic-1 --to-earliest --execute",
	},
	{line: "group delete-offsets new --topic topic-1 --yes"},
	{line: "group reset-offsets new --topic topic-3 --to-latest --execute"},
	{line: "group delete new --yes", tool: groupTool + " --delete --group new"},
	{line: "queue list"},
	{line: "queue describe workers"},
	{line: "queue explain workers topic-2 0"},
	{line: "transaction list", tool: "org.apache.kafka.tools.TransactionsCommand list"},
	{line: "transaction explain topic-1"},
	{line: "transaction check"},

	{line: "acl list", tool: aclTool + " --list"},
	{line: "acl list user-1", tool: aclTool + " --list --principal User:user-1"},
	{line: "acl explain user-1 consume topic-11 --group group-11"},
	{
		line: "acl allow new produce topic-1",
		tool: aclTool + " --add --allow-principal User:new --producer --topic topic-1",
	},
	{
		line: "acl remove new --all --yes",
		tool: aclTool + " --remove --force --allow-principal User:new --producer --topic topic-1",
	},
	{line: "acl export"},
	{line: "acl import acls.json --replace --dry-run"},
	{line: "user add new --password-file password"},
	{line: "user list"},
	{line: "user delete new --yes"},
	{line: "quota list", tool: configTool + " --describe --entity-type users"},
	{line: "quota set --user new --produce 1MB"},
	{line: "quota remove --user new"},
	{line: "quota import quotas.json --replace --dry-run"},
	{line: "namespace list"},
	{line: "namespace usage"},
	{line: "namespace set topic-1 --owner new --max-partitions 10000"},
	{line: "namespace delete topic-1"},

	{line: "schema list"},
	{line: "schema get topic-1-value"},
	{line: "schema check"},
	{line: "schema check topic-1-value event.avsc"},
	{line: "schema diff topic-1-value event.avsc"},
	{line: "schema register new-{round}-value event.avsc"},
	{line: "schema delete new-{round}-value --permanent --yes"},

	{line: "export"},
	{line: "apply cluster.yaml --dry-run"},
	{line: "apply cluster.yaml --yes"},

	{line: "balance status"},
	{line: "balance plan"},
	{line: "balance explain topic-1:0"},
	{line: "broker can-stop 2"},
	{line: "broker log-level"},
	{line: "move list", tool: "org.apache.kafka.tools.reassign.ReassignPartitionsCommand --list"},
	{line: "move plan topic-1"},
	{line: "move explain topic-1:0"},
	{line: "recover copies list"},
	{line: "mirror status"},
	{line: "table list"},
	{line: "remote status"},
	{line: "top --json"},
	{line: "zones --since-start"},
	{line: "debug bundle --output bundle-{round}.tgz"},
}

// timedPages are the console's pages, below /ui/.
var timedPages = []string{
	"", "topics", "topics?sort=-size", "topics/topic-1", "topics/topic-1/consumers", "topics/topic-1/configs",
	"topics/topic-1/records", "topics/topic-1/records/0/0", "deleted-topics", "namespaces",
	"groups", "groups?sort=-lag", "groups/group-1", "groups/group-1/members", "groups/group-1/rebalances",
	"queues", "queues/workers", "clients", "remote", "mirrors", "tables",
	"brokers", "brokers/1/configs", "brokers/reassignments", "brokers/transactions",
	"schemas", "schemas/topic-1-value", "users", "acls", "acls?user=user-1", "acls/explain", "quotas",
}
