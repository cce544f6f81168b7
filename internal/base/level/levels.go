package level

import "fmt"

// Level is a cluster feature level.
type Level int16

// The levels. Numbers are never reused; CONTRIBUTING.md names the first commit of each.
const (
	One      Level = 1
	Two      Level = 2
	Three    Level = 3
	Four     Level = 4
	Five     Level = 5
	Six      Level = 6
	Seven    Level = 7
	Eight    Level = 8
	Nine     Level = 9
	Ten      Level = 10
	Eleven   Level = 11
	Twelve   Level = 12
	Thirteen Level = 13
	Fourteen Level = 14
	// Newest is the highest level that this release can write.
	Newest = Fourteen
	// Oldest is the lowest level at which this release runs. The data of a lower one is migrated at the start.
	Oldest = Thirteen
)

// OldestRelease is the release whose highest level is Oldest. It is the last that runs at every lower level.
const OldestRelease = "0.7.0"

// Feature is the name under which Kafka clients see the feature level.
const Feature = "millrace.version"

// Finish is the command that raises the level.
const Finish = "millrace cluster upgrade --finish"

// brings lists for each level what operators and users get with it.
var brings = [Newest + 1][]string{
	Two: {
		"transactions",
		"producer IDs that are unique across clusters",
		"extensible checkpoint and manifest formats",
	},
	Three: {
		"users, ACLs and quotas",
	},
	Four: {
		"online partition reassignment",
		"adding, decommissioning and replacing brokers",
	},
	Five: {
		"large batches written to disk only once",
		"partition recovery after a shard loses its quorum",
	},
	Six: {
		"replica catch-up from snapshots of any size",
		"a limit on producer state",
		"restoring deleted topics, and protecting topics from deletion",
		"on-demand balancing, and even replica placement for new topics",
		"changing the peer address of a broker",
		"unclean leader elections without a topic config",
		"relaying between brokers through a third broker while their link is down",
		"records, administration and the console over HTTP in a cluster of several brokers",
		"writes to the Schema Registry, schema validation on produce, and conditional produce",
		"share groups, streams groups and client telemetry",
		"tiered storage, backups and mirrors",
	},
	Seven: {
		"in the Schema Registry: Confluent's GUIDs for schemas with metadata or rules, the global context, compatibility policies, timestamps, " +
			"records of deleted ids and of mixed Protobuf indexes",
		"several backups with whole transactions, on a schedule and in a bucket of their own",
		"deletion from the bucket after a grace period (until then nothing is deleted there)",
		"demotion of brokers, by hand or for a slow disk; faster fencing of a broker with a stalled disk or stale metadata",
		"mirrors that record ownership, fence and watch their source, and copy users, quotas and share groups",
		"fewer connections and heartbeats in clusters of more than six brokers",
		"existing partitions spread over the lanes of a larger machine",
		"mirrored and restored batches written to disk only once",
		"share groups with millions of waiting records, and their hold on retention",
		"faster creation and deletion of many topics in a cluster; a limit on the brokers that each shares partitions with",
		"topics as Iceberg tables",
	},
	Eight: {
		"replication through the bucket (replication.route)",
		"a recorded history of each partition, by which restores, mirrors and tables tell a copy of a cluster from its original",
		"in tables: schema ids and type names, new columns for changed types, decoded keys, and columns for plain JSON",
		"upsert tables",
		"single sign-on for the console, and logouts that invalidate copies of a session",
		"retention and deletions that wait for a table; partition columns, the expiry of rows, and dropping a table",
		"encrypted passwords in dynamic configs (password.encoder.secret)",
	},
	Nine: {
		"replicas that detect a return to snapshots of different moments",
		"detection of torn transactions",
		"in upsert tables: Debezium's types, placeholders and truncations, keys that survive a new schema, and table.envelope",
		"automatic replacement of a broker that has lost its disk",
		"share groups that keep the order of each key",
		"replication over several connections to a broker",
		"a default replication route, and mixed shards for topics whose producers the bucket limits",
	},
	Ten: {
		"partitions of two replicas that keep their assignment and their files through an outage",
		"reassignments that outlast outages and replaced disks",
		"queues over HTTP",
		"after a recovery of the metadata, partitions that resume from a minority of their newest replicas",
		"a record of accepted losses and purged topics, by which brokers decide which copies to set aside",
		"reason codes in the metadata and between brokers",
		"mirrors for a migration by rolling deploy, and the warning of a group on both sides of a mirror",
		"warnings of upsert tables about missing columns, and about rows that a snapshot did not repeat",
	},
	Eleven: {
		"reassignments that link new records, and send large state before writes pause",
		"protection of two replicas from a corrupt end of a WAL, and service around records that every replica lacks",
		"locks and retry delays that HTTP workers choose",
		"incremental checkpoints, and checksums for each MiB of a compacted segment",
		"the comparison of the brokers' clocks",
		"scrubs that continue after a restart",
		"`mirror settle`, rolling mirrors that keep the positions of groups, and stored failover reports",
		"topic creations that continue through a controller failure",
		"tiered objects that stay after a merge while a replica may still list them",
	},
	Twelve: {
		"changing offsets.retention.minutes and transactional.id.expiration.ms without a restart",
		"elections that wait for an intact replica after a torn or corrupt last write",
		"permissions for the retention holds of share groups, and a topic's maximum for them",
		"fewer messages to followers that have no consumers",
	},
	Thirteen: {
		"brokers that keep the partitions of unknown topics",
		"expired producers that continue without an error after a restart, an election or a reassignment",
		"mirrors that tell their own fences from the deny ACLs of a Kafka source",
		"a topic config that permits new partitions under the backlog of an ordered queue",
		"in tables: gaps from compaction, and the acknowledgement of rows that lack large values",
		"a record of whether a permanently deleted schema had aliases",
		"namespaces, with budgets and limits for their topics",
	},
	Fourteen: {
		"concurrent requests of the old AlterConfigs API that leave one set of configs",
	},
}

// Waiting lists the features that a cluster at a level gains when its upgrade to this release is finished.
func Waiting(at Level) []string {
	var list []string
	for l := max(at, One) + 1; l <= Newest; l++ {
		list = append(list, brings[l]...)
	}
	return list
}

// Refusal returns the error message for an operation that requires a higher level.
func Refusal(needs, at Level) string {
	return fmt.Sprintf("this requires feature level %d, but the cluster is at level %d: once every broker runs this release, finish the upgrade with `%s`", needs, at, Finish)
}
