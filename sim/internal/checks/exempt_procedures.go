package checks

// The exemptions that all procedures share. Each is declared with the first check that it concerns.
var (
	ExemptStaleBroker = forgive("stale-broker", O1,
		"No procedure sends requests to a broker that has not applied its earlier metadata changes.",
		limit("disks.md#stale-metadata",
			"withdraws if it has not applied a change of topics, configs or ACLs 10 seconds after another"))
	ExemptCorruptLookup = forgive("corrupt-lookup", O1,
		"While a disk is corrupt, a procedure repeats a read or a lookup that has a wrong result.",
		limit("reliability.md#limits-of-the-guarantee",
			"corruption that occurs while the broker runs can reach a consumer before the next scrub"))
)

// The exemptions of single procedures.
var (
	ExemptAddressOfCorruptBroker = forgive("address-of-corrupt-broker", O3,
		"The new addresses of a broker with a corrupt WAL are checked only once the cluster has healed.",
		precondition)
	ExemptNeededBroker = forgive("needed-broker", O10,
		"A broker is not stopped if the health check says that it is needed.",
		precondition)
	ExemptProducerClock = forgive("producer-clock", O11,
		"Wall clocks are corrected before the producers that must expire begin to write.",
		limit("reliability.md#broker-network-and-clock-failures", "stay longer by the clock's error"))
	ExemptGapWithoutIdempotence = forgive("gap-without-idempotence", O15,
		"After an election or an error other than overload, the batches of a connection may have a gap.",
		limit("exactly-once.md", "no duplicates or reordering from a producer's retries"))
	ExemptUnmeasuredPartition = forgive("unmeasured-partition", O19,
		"A full namespace with a partition without a leader must resume only once the absent brokers have returned.",
		limit("sharing-a-cluster.md", "a new controller cannot measure a partition without a leader"))
	AvoidRandomBucketTest = avoid("random-bucket-test",
		"Random requests leave out remote.test, which deletes its object without the decision that B7 requires.",
		notModelled)
)

// The exemptions of the return to snapshots.
var (
	AvoidMovesBetweenSnapshots = avoid("moves-between-snapshots",
		"The cluster that returns to snapshots has no balancing, reassignments or membership changes.",
		limit("snapshots.md#limits", "Only the newest history has all partitions."))
	AvoidRestartBetweenSnapshots = avoid("restart-between-snapshots",
		"No broker restarts between the first snapshot and the last.",
		limit("snapshots.md#limits", "A broker restarted between two snapshots"))
	ExemptClientAcrossReturn = forgive("client-across-return", H3,
		"After the return, clients may get responses that contradict earlier ones.",
		limit("snapshots.md#return-to-snapshots", "Stop the clients."))
)

// The exemptions of quorum recovery.
var (
	AvoidCrashedSurvivor = avoid("crashed-survivor",
		"The survivor shuts down gracefully, so that the first offset that may be lost is known exactly.",
		precondition)
	ExemptNoSpareBroker = forgive("no-spare-broker", O12,
		"The procedure is skipped if earlier losses leave no quorum to write records that the survivor lacks.",
		precondition)
	ExemptCorruptSurvivor = forgive("corrupt-survivor", O12,
		"A broker whose disk was corrupted is not chosen as the survivor.",
		precondition)
	ExemptNoSurvivingReplica = forgive("no-surviving-replica", O12,
		"A partition without a replica on the survivor is not read after the recovery.",
		limit("recovering.md#recovering-partitions", "A partition without any surviving replica is listed"))
)

// The exemptions of recovery mistakes.
var (
	ExemptAcceptedLoss = forgive("accepted-loss", E2,
		"A record need not be served if the operator has given up all its replicas, or a recovery has lost its partition.",
		limit("recovering.md#quorum-loss", "These procedures can lose acknowledged records and metadata changes."))
	ExemptUndoneLoss = forgive("undone-loss", E2,
		"A record that follows an accepted loss may be only set aside, if recovered metadata may disagree about that loss.",
		limit("recovering.md#recovering-the-controller-quorum", "A lost unclean election or `recover partitions`"))
	ExemptExcludedLeader = forgive("excluded-leader", E2,
		"A record may be only set aside if its leader had missed an unclean election, and had not yet learned of it.",
		limit("reassignment.md#unclean-leader-election", "keeps acknowledging records until it reaches a controller"))
	ExemptRefusedDirectory = forgive("refused-directory", Exit,
		"A broker may exit if it was named as lost, or if a working quorum has refused its recovered metadata.",
		limit("recovering.md#recovering-partitions", "it declares those disks permanently lost"))
)
