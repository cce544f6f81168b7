package config

import (
	"math"
)

// TopicKey returns the topic config of that name, nil if there is none.
func TopicKey(name string) *Key { return find(topicKeys, name) }

// TopicKeys returns all topic configs, by name.
func TopicKeys() []Key { return topicKeys }

const (
	maxLong   = "9223372036854775807"
	noEffect  = " Accepted for compatibility with Kafka; has no effect."
	throttles = " as partition:broker,..., or * for all. Reassignment tools set it."

	schemaConfig = " Not a Kafka config; described only if set."
	strategies   = ": TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy, with or without Confluent's package name."
)

// Values of Key.NotMirrored.
const (
	ownTiering  = "tiered storage is set up in each cluster"
	ownTables   = "tables are set up in each cluster"
	ownBrokers  = "it names brokers of the source"
	ownDeletion = "deletion is guarded in each cluster"
)

func from(names ...string) []fallback {
	list := make([]fallback, len(names))
	for i, name := range names {
		list[i] = fallback{name, 1}
	}
	return list
}

// topicKeys is sorted by name and never changes.
var topicKeys = sortKeys(generalTopicKeys, tableTopicKeys, routeTopicKeys)

var generalTopicKeys = []Key{
	{Name: "cleanup.policy", Kind: List, Removes: IfChanged, Default: "delete", Brokers: from("log.cleanup.policy"), check: oneOf("compact", "delete"),
		Doc: "Cleanup policy for old records: delete removes segments past their retention, and compact keeps the latest record of each key. The two can be combined; an empty list keeps everything."},
	{Name: "compression.gzip.level", Kind: Int, Removes: Never, Default: "-1", Brokers: from("compression.gzip.level"), check: gzipLevel,
		Doc: "Compression level when compression.type is gzip; -1 is gzip's default."},
	{Name: "compression.lz4.level", Kind: Int, Removes: Never, Default: "9", Brokers: from("compression.lz4.level"), check: between(1, 17),
		Doc: "Compression level when compression.type is lz4."},
	{Name: "compression.type", Kind: String, Removes: Never, Default: "producer", Brokers: from("compression.type"),
		check: oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"),
		Doc:   "Compression codec of record batches in the log. With producer, batches are stored as received; with any other value the broker recompresses batches that use a different codec."},
	{Name: "compression.zstd.level", Kind: Int, Removes: Never, Default: "3", Brokers: from("compression.zstd.level"), check: between(-131072, 22),
		Doc: "Compression level when compression.type is zstd."},
	{Name: "confluent.key.schema.validation", Kind: Boolean, Removes: Never, unlisted: true, Default: "false",
		Doc: "Whether a record is rejected unless its key has a schema id that is registered under its subject." + schemaConfig},
	{Name: "confluent.key.subject.name.strategy", Kind: String, Removes: Never, unlisted: true, Default: topicNameStrategy, check: subjectStrategy,
		Doc: "How schema validation names the subject of a key" + strategies + schemaConfig},
	{Name: "confluent.value.schema.validation", Kind: Boolean, Removes: Never, unlisted: true, Default: "false",
		Doc: "Whether a record is rejected unless its value has a schema id that is registered under its subject." + schemaConfig},
	{Name: "confluent.value.subject.name.strategy", Kind: String, Removes: Never, unlisted: true, Default: topicNameStrategy, check: subjectStrategy,
		Doc: "How schema validation names the subject of a value" + strategies + schemaConfig},
	{Name: "delete.retention.ms", Kind: Long, Removes: IfLowered, Default: "86400000", Brokers: from("log.cleaner.delete.retention.ms"), check: atLeast(0),
		Doc: "Time for which a tombstone (a record that deletes its key) is retained after compaction. A consumer that reads from the beginning must reach it within this time. Tombstones are kept longer while a replica is offline."},
	{Name: AcceptsDeadLetters, Kind: Boolean, Removes: Never, Default: "false",
		Doc: "Whether share groups can use this topic as their dead letter topic."},
	{Name: "file.delete.delay.ms", Kind: Long, Removes: Never, Default: "60000", Brokers: from("log.segment.delete.delay.ms"), check: atLeast(0),
		Doc: "Delay before a deleted segment is removed from disk." + noEffect + " Files are removed when their last reader releases them."},
	{Name: "flush.messages", Kind: Long, Removes: Never, Default: maxLong, Brokers: from("log.flush.interval.messages"), check: atLeast(1),
		Doc: "Number of records between fsyncs of the log." + noEffect + " Every acknowledged record is already on disk."},
	{Name: "flush.ms", Kind: Long, Removes: Never, Default: maxLong, Brokers: from("log.flush.interval.ms", "log.flush.scheduler.interval.ms"), check: atLeast(0),
		Doc: "Time between fsyncs of the log." + noEffect + " Every acknowledged record is already on disk."},
	{Name: "follower.replication.throttled.replicas", Kind: List, Removes: Never, NotMirrored: ownBrokers, Default: "", check: throttled,
		Doc: "Replicas whose catch-up is throttled by their broker's follower.replication.throttled.rate," + throttles},
	{Name: "index.interval.bytes", Kind: Int, Removes: Never, Default: "4096", Brokers: from("log.index.interval.bytes"), check: atLeast(0),
		Doc: "Bytes of log between two offset index entries." + noEffect + " The broker uses one interval for all topics."},
	{Name: "internal.segment.bytes", Kind: Int, Removes: Never, Null: true, check: atLeast(14),
		Doc: "Segment size below the minimum of segment.bytes, for tests."},
	{Name: "leader.replication.throttled.replicas", Kind: List, Removes: Never, NotMirrored: ownBrokers, Default: "", check: throttled,
		Doc: "Replicas whose transfers to catching-up replicas are throttled by their broker's leader.replication.throttled.rate," + throttles},
	{Name: "local.retention.bytes", Kind: Long, Removes: Never, NotMirrored: ownTiering, Default: "-2", Brokers: from("log.local.retention.bytes"), check: atLeast(-2),
		Doc: "Size of a tiered partition on each broker, above which uploaded segments are deleted there; -2 means retention.bytes, and -1 no limit."},
	{Name: "local.retention.ms", Kind: Long, Removes: Never, NotMirrored: ownTiering, Default: "-2", Brokers: from("log.local.retention.ms"), check: atLeast(-2),
		Doc: "Age at which uploaded segments of a tiered topic are deleted from the brokers; -2 means retention.ms, and -1 no limit."},
	{Name: "max.compaction.lag.ms", Kind: Long, Removes: IfLowered, Default: maxLong, Brokers: from("log.cleaner.max.compaction.lag.ms"), check: atLeast(1),
		Doc: "Maximum time that a record waits for compaction, regardless of min.cleanable.dirty.ratio. Segments are also rolled at this age."},
	{Name: "max.decompressed.message.bytes", Kind: Int, Removes: Never, Default: "2147483639", Brokers: from("max.decompressed.message.bytes"), check: between(1, 2147483639),
		Doc: "Maximum decompressed size in bytes of a record in a compressed batch."},
	{Name: "max.message.bytes", Kind: Int, Removes: Never, Default: "1048588", Brokers: from("message.max.bytes"), check: atLeast(0),
		Doc: "Maximum size in bytes of a record batch, as stored."},
	{Name: "message.timestamp.after.max.ms", Kind: Long, Removes: Never, Default: "3600000", Brokers: from("log.message.timestamp.after.max.ms"), check: atLeast(0),
		Doc: "Maximum time by which a record's timestamp can be ahead of the broker's clock. Ignored with LogAppendTime."},
	{Name: "message.timestamp.before.max.ms", Kind: Long, Removes: Never, Default: maxLong, Brokers: from("log.message.timestamp.before.max.ms"), check: atLeast(0),
		Doc: "Maximum time by which a record's timestamp can be behind the broker's clock. Ignored with LogAppendTime."},
	{Name: "message.timestamp.type", Kind: String, Removes: Never, Default: "CreateTime", Brokers: from("log.message.timestamp.type"),
		check: oneOf("CreateTime", "LogAppendTime"),
		Doc:   "Whether a record keeps the producer's timestamp (CreateTime) or gets the broker's time of append (LogAppendTime)."},
	{Name: deletionProtection, Kind: Boolean, Removes: Never, unlisted: true, NotMirrored: ownDeletion, Default: "false",
		Doc: "Whether requests to delete the topic are rejected, with POLICY_VIOLATION. Millrace's own topics, such as _schemas, are protected unless it is set to false. Not a Kafka config; described only if set."},
	{Name: RetentionPaused, Kind: Boolean, Removes: IfDisabled, unlisted: true, NotMirrored: ownDeletion, Default: "false",
		Doc: "Whether retention.ms and retention.bytes delete nothing. A restore sets it where they would delete restored records. Not a Kafka config; described only if set."},
	{Name: shareDeliverAt, Kind: String, Removes: Never, unlisted: true, Default: "once", check: oneOf("once", "timestamp"), anyCase: true,
		Doc: "When share groups get a record: at once (once), or not before the record's timestamp (timestamp). Other consumers are not affected." + schemaConfig},
	{Name: ShareMaxHold, Kind: Long, Removes: IfChanged, unlisted: true, Default: "-1",
		check: atLeast(-1),
		Doc: "Partition size up to which any share group's " + ShareRetentionHold + " applies; 0 ends all holds. " +
			"With -1 a hold has no limit, but needs ALTER_CONFIGS on the topic." + schemaConfig},
	{Name: ShareReordering, Kind: Boolean, Removes: Never, unlisted: true, Default: "false",
		NotMirrored: "each cluster permits its own new partitions",
		Doc: "Whether partitions can be added while an ordered share group has unfinished records, " +
			"which new records of their keys can then overtake." + schemaConfig},
	{Name: undeleteWindow, Kind: Long, Removes: IfLowered, unlisted: true, NotMirrored: ownDeletion, Default: "0", Brokers: from(brokerUndeleteWindow), check: atLeast(0),
		Doc: "Time for which the topic can be restored after its deletion, and keeps its disk space; 0 deletes it at once. Not a Kafka config; described only if set."},
	{Name: valueSchemaCheck, Kind: String, Removes: Never, unlisted: true, Default: "none", check: oneOf("none", "id", "full"), anyCase: true,
		Doc: "Schema validation of values on produce: none, id (the schema id is registered under the subject) or full (the value also decodes completely)." + schemaConfig},
	{Name: "min.cleanable.dirty.ratio", Kind: Double, Removes: Never, Default: "0.5", Brokers: from("log.cleaner.min.cleanable.ratio"), check: ratio,
		Doc: "Minimum ratio of uncompacted (dirty) bytes at which a log is compacted again. The active segment does not count: only closed segments are compacted."},
	{Name: "min.compaction.lag.ms", Kind: Long, Removes: IfLowered, Default: "0", Brokers: from("log.cleaner.min.compaction.lag.ms"), check: atLeast(0),
		Doc: "Minimum time before a record can be compacted."},
	{Name: "min.insync.replicas", Kind: Int, Removes: Never, Default: "1", Brokers: from("min.insync.replicas"), check: atLeast(1),
		Doc: "Minimum number of replicas that must have a record before a write with acks=all is acknowledged. A majority is always required."},
	{Name: "preallocate", Kind: Boolean, Removes: Never, Default: "false", Brokers: from("log.preallocate"),
		Doc: "Whether segment files are preallocated on creation." + noEffect},
	{Name: "redpanda.key.schema.id.validation", Kind: Boolean, Removes: Never, unlisted: true, Default: "false",
		Doc: "Whether a record is rejected unless its key has a schema id that is registered under its subject." + schemaConfig},
	{Name: "redpanda.key.subject.name.strategy", Kind: String, Removes: Never, unlisted: true, Default: topicNameStrategy, check: subjectStrategy,
		Doc: "How schema validation names the subject of a key" + strategies + schemaConfig},
	{Name: "redpanda.value.schema.id.validation", Kind: Boolean, Removes: Never, unlisted: true, Default: "false",
		Doc: "Whether a record is rejected unless its value has a schema id that is registered under its subject." + schemaConfig},
	{Name: "redpanda.value.subject.name.strategy", Kind: String, Removes: Never, unlisted: true, Default: topicNameStrategy, check: subjectStrategy,
		Doc: "How schema validation names the subject of a value" + strategies + schemaConfig},
	{Name: "remote.copy.lag.bytes", Kind: Long, Removes: Never, NotMirrored: ownTiering, Default: "-1", Brokers: from("log.remote.copy.lag.bytes"), check: atLeast(-1),
		Doc: "Bytes of newer data that a segment waits for before it is uploaded, unless remote.copy.lag.ms passes first; -1 means local.retention.bytes."},
	{Name: "remote.copy.lag.ms", Kind: Long, Removes: Never, NotMirrored: ownTiering, Default: "0", Brokers: from("log.remote.copy.lag.ms"), check: atLeast(-1),
		Doc: "Time that a segment waits after its last record before it is uploaded, unless remote.copy.lag.bytes is reached first; -1 means local.retention.ms."},
	{Name: "remote.log.copy.disable", Kind: Boolean, Removes: Never, NotMirrored: ownTiering, Default: "false",
		Doc: "Whether uploads to tiered storage are stopped. What was uploaded stays readable until its retention ends."},
	{Name: "remote.log.delete.on.disable", Kind: Boolean, Removes: Never, NotMirrored: ownTiering, Default: "false",
		Doc: "Must be true to set remote.storage.enable back to false, which deletes the records that are only in the object store."},
	{Name: "remote.storage.enable", Kind: Boolean, Removes: IfDisabled, NotMirrored: ownTiering, Default: "false",
		Doc: "Whether the topic uses tiered storage. The brokers need remote.storage.url, and the topic must not be compacted."},
	{Name: "retention.bytes", Kind: Long, Removes: IfLowered, Default: "-1", Brokers: from("log.retention.bytes"),
		Doc: "Maximum size of a partition before its oldest segments are deleted; -1 means no limit. Applies only with cleanup.policy=delete."},
	{Name: "retention.ms", Kind: Long, Removes: IfLowered, Default: "604800000", check: atLeast(-1),
		Brokers: []fallback{{"log.retention.ms", 1}, {"log.retention.minutes", 60_000}, {"log.retention.hours", 3_600_000}},
		Doc:     "Retention time in milliseconds, after which a record's segment is deleted; -1 means no limit. Applies only with cleanup.policy=delete."},
	{Name: "segment.bytes", Kind: Int, Removes: Never, Default: "1073741824", Brokers: from("log.segment.bytes"), check: between(1048576, math.MaxInt32),
		Doc: "Size at which a segment is rolled. Retention deletes whole segments."},
	{Name: "segment.index.bytes", Kind: Int, Removes: Never, Default: "10485760", Brokers: from("log.index.size.max.bytes"), check: atLeast(4),
		Doc: "Offset index size, counted as in Kafka, at which a segment is rolled."},
	{Name: "segment.jitter.ms", Kind: Long, Removes: Never, Default: "0", check: atLeast(0),
		Brokers: []fallback{{"log.roll.jitter.ms", 1}, {"log.roll.jitter.hours", 3_600_000}},
		Doc:     "Maximum jitter subtracted from segment.ms, so that partitions do not all roll at once."},
	{Name: "segment.ms", Kind: Long, Removes: Never, Default: "604800000", check: atLeast(1),
		Brokers: []fallback{{"log.roll.ms", 1}, {"log.roll.hours", 3_600_000}},
		Doc:     "Age at which a segment is rolled even if it is not full."},
	{Name: "unclean.leader.election.enable", Kind: Boolean, Removes: Never, Default: "false", Brokers: from("unclean.leader.election.enable"),
		Doc: "Whether a partition that has lost a majority of its replicas may resume, at the risk of losing acknowledged records, in an unclean election that does not name it: one for another partition of its shard, or `millrace topic elect-leaders --unclean` without a topic. No unclean election is automatic."},
}
