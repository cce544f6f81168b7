package checks

// Producers and consumers.
var (
	ExemptAcksOne = forgive("acks-one", D1Lost,
		"In a cluster, a batch that was acknowledged with acks=1 may be lost.",
		limit("reliability.md#durability-and-fsync", "the leader fails or changes before replicating it"))
	ExemptPlainRetry = forgive("retry-without-idempotence", D1Duplicate,
		"The retries of a producer without idempotence may duplicate and reorder its records.",
		limit("exactly-once.md", "no duplicates or reordering from a producer's retries | an idempotent producer"))
	ExemptEpochBump = forgive("epoch-bump", D1Duplicate,
		"librdkafka may store a batch twice, or late, after a delivery error or a `late-sequence-gap`.",
		limit("exactly-once.md#idempotent-producers", "After a delivery error, librdkafka can store other records twice"))
	ExemptLateGap = forgive("late-sequence-gap", D10Retry,
		"A batch may be out of order if the rejected one before it was sent over ten seconds earlier.",
		limit("exactly-once.md#idempotent-producers", "for ten seconds after the last such error"))
	ExemptChangedSizeLimit = forgive("changed-size-limit", D10,
		"A retried batch may be out of order if a size limit that changes in the run can have rejected it before.",
		limit("operations.md#producer-state", "a producer that a partition does not know may start at any sequence"))
	ExemptStaleOffsets = forgive("stale-offsets", D5,
		"Until the faults end, a fetch or an earliest offset from one broker may lag behind that of another.",
		limit("operations.md#network-partitions-and-latency", "The isolated broker still serves its committed records"))
	ExemptRetention = forgive("retention", D5Range,
		"A fetch may be out of range where retention can have deleted the offset.",
		limit("retention.md#retention-by-time-and-size", "Retention does not wait for consumers"))
	ExemptCorruptFetch = forgive("corrupt-fetch", D4,
		"From a corruption of segments until the repair, a fetch may have a corrupt batch or leader epoch.",
		limit("reliability.md#limits-of-the-guarantee", "can reach a consumer before the next scrub"))
	ExemptAllFenced = forgive("all-brokers-fenced", D18,
		"Until the faults end, a creation may get INVALID_REPLICATION_FACTOR. Its retry must succeed.",
		limit("troubleshooting.md", "or all brokers are fenced or shutting down"))
	ExemptLongHistory = forgive("long-history", L1,
		"The search for a linearization covers 400 operations of a partition. The other checks cover all.",
		notModelled)
	ExemptHistoryAfterLoss = forgive("history-after-loss", L1,
		"After the loss of a majority there is no final read, so only single responses are checked.",
		notModelled)
)

// Disks.
var (
	ExemptFaultyDisk = forgive("faulty-disk", D2,
		"A replica counts as a copy if its disk has corrupted data, or was lost after the batch was sent.",
		limit("reliability.md#durability-and-fsync", "This assumes that disks keep what they report as written"))
	ExemptFaultyWAL = forgive("faulty-wal", M1,
		"The WAL on a corrupt or lost disk is not searched for a second active shard.",
		limit("reliability.md#durability-and-fsync", "This assumes that disks keep what they report as written"))
	ExemptDiskError = forgive("disk-error", Exit,
		"A broker may exit after an I/O error. It must start again.",
		limit("disk-failures.md#disk-errors", "The broker logs the error and exits with code 1"))
	ExemptCorruptWAL = forgive("corrupt-wal", Exit,
		"A broker whose WAL was corrupted may refuse to start, and then counts as lost.",
		limit("disk-failures.md#corrupt-write-ahead-log", "corruption in the middle of its WAL does not start"))
	ExemptCorruptTail = forgive("corrupt-wal-tail", D17,
		"A broker counts as lost if corruption has taken its last large batches or metadata, and it reports that.",
		limit("reliability.md#limits-of-the-guarantee", "looks like a write interrupted by a crash, and is dropped"))
	ExemptUndetectableCopy = forgive("undetectable-copy", D19,
		"An old copy of a disk is started only while all other brokers know of a later start.",
		limit("identity.md#starting-on-an-older-copy", "The count does not detect a copy that was made since"))
	AvoidSecondVictim = avoid("second-victim",
		"Faults destroy data on one broker, except with `--beyond` and in the procedures of recovery.",
		limit("reliability.md#durability-and-fsync", "a majority of the replicas lose their disks"))
	AvoidUncheckedFiles = avoid("silent-corruption",
		"Silent corruption spares compacted segments, and all corruption spares the `pairing` files.",
		notModelled)
	AvoidLargeClockJumps = avoid("large-clock-jumps",
		"Wall clocks stay within the hour in which topics accept timestamps.",
		notModelled)
	AvoidExcludedPair = avoid("excluded-pair",
		"Some features and faults never meet. The manual gives the reason for each pair.",
		limit("simulation-plans.md#features-and-faults", "except the pairs below"))
)

// Coming to rest.
var (
	ExemptKeptTombstone = forgive("kept-tombstone", R2,
		"Tombstones may stay while a broker is lost, or a new replica waits for disk space.",
		limit("retention.md#tombstones", "removes a tombstone only after every replica has compacted past it"))
	ExemptReusedFiles = forgive("reused-files", R2,
		"Segment files may be larger than the logs if a broker reuses deleted ones.",
		limit("retention.md#retention-by-time-and-size", "may stay in deleted segment files for 15 minutes"))
	ExemptScheduledWork = forgive("scheduled-work", R1,
		"Scrubs of the disk and sweeps of the bucket continue at rest.",
		limit("disk-failures.md#corrupt-segments", "The scrub runs an hour after startup and then daily"))
	ExemptWaitingShard = forgive("waiting-shard", R1,
		"A shard may send heartbeats while its reassignment waits for space, or until it is removed from a lost disk.",
		limit("concepts.md#brokers-shards-and-the-controller", "keeps sending heartbeats"))
)
