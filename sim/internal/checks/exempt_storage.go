package checks

// Exemptions of tiered storage.
var (
	ExemptTieredRetention = forgive("tiered-retention", D2,
		"A batch of a tiered topic with retention may be neither on the disks nor in the bucket.",
		limit("tiered-storage.md#topic-configs", "`retention.ms`, `retention.bytes` | what stays in total"))
	ExemptCorruptDownloads = forgive("corrupt-downloads", B2,
		"A broker may report an intact object as corrupt after four corrupt downloads of it.",
		limit("tiered-storage.md#when-something-is-wrong",
			"An object counts as corrupt after four corrupt downloads in a row"))
	ExemptOrphanListedLate = forgive("orphan-listed-late", B3,
		"An object may stay if listings showed it only after the decision to delete it.",
		limit("tiered-storage.md#what-is-deleted",
			"An object that the store lists only after its deletion was recorded can become one too."))
	ExemptOrphanAfterLoss = forgive("orphan-after-loss", B3,
		"An object may stay after an operator has accepted a loss of records.",
		limit("tiered-storage.md#what-is-deleted",
			"Orphans are normal after a restore, a `remote claim`, a recovery with a loss, and an upgrade."))
	ExemptOrphanAfterRestore = forgive("orphan-after-restore", B3,
		"A restored cluster may keep the objects of the lost one.",
		limit("tiered-storage.md#what-is-deleted",
			"Orphans are normal after a restore, a `remote claim`, a recovery with a loss, and an upgrade."))
	ExemptObjectsBeforePurge = forgive("objects-before-purge", B3,
		"The objects of a deleted topic may stay until it is purged.",
		limit("tiered-storage.md#what-is-deleted", "its topic was [purged](deleting-topics.md)"))
	ExemptReplacedWhileBrokerDown = forgive("replaced-while-broker-down", B3,
		"An object whose records were uploaded again may stay while a broker is down.",
		limit("tiered-storage.md#what-is-deleted", "every broker is up or declared lost"))
	ExemptLateDeletionByClock = forgive("late-deletion-by-clock", B3,
		"After a jump of a wall clock, an object whose deletion is recorded may stay.",
		limit("tiered-storage.md#what-is-deleted", "The grace period is measured by the brokers' wall clocks"))
	ExemptEarlyDeletionByClock = forgive("early-deletion-by-clock", B7,
		"After a jump of a wall clock, an object may be deleted within its grace period.",
		limit("tiered-storage.md#what-is-deleted", "The grace period is measured by the brokers' wall clocks"))
	ExemptLateUploadByClock = forgive("late-upload-by-clock", D17,
		"After a jump of a wall clock, a partition's last records need not be uploaded.",
		limit("tiered-storage.md#topic-configs", "These ages are measured by the brokers' wall clocks"))
)

// Exemptions of backups and restores.
var (
	ExemptRestoreAfterFailedBackup = forgive("restore-after-failed-backup", B6,
		"If the last backup has failed, another one precedes the restore.",
		precondition)
	ExemptUnprovenUploads = forgive("unproven-uploads", B6,
		"Once a history is full, a restore may need --accept-unproven-uploads.",
		limit("restore.md#when-the-bucket-has-two-histories",
			"uploads have no recorded history, and no records in common with the backup"))
	ExemptPartitionAfterBackup = forgive("partition-after-backup", B6,
		"A partition that was added after the backup, and has uploaded nothing, is not compared.",
		limit("backup.md#back-up", "A backup has every record that was acknowledged before the command began"))
	ExemptCompactedAfterAbort = forgive("compacted-after-abort", B6,
		"Restored from a backup made under load, a compacted topic may lack records that were committed later.",
		limit("restore.md#records-after-the-last-backup",
			"Transactions that were committed after the backup are restored as aborted"))
	ExemptRestoredRetention = forgive("restored-retention", B6,
		"A restored topic with retention may start later than its original.",
		limit("backup.md#limits", "Records that expire or are deleted while a backup runs may be missing from it."))
	ExemptDeletedAfterBackup = forgive("deleted-after-backup", B8,
		"With its newer uploads, a partition that was empty in the backup may start later.",
		limit("restore.md#records-after-the-last-backup",
			"Records that were written after it, and have left the bucket, are reported"))
	ExemptBackupDueForPruning = forgive("backup-due-for-pruning", B8,
		"A backup beyond backup.keep.count is not restored while its cluster runs.",
		limit("backup.md#which-backups-are-kept",
			"A backup is kept if it is among the last `backup.keep.count` complete ones"))
	ExemptPartialBackup = forgive("partial-backup", B8,
		"A backup may be partial while an object is missing or corrupt.",
		limit("backup.md#back-up", "or unreadable records | The rest is saved, and the command fails."))
	ExemptDamagedBackup = forgive("damaged-backup", B8,
		"The restore of a damaged backup with --accept-loss may lack records and parts of transactions.",
		limit("restore.md#when-records-are-missing", "The lost offsets stay empty."))
	ExemptCopyOnFullBucket = forgive("copy-on-full-bucket", B2,
		"A copy of the cluster may carry out the recorded deletions of a full bucket.",
		limit("tiered-storage.md#a-full-bucket", "A copy of the cluster may carry out those deletions too."))
	ExemptFreedByOperator = forgive("freed-by-operator", B7,
		"During `remote free`, the owner deletes objects without a recorded decision or a grace period.",
		limit("tiered-storage.md#a-full-bucket", "It needs no write, and skips the grace period."))
	ExemptCopyOfCluster = forgive("copy-of-cluster", B8,
		"A copy of the data directories starts beside its original only if that is a single broker.",
		notModelled)
	ExemptBackupOfOtherRun = forgive("backup-of-other-run", B9,
		"A restore without flags may be refused if the last backup is that of a discarded run.",
		limit("restore.md#when-the-bucket-has-two-histories", "the last owner has no record of the last backup"))
	ExemptShortLivedTombstones = forgive("short-lived-tombstones", X1,
		"Other workloads' compacted topics, whose tombstones expire within an outage, are not mirrored.",
		limit("mirroring.md#watch-it", "the source has removed tombstones or markers before they were copied"))
	ExemptResumeAfterOutage = forgive("resume-after-outage", X1,
		"After an outage beyond delete.retention.ms, a mirror may need a resume.",
		limit("mirroring.md#watch-it", "the source has removed tombstones or markers before they were copied"))
	ExemptIrregularProducer = forgive("irregular-producer", X5,
		"Before a planned failover without a fence, the producer writes at regular intervals.",
		limit("mirroring-reference.md#planned-failover", "That is no proof, and the command says so"))
	ExemptExpiredLastRecord = forgive("expired-last-record", X7,
		"Before a failback to a longer retention, the source gets a last record that does not expire.",
		limit("mirroring-reference.md#limits", "If the source has deleted its last records before they were copied"))
)

// Exemptions of Iceberg tables.
var (
	ExemptRowWithoutRecord = forgive("row-without-record", I1,
		"A row is not compared if retention or compaction can have removed its record.",
		notModelled)
	ExemptTablesAfterComparison = forgive("tables-after-comparison", I3,
		"Tables are not observed during other workloads' endings.",
		notModelled)
	ExemptTableWithoutOffsets = forgive("table-without-offsets", I4,
		"A table may need a rebuild after a user has removed the snapshots that have its offsets.",
		limit("table-operations.md#paused-tables", "the metadata no longer proves which records the table has"))
	ExemptExternalPartitionColumns = forgive("external-partition-columns", I5,
		"Tables in an external catalog are not partitioned by columns.",
		notModelled)
	ExemptGapOnLowDisk = forgive("gap-on-low-disk", I7,
		"A table may have gaps after a disk was short of space.",
		limit("table-lifecycle.md#what-waits-for-a-table",
			"they exceed `table.retention.hold.bytes` in a partition, or a disk is low"))
	ExemptPurgeByClock = forgive("purge-by-clock", I7,
		"After a jump of a wall clock, a topic's purge need not wait for its table.",
		limit("table-lifecycle.md#what-waits-for-a-table",
			"`table.deletion.wait.ms` has passed by the brokers' wall clocks"))
	ExemptEarlierUpsertSnapshot = forgive("earlier-upsert-snapshot", I8,
		"Of a compacted topic, only the snapshots that have the whole log are compared with it.",
		notModelled)
	ExemptMarkedPlaceholder = forgive("marked-placeholder", I9,
		"A row may be marked instead of having a placeholder's value if the log can have lost records.",
		limit("debezium.md#large-values",
			"compaction or retention has removed records since that row before the table read them"))
)

// Exemptions of replication routes and WAL volumes.
var (
	ExemptLateCommits = forgive("late-commits", Z2,
		"The route mixed may stay on links while commits are late.",
		limit("replication-routes.md#what-stays-on-links", "On disks that stall every second, `mixed` saves little."))
	ExemptFewRequestsInFlight = forgive("few-requests-in-flight", Z5,
		"If brokers allow so few requests in flight that every producer is limited, they keep them in the bucket.",
		precondition)
	ExemptRecentDataSnapshot = forgive("recent-data-snapshot", V1,
		"A snapshot of the data volume may be accepted if no segment has changed since.",
		limit("wal-volume.md#refused-starts",
			"A snapshot of the data volume is accepted if no checkpoint has followed it"))
	ExemptCorruptWALCopy = forgive("corrupt-wal-copy", V1,
		"If the plan corrupts the WAL, a start with the wrong volume may fail on the corruption or a bad sector.",
		precondition)
)
