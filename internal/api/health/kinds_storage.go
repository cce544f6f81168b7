package health

const (
	freeDataVolume = "shorten the retention of large topics, delete topics or records, enlarge the disk, or add a broker"
	freeWALVolume  = "remove other files from the WAL volume, or enlarge it; deleting topics frees nothing there"
	freeInodes     = "remove other programs' files from the volume, or enlarge it; on the data volume, you can also delete topics or records, " +
		"and raise a small segment.bytes or segment.ms"
)

// Disks.
var (
	DiskFull = define(Kind{
		Name: "disk-full", Severity: Error, Meaning: "A broker's data volume is nearly full, so it rejects writes.",
		Cause: "it rejects writes, to keep space for recovery", Action: freeDataVolume,
	})
	DiskFilling = define(Kind{
		Name: "disk-filling", Severity: Warning, Meaning: "A broker's data volume is at least 90% full.",
		Cause: "the broker rejects writes before the space runs out", Action: freeDataVolume,
	})
	DiskHeld = define(Kind{
		Name: "disk-held", Severity: Warning,
		Meaning: "A broker's data volume is low, so the partitions whose queues hold back the most refuse producers.",
		Cause:   "retention holds keep unfinished records beyond their retention; workers and other partitions go on",
		Action:  releaseHolds + ", or enlarge the disk",
	})
	WALFull = define(Kind{
		Name: "wal-full", Severity: Error, Meaning: "The volume that only a broker's WAL uses is nearly full, so it rejects writes.",
		Cause: "it rejects writes, to keep space for recovery", Action: freeWALVolume,
	})
	WALFilling = define(Kind{
		Name: "wal-filling", Severity: Warning, Meaning: "The volume that only a broker's WAL uses is at least 90% full.",
		Cause: "the broker rejects writes before the space runs out", Action: freeWALVolume,
	})
	InodesFull = define(Kind{
		Name: "inodes-full", Severity: Error, Meaning: "A broker's data or WAL volume is nearly out of inodes, so it rejects writes.",
		Cause: "it rejects writes, to keep inodes for the files that it has yet to create", Action: freeInodes,
	})
	InodesFilling = define(Kind{
		Name: "inodes-filling", Severity: Warning, Meaning: "At least 80% of the inodes of a broker's data or WAL volume are used or needed.",
		Cause: "the broker rejects writes before the inodes run out", Action: freeInodes,
	})
	DiskSlow = define(Kind{
		Name: "disk-slow", Severity: Error, Meaning: "A broker's disk is much slower than those of the others.",
		Cause:  "acknowledgements wait for the leader's disk, so the broker now leads only what no other can",
		Action: "check the device and what else uses it; leadership returns when the disk is normal again",
	})
	DiskStalled = define(Kind{
		Name: "disk-stalled", Severity: Error, Meaning: "An operation on a broker's disk does not return.",
		Cause:  "the device or the file system does not respond; the broker refuses clients if others can serve them",
		Action: "check the device and the kernel log; the broker returns by itself when the disk responds",
	})
	WritingTwice = define(Kind{
		Name: "writing-twice", Severity: Warning,
		Meaning: "A broker's only volume has been at its bandwidth limit for minutes, and at least a fifth of its " +
			"writes are the WAL's copies of small batches.",
		Cause: "small batches are written to the WAL and to their segments, which limits the producers' throughput",
		Action: "give the WAL a volume of its own (docs/wal-volume.md), " +
			"or raise the producers' batch.size and linger.ms",
	})
	RecordsCorrupt = define(Kind{
		Name: "records-corrupt", Severity: Error, Meaning: "Records are corrupt or missing on every replica of a partition.",
		Cause: "reads of these records fail, and no other replica can repair them; the broker's log names the files and offsets",
		Action: "restore the files from a backup and restart the broker, or discard them, and all intact records before them, with " +
			"`millrace topic delete-records {topic}:PARTITION --before OFFSET`; for an internal topic, start the broker once with --past-damage instead",
	})
	CompactionStuck = define(Kind{
		Name: "compaction-stuck", Severity: Warning, Meaning: "Log compaction is due and cannot finish.",
		Cause:  "it lacks the disk space to rewrite one segment, or has failed",
		Action: "free the missing disk space, or remove the cause of the error; compaction resumes within five minutes",
	})
	StateFilling = define(Kind{
		Name: "state-filling", Severity: Warning,
		Meaning: "The producers, segments, aborted transactions, remote extents and queues of a broker's partitions " +
			"take over 60% of their limit.",
		Cause: "from 75% on, the namespaces and topics that hold the most state are refused more of it",
		Action: "reuse producers, or lower producer.id.expiration.ms; for other state, shorten the retention of " +
			"{topic}, raise a small segment.bytes or segment.ms, or delete unused share groups; " +
			"or add memory, WAL space or brokers (docs/state-limits.md)",
	})
	CoordinatorFilling = define(Kind{
		Name: "coordinator-filling", Severity: Warning,
		Meaning: "The groups or transactional ids that a broker coordinates take over 60% of the memory " +
			"that they can have.",
		Cause: "from 100% on, the principals that hold the most are refused new ones, which stops each of their " +
			"applications that needs one, such as a running Flink job",
		Action: "reuse transactional ids, delete unused groups, lower transactional.id.expiration.ms or " +
			"offsets.retention.minutes with `millrace config alter brokers`, or raise the memory limit " +
			"(docs/state-limits.md)",
	})
	ClockSkew = define(Kind{
		Name: "clock-skew", Severity: Warning,
		Meaning: "A broker's clock differs by over 30 seconds from those of at least half of the running voters.",
		Cause:   "retention, the validation of timestamps and the expiry of tokens depend on the clock",
		Action:  "compare the clocks of broker {broker} and the voters, and synchronize them, for example with NTP",
	})
	DeletionsWaiting = define(Kind{
		Name: "deletions-waiting", Severity: Warning,
		Meaning: "Retention or compaction is due on a broker that reaches no controller, so its disk can fill.",
		Cause:   "a broker deletes nothing by configs that a controller has not confirmed, so its disk can fill",
		Action:  "start the missing voters, or repair the broker's connection to them; deletions then resume",
	})
)

const freeNamespace = "see `millrace namespace usage {namespace}`; delete and purge topics, " +
	"shorten their retention or delete records (both free only whole segments), " +
	"lower min.cleanable.dirty.ratio of compacted topics, or raise the budget with " +
	"`millrace namespace set {namespace} --max-bytes SIZE`"

// Namespaces. A full one is only a warning, because one team must not hold up a rolling restart.
var (
	NamespaceFilling = define(Kind{
		Name: "namespace-filling", Severity: Warning, Meaning: "A namespace has used at least 80% of its budget.",
		Cause: "at 100% its producers are refused", Action: freeNamespace,
	})
	NamespaceFull = define(Kind{
		Name: "namespace-full", Severity: Warning,
		Meaning: "A namespace has used up its budget, so its producers are refused.",
		Cause:   "the budget counts all replicas of its topics, also of deleted ones that can be restored",
		Action:  freeNamespace,
	})
)

// Buckets, backups and restores.
var (
	RemoteStorage = define(Kind{
		Name: "remote-storage", Severity: Error, Meaning: "A broker cannot use the bucket of tiered storage or backups.",
		Cause: "tiered topics and backups depend on the bucket",
		Action: "repair what `millrace remote test` reports; if the cluster does not own the bucket, use another prefix, " +
			"or run `millrace remote claim` once no other cluster uses it; " +
			"if it is full, raise its quota or run `millrace remote free`",
	})
	RemoteFull = define(Kind{
		Name: "remote-full", Severity: Error,
		Meaning: "A bucket has reached its quota or capacity, so uploads and backups fail, and the disks fill.",
		Cause:   "the store has refused a write for lack of space",
		Action: "stop any copy of this cluster; then raise the quota, or shorten retention, purge topics or delete " +
			"backups, and run `millrace remote free` on the original, never on a copy",
	})
	RemoteCredentials = define(Kind{
		Name: "remote-credentials", Severity: Warning,
		Meaning: "The file with a bucket's credentials for Azure or Google has become missing or malformed.",
		Cause:   "the previous credentials stay in use only until they expire or the broker restarts",
		Action:  "repair the file; the broker reads it again by itself",
	})
	RemoteUnreadable = define(Kind{
		Name: "remote-unreadable", Severity: Warning,
		Meaning: "A partition's leader has found a tiered object missing, corrupt or archived. A new leader finds it again at the next read or check.",
		Cause:   "consumers cannot read these records",
		Action: "restore the object if you can, remove any lifecycle rule that expires or archives objects, and run `millrace remote check --read --repair`; " +
			"discard records that stay unreadable, and all before them, with `millrace topic delete-records TOPIC:PARTITION --before OFFSET`",
	})
	RemoteDeletionsFailing = define(Kind{
		Name: "remote-deletions-failing", Severity: Warning, Meaning: "Expired objects cannot be deleted, so the bucket grows. That is normal under Object Lock.",
		Cause: "the store has refused or failed a deletion",
		Action: "allow the brokers to delete objects, or wait until the objects' locks expire; " +
			"if listings are incomplete, remove old versions and delete markers with the store's tools; " +
			"the deletions continue by themselves",
	})
	ReplicationRoute = define(Kind{
		Name: "replication-route", Severity: Warning, Meaning: "Replication uses links instead of the bucket, or cannot delete its objects.",
		Cause:  "the records are safe, but their replication costs more than intended",
		Action: "repair the bucket or the access to it; brokers return to the bucket by themselves",
	})
	BackupOverdue = define(Kind{
		Name: "backup-overdue", Severity: Error, Meaning: "There is no complete backup as recent as the configs demand.",
		Cause: "a restore would lack more records than intended", Action: makeBackup,
	})
	BackupDamaged = define(Kind{
		Name: "backup-damaged", Severity: Error, Meaning: "The last backup has missing or corrupt objects.",
		Cause: "a restore would lack more records than intended", Action: makeBackup,
	})
	PruningHeld = define(Kind{
		Name: "pruning-held", Severity: Warning, Meaning: "No backup is pruned after a claim of the bucket or a recovery, so the bucket grows.",
		Cause:  "old backups may have records that the cluster has lost",
		Action: "restore what you need from the old backups, then run `millrace remote check --repair`",
	})
	RestoreUnfinished = define(Kind{
		Name: "restore-unfinished", Severity: Error, Meaning: "A restore is running, or was interrupted.",
		Cause: "its topics are hidden until it ends", Action: "if it was interrupted, run the same `millrace recover bucket` again",
	})
	CopySetAside = define(Kind{
		Name: "copy-set-aside", Severity: Warning,
		Meaning: "A broker has set aside a replica with records that the cluster may lack.",
		Cause:   "the partition has continued without that replica after a recovery, or has lost the newer ones",
		Action: "see `millrace recover copies list`, save the records with `millrace recover copies restore COPY` " +
			"(with `--to TOPIC --whole` if no replica has survived), then run `millrace recover copies discard COPY`",
	})
	UnknownPartitions = define(Kind{
		Name: "unknown-partitions", Severity: Warning,
		Meaning: "A broker's data directory has partitions of topics that the cluster does not know.",
		Cause:   "they were copied or mounted there from another cluster; the broker neither serves nor deletes them",
		Action:  "check the mounts of the data directory, and move those directories out of it",
	})
	RetentionPaused = define(Kind{
		Name: "retention-paused", Severity: Warning, Meaning: "Retention of restored or recovered topics is paused.",
		Cause:  "it could delete records that you need, and the topics grow meanwhile",
		Action: "raise their retention if you need the records, then run `millrace recover retention`",
	})
)

const makeBackup = "run `millrace backup`, which names the cause if it fails"
