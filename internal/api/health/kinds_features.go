package health

// Mirrors.
var (
	MirrorPaused = define(Kind{
		Name: "mirror-paused", Severity: Warning, Meaning: "A mirror cannot copy a topic, or the source's configs, ACLs or group offsets.",
		Cause: "the mirror cannot follow its source",
		Action: "remove the cause, and the mirror continues by itself; if the source was restored, run `millrace mirror resume {mirror}`; " +
			"if it is lost, run `millrace mirror failover {mirror}`",
	})
	MirrorLateWrites = define(Kind{
		Name: "mirror-late-writes", Severity: Error, Meaning: "The source of a topic that has failed over has records that this cluster lacks.",
		Cause: "a producer has stayed at the source, or the failover was unplanned",
		Action: "stop the source's producers, run `millrace mirror fetch-late {mirror}`, and append the records with `millrace mirror restore {mirror}`; " +
			"if the source was restored, fail back there first",
	})
	MirrorLostRecords = define(Kind{
		Name: "mirror-lost-records", Severity: Warning, Meaning: "A mirror has set records aside in a `_lost.*` topic, which has not been deleted.",
		Cause:  "the cluster does not know whether they have been restored",
		Action: "unless you have done so or do not need them, append them with `millrace mirror restore {mirror}`; then run `millrace topic delete {topic}`",
	})
	MirrorGroupSplit = define(Kind{
		Name: "mirror-group-split", Severity: Warning,
		Meaning: "A group has members here and at a mirror's source, so its records are processed twice.",
		Cause:   "its members have different bootstrap addresses",
		Action: "stop the members of group {group} on one side; if both are intended, leave it out with " +
			"`millrace mirror alter {mirror} --exclude-groups PATTERN`",
	})
	MirrorForwarding = define(Kind{
		Name: "mirror-forwarding", Severity: Error, Meaning: "A rolling mirror cannot forward writes to its source.",
		Cause:  "the source refuses them",
		Action: "remove the cause that `millrace mirror status {mirror}` shows, or move the producers back to the source",
	})
	MirrorForwardingSlow = define(Kind{
		Name: "mirror-forwarding-slow", Severity: Warning,
		Meaning: "Writes that a rolling mirror forwards have waited for more than three seconds.",
		Cause:   "the source is slow or unreachable, or its quota throttles the mirror",
		Action: "remove the cause that `millrace mirror status {mirror}` shows, or raise the mirror's quota at the " +
			"source; producers that time out can write records twice",
	})
	MirrorGroupStalled = define(Kind{
		Name: "mirror-group-stalled", Severity: Error,
		Meaning: "A group has waited for a rolling mirror for 30 seconds, and was not seen to run at the source.",
		Cause:   "the mirror cannot tell where the group continues",
		Action: "remove the cause that `millrace mirror status {mirror}` shows, or move the group's members back to " +
			"the source",
	})
	MirrorOffsetsContested = define(Kind{
		Name: "mirror-offsets-contested", Severity: Warning,
		Meaning: "A group that has moved through a rolling mirror has committed at the source again.",
		Cause:   "an instance has run there without a copy-back, and has repeated or skipped records",
		Action: "if the group belongs here, stop that instance and run " +
			"`millrace mirror settle {mirror} --use here {group}`; " +
			"if it has gone back, run `millrace mirror settle {mirror} --use source {group}`",
	})
	MirrorOffsetsVanished = define(Kind{
		Name: "mirror-offsets-vanished", Severity: Warning,
		Meaning: "The source of a rolling mirror no longer has the offsets of a group that has moved.",
		Cause:   "they have expired or were deleted, so an instance that goes back starts by its auto.offset.reset",
		Action: "if the group stays here, run `millrace mirror settle {mirror} --use here {group}`; " +
			"before it goes back, stop it and run `millrace mirror copy-back {mirror} --groups PATTERN`",
	})
	MirrorLateReaders = define(Kind{
		Name: "mirror-late-readers", Severity: Warning,
		Meaning: "A group has read a topic at the source of a rolling mirror after its cutover.",
		Cause:   "a consumer still has the source's address, where no new record arrives",
		Action: "deploy it with this cluster's address, where it repeats what it has read since the cutover; " +
			"if it is not needed, stop it and delete its group at the source",
	})
	MirrorUnwatched = define(Kind{
		Name: "mirror-unwatched", Severity: Warning, Meaning: "It is unknown whether the source has taken writes since a failover.",
		Cause:  "the source cannot be read",
		Action: "make the source reachable; if it is gone for good, run `millrace mirror delete {mirror}`",
	})
)

// Iceberg tables.
var (
	TablePaused = define(Kind{
		Name: "table-paused", Severity: Warning, Meaning: "A table takes no records until an operator acts.",
		Cause:  "it has no storage, or writing it could lose or repeat rows",
		Action: "apply the remedy that the cause names, before retention deletes the records that wait; `millrace table explain {topic}` shows it too",
	})
	TableFailing = define(Kind{
		Name: "table-failing", Severity: Warning, Meaning: "The last attempt to write or maintain a table has failed.",
		Cause:  "the bucket, the catalog, the registry or a leader has failed",
		Action: "remove the cause, and the table continues by itself; `millrace table explain {topic}` shows it too",
	})
	TableNearRetention = define(Kind{
		Name: "table-near-retention", Severity: Warning,
		Meaning: "Retention or compaction is about to remove records that a table lacks.",
		Cause:   "the table gets a gap if they are deleted",
		Action: "raise the topic's table.retention.hold.bytes or retention, or free disk space, " +
			"until the table has caught up",
	})
	TableGap = define(Kind{
		Name: "table-gap", Severity: Warning, Meaning: "Records were deleted before they reached a table, and no operator has acknowledged that.",
		Cause:  "retention, compaction or DeleteRecords has passed the table, or ran before it was enabled",
		Action: "`millrace table explain {topic}` lists the offsets, and `millrace table accept-gaps {topic}` acknowledges them",
	})
	TableIncompleteRows = define(Kind{
		Name: "table-incomplete-rows", Severity: Warning, Meaning: "Rows of an upsert table have null in place of large values that Debezium did not send.",
		Cause:  "PostgreSQL leaves unchanged large values out of an update, and the table had no earlier row that it could trust",
		Action: "set REPLICA IDENTITY FULL on the source table, and have the connector take a snapshot of it; kafka_error marks the rows",
	})
	TableMissingColumns = define(Kind{
		Name: "table-missing-columns", Severity: Warning,
		Meaning: "A column of an upsert table is null in rows whose change events lacked it.",
		Cause:   "the column is generated, or was dropped, renamed or excluded",
		Action: "put a generated column in the connector's column.exclude.list (docs/debezium.md#missing-columns); " +
			"once no query relies on the column, run `millrace table accept-warnings {topic}`",
	})
	TableUnrepeatedRows = define(Kind{
		Name: "table-unrepeated-rows", Severity: Warning,
		Meaning: "An upsert table has rows that a completed snapshot of its source did not repeat.",
		Cause:   "they were deleted while the connector missed changes, or the snapshot was filtered",
		Action: "if the source no longer has the rows, remove them (docs/debezium.md#unrepeated-rows); " +
			"to keep them, run `millrace table accept-warnings {topic}`",
	})
)

// ApplyFailed is a failure of `millrace start --apply`.
var ApplyFailed = define(Kind{
	Name: "apply-failed", Severity: Warning, Meaning: "A broker has not applied the files of `--apply` completely.",
	Cause:  "the cluster has refused a change, or was unavailable",
	Action: "remove the cause, and run `millrace apply FILE` with the files of broker {broker}, or restart it",
})

// UndeclaredCredential is the kind of an Undeclared.
var UndeclaredCredential = define(Kind{
	Name: "undeclared-credential", Severity: Warning,
	Meaning: "A user or a password from the variables or from `--apply` is in force, but no running broker declares it any more.",
	Cause:   "a broker has started with earlier credentials, and is not known to have had the latest ones before",
	Action:  "run the command that the message names; or, if the credentials of broker {broker} are outdated, update them and restart it",
})

// RegistryFilling is the problem of the Schema Registry.
var RegistryFilling = define(Kind{
	Name: "registry-filling", Severity: Warning,
	Meaning: "The Schema Registry takes over 60% of its share of a broker's memory.",
	Cause:   "from 70% on, it refuses new schemas of the namespaces and subjects that hold the most",
	Action: "delete unused versions permanently, or raise the memory limit of broker {broker} " +
		"(docs/schema-registry.md)",
})

// Transactions and groups.
var (
	OffsetBeyondEnd = define(Kind{
		Name: "offset-beyond-end", Severity: Warning,
		Meaning: "A group's committed offset was beyond the end of its partition. The warning lasts until " +
			"the offset changes or, once the log has passed it, the coordinator restarts or moves.",
		Cause: "the partition has lost records or the offset was set too high, so the group skips new records",
		Action: "stop the group, and reset each of these offsets to the end that the message names; " +
			"see `millrace group reset-offsets --help`",
	})
	LongTransaction = define(Kind{
		Name: "long-transaction", Severity: Warning, Meaning: "A transaction has been open for a minute or more.",
		Cause:  "read_committed consumers cannot read past it",
		Action: "check its producer, or run `millrace transaction abort {transaction}`",
	})
	TransactionsTorn = define(Kind{
		Name: "transactions-torn", Severity: Warning,
		Meaning: "A partition and a transaction coordinator are from different moments, so transactions may be committed in only some of their partitions.",
		Cause:   "the volumes were restored from snapshots of different moments, or a recovery has lost acknowledged records",
		Action: "abort what `millrace transaction explain {topic}` shows as hanging, and repair the last transactions from the application's own data; " +
			"then run `millrace transaction check --accept`",
	})
	WaitingLetters = define(Kind{
		Name: "waiting-letters", Severity: Warning, Meaning: "Dead letters of a share group cannot be written.",
		Cause:  "the dead letter topic is missing, not allowed or unavailable",
		Action: "create or correct the dead letter topic, and the letters follow by themselves" + seeQueue,
	})
	QueueBlocked = define(Kind{
		Name: "queue-blocked", Severity: Warning, Meaning: "A limit or the bucket blocks records of a share group.",
		Cause:  "a limit is reached, or the bucket does not respond",
		Action: "raise the limit or repair the storage that the cause names, and deliveries continue by themselves" + seeQueue,
	})
	QueueKeyLimit = define(Kind{
		Name: "queue-key-limit", Severity: Warning,
		Meaning: "So many records of an ordered share group wait that later ones wait too, whatever their keys.",
		Cause:   "a key is stuck, or gets records faster than one worker finishes them",
		Action: "run `millrace queue explain {group} {topic} PARTITION` to see the keys with the most waiting records, and let those finish, " +
			"or raise the limit that the cause names: the group's millrace.share.partition.max.waiting, " +
			"or the broker's millrace.share.key.index.bytes",
	})
	QueueKeysMoved = define(Kind{
		Name: "queue-keys-moved", Severity: Warning,
		Meaning: "Partitions were added to a topic in which an ordered share group had a backlog. The warning lasts " +
			"until that backlog is finished, or the brokers that led it restart or lose their replicas.",
		Cause: "a key's new records can go to another partition, and overtake its unfinished ones",
		Action: "pause the producers until `millrace queue describe {group}` shows no lag, and check the keys that " +
			"ran meanwhile; if their order does not matter, set the group's millrace.share.order=none",
	})
	QueueLocksExpiring = define(Kind{
		Name: "queue-locks-expiring", Severity: Warning,
		Meaning: "Locks of a share group keep expiring, so jobs run again, and may run out of order.",
		Cause:   "workers hang, or need longer than a lock for the jobs that they fetch",
		Action: "raise the group's share.record.lock.duration.ms, or have the workers renew their locks " +
			"or fetch fewer records; the warning ends ten lock durations after the last expiry" + seeQueue,
	})
	QueueRecordsGivenUp = define(Kind{
		Name: "queue-records-given-up", Severity: Warning,
		Meaning: "A share group without a dead letter topic has given up records within the last hour.",
		Cause:   "workers have rejected them, or they have reached the delivery limit; they are not delivered again",
		Action: "find the failed jobs in the workers' logs; to keep further ones, create a topic dlq.NAME with " +
			"errors.deadletterqueue.group.enable=true, and set the group's errors.deadletterqueue.topic.name to it",
	})
	QueueRecordsSkipped = define(Kind{
		Name: "queue-records-skipped", Severity: Warning,
		Meaning: "Within the last hour, the first HTTP worker of a share group has started after existing records.",
		Cause:   "the group had no queue in the topic, and share.auto.offset.reset is latest by default",
		Action: "to run them, stop the workers and use " +
			"`millrace group reset-offsets {group} --topic {topic} --to-earliest --execute`, which also " +
			"repeats finished jobs; to leave them, set the group's share.auto.offset.reset=latest",
	})
	QueueHoldIgnored = define(Kind{
		Name: "queue-hold-ignored", Severity: Warning,
		Meaning: "A share group's retention hold lacks permission in a topic, or the topic has ended it.",
		Cause:   "the hold needs ALTER_CONFIGS on the topic, or a maximum there; retention can remove jobs",
		Action: "if the topic is not to be held, delete the group's millrace.share.retention.hold.bytes; otherwise " +
			"its owner runs `millrace config alter topic {topic} --set millrace.share.retention.hold.max.bytes=SIZE`",
	})
	QueueCopiesDenied = define(Kind{
		Name: "queue-copies-denied", Severity: Warning,
		Meaning: "A share group's dead letters only locate a topic's records, since nobody has permitted copies.",
		Cause:   "the principal that turned on the copies may not read the topic",
		Action: "run `millrace queue create {group} {topic}` with READ on the topic and WRITE on the dead letter " +
			"topic, or set the group's errors.deadletterqueue.copy.record.enable=false",
	})
	QueueCopiesOmitted = define(Kind{
		Name: "queue-copies-omitted", Severity: Warning,
		Meaning: "A share group's dead letters only locate a topic's records, since their namespace is full.",
		Cause:   "the records are from outside the namespace of the dead letter topic, so no budget limits them",
		Action: "see `millrace namespace usage {namespace}`, and free space or raise the budget; " +
			"replay the letters without a copy before retention removes their records",
	})
	QueueNearRetention = define(Kind{
		Name: "queue-near-retention", Severity: Warning,
		Meaning: "An unfinished record of a share group has used 80% of its retention, and of its hold if it has one. " +
			"In a compacted topic, 80% of the hold suffices.",
		Cause: "the group is behind", Action: keepQueue + seeQueue,
	})
	QueueRecordsRemoved = define(Kind{
		Name: "queue-records-removed", Severity: Warning, Meaning: "Unfinished records of a share group were removed within the last hour.",
		Cause: "retention or DeleteRecords has removed them", Action: keepQueue + "; the warning ends an hour after the last removal" + seeQueue,
	})
)

const (
	keepQueue = "add consumers, raise the topic's retention, or raise the group's millrace.share.retention.hold.bytes"
	seeQueue  = "; see `millrace queue describe {group}`"
)
