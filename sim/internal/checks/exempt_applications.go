package checks

// The exemptions of ACLs and topic changes.
var (
	ExemptStaleACLs = forgive("stale-acls", D20,
		"During faults, a broker of a cluster may use older ACLs until a response shows that it has the latest.",
		limit("acls.md#when-acl-changes-take-effect",
			"A broker that cannot reach the controller enforces the ACLs that it last saw."))
	ExemptStaleTopicReads = forgive("stale-topic-reads", L1,
		"In a cluster, Metadata and DescribeConfigs are compared with the changes only after the faults.",
		limit("disks.md#stale-metadata",
			"withdraws if it has not applied a change of topics, configs or ACLs 10 seconds after another"))
)

// The exemptions of compacted topics.
var (
	ExemptKeyBelowLogStart = forgive("key-below-log-start", D15Latest,
		"With compact,delete, a key may be absent if its latest record is below the log start offset.",
		limit("retention.md", "deletes old segments by age or size"))
	ExemptMissedTombstone = forgive("missed-tombstone", D15Latest,
		"A consumer that reads for longer than delete.retention.ms may keep a deleted key.",
		limit("retention.md#tombstones",
			"must reach the tombstone within `delete.retention.ms`, or it may miss the deletion"))
	ExemptTombstoneClock = forgive("tombstone-clock", D15Latest,
		"If wall clocks jump, a consumer may keep a deleted key however fast it reads.",
		limit("reliability.md#broker-network-and-clock-failures", "Timestamps follow the clock, and so does retention"))
	ExemptDeletedSegments = forgive("deleted-segments", D15Tombstone,
		"With compact,delete, the files of a replica may have a value whose tombstone is gone.",
		limit("retention.md#retention-by-time-and-size", "Disk space is freed after the next checkpoint"))
	ExemptCompactedCopy = forgive("compacted-copy", D15Latest,
		"The files of a replica may lack keys if its partition was reassigned during the final shutdown.",
		notModelled)
)

// The exemptions of consumer groups.
var (
	ExemptSharedInstanceID = forgive("shared-instance-id", D14,
		"Two classic members with the same group.instance.id may both own a partition.",
		limit("consumer-groups.md#limits-of-fencing", "the older one keeps its partitions until its next request"))
	ExemptStaticSubscription = forgive("static-subscription", D17Group,
		"A static classic member that has restarted joins once more before the group must have assigned its topics.",
		limit("consumer-groups.md#limits-of-fencing",
			"gets its previous assignment, even if it now subscribes to more topics"))
	ExemptCommitAtCurrentEpoch = forgive("commit-at-current-epoch", D13Fenced,
		"In the consumer protocol, a repeated commit may succeed unless its member is known to have a newer epoch.",
		limit("consumer-groups.md#limits-of-fencing",
			"A member with the current generation or epoch may commit for any partition"))
	ExemptCoordinatorOverlap = forgive("coordinator-overlap", D13Fenced,
		"In a cluster, a heartbeat of an old generation may succeed for 0.8 s after a newer one was announced.",
		limit("consumer-groups.md#rebalances", "an isolated predecessor may respond to heartbeats for that long"))
	ExemptOldBatch = forgive("old-batch", D18,
		"A batch that the zombie sends again after five later ones may get OUT_OF_ORDER_SEQUENCE_NUMBER.",
		limit("exactly-once.md#idempotent-producers", "the partition recognizes a retry of any of the last five"))
)

// The exemptions of transactions.
var (
	ExemptTransactionClock = forgive("transaction-clock", T8,
		"If wall clocks jump, a transaction may be aborted and its producer fenced before the timeout.",
		limit("reliability.md#broker-network-and-clock-failures",
			"A new coordinator takes the age of an open transaction from the wall clock"))
	ExemptCompactedHistory = forgive("compacted-history", L1,
		"Fetches of a compacted transactional topic are checked by T1 to T5, but not for linearizability.",
		notModelled)
	ExemptScanDuringCompaction = forgive("scan-during-compaction", T9,
		"A scan of a compacted replica that finds a mismatch is repeated up to three times.",
		notModelled)
	ExemptBatchBeforeMarker = forgive("batch-before-marker", T12,
		"The zombie does not resend a refused batch until its partition has the marker that aborts the transaction.",
		precondition)
)

// The exemptions of share groups and the Schema Registry.
var (
	ExemptStaleGroupConfig = forgive("stale-group-config", Q1,
		"The members of a share group start only when all running brokers have its configs.",
		precondition)
	ExemptCorruptDelivery = forgive("corrupt-delivery", Q1,
		"Until the cluster has healed, a broker with a corrupt disk may deliver a wrong record for an offset.",
		limit("reliability.md#limits-of-the-guarantee",
			"corruption that occurs while the broker runs can reach a consumer before the next scrub"))
	ExemptDeletedJob = forgive("deleted-job", Q3,
		"The lock of a record that the operator deletes does not decide which acknowledgements succeed.",
		limit("ordered-queues.md#what-lets-a-key-go-on", "even if the removed record was locked"))
	ExemptLetterOfDeletedJob = forgive("letter-of-deleted-job", Q8,
		"The dead letter of a deleted record need not have a copy of it.",
		limit("queues.md#dead-letters", "If the record was removed first, is too large"))
	ExemptStartBehindLetter = forgive("start-behind-letter", Q7,
		"The start offset may be below the log start offset if its record can be waiting for a dead letter.",
		limit("queues.md#dead-letters", "start offset stays at a record that waits for its letter"))
	ExemptPendingReset = forgive("pending-reset", Q7,
		"The start offset of a queue that has delivered nothing since its reset may be below the log start offset.",
		limit("queues.md#resetting-and-deleting", "the coordinator reports the requested offset as the start offset"))
	ExemptJobBeforeLoss = forgive("job-before-loss", Q1,
		"After an accepted loss, older jobs may be finished or be delivered again.",
		limit("recovering.md#quorum-loss", "These procedures can lose acknowledged records and metadata changes."))
	ExemptRestartedBackoff = forgive("restarted-backoff", Q11,
		"The wait for the back-offs of a backlog begins again if the leader changes.",
		limit("queues.md#failover",
			"The new leader gives each lock a full duration, and each released record its full back-off"))
	ExemptBacklogClock = forgive("backlog-clock", Q11,
		"The backlog of delayed jobs is left out if wall clocks jump.",
		limit("reliability.md#broker-network-and-clock-failures", "Timestamps follow the clock, and so does retention"))
	AvoidDelayWithClockJumps = avoid("delay-with-clock-jumps",
		"Jobs are not delivered by timestamp if wall clocks jump.",
		limit("reliability.md#broker-network-and-clock-failures", "Timestamps follow the clock, and so does retention"))
	AvoidChosenTimesWithClockJumps = avoid("chosen-times-with-clock-jumps",
		"Workers choose no locks and delays if wall clocks jump.",
		limit("http-queues.md#failures", "A new leader continues them by its wall clock"))
	AvoidGrowingOrderedQueue = avoid("growing-ordered-queue",
		"The topic of an ordered group gets no further partitions.",
		limit("ordered-queues.md#adding-partitions", "Adding partitions to a topic moves keys"))
	ExemptFirstOverload = forgive("first-overload", Q14,
		"A member of an unordered group may repeat the jobs of its first fetch that outlasts the lock.",
		limit("queues.md#acknowledgements-and-locks", "The first fetch of a slow worker can therefore run twice"))
	ExemptDisturbedWork = forgive("disturbed-work", Q14,
		"After a worker has lost a session or a leader, jobs may run again, and keys may wait for their locks.",
		limit("queues.md#failover", "those records are delivered again when their locks end"))
	ExemptLossWithoutQuorum = forgive("loss-without-quorum", D17,
		"Queues and the registry lose two brokers only if there are five voters and no broker is gone already.",
		precondition)
	ExemptLossOfAllReplicas = forgive("loss-of-all-replicas", D17,
		"Queues and the registry lose two of three replicas only if every partition that they need keeps one.",
		precondition)
	ExemptSchemasMoveToLostBroker = forgive("schemas-move-to-lost-broker", D21,
		"The registry's workload does not wait for a reassignment to a lost broker.",
		limit("reassignment.md", "That broker is down. The reassignment continues when it returns"))
)
