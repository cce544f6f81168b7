package checks

// Replication factors, and brokers that are lost.
var (
	ExemptLostBroker = forgive("lost-broker", D17,
		"A replica on a lost broker may stay out of the ISR.",
		limit("reassignment.md#automatic-balancing", "A broker is unreachable for 30 minutes"))
	ExemptLoneSurvivor = forgive("lone-survivor", D2,
		"A rescued partition acknowledges with its surviving replicas.",
		limit("two-replicas.md#rescued-partitions", "reassigned to its surviving replicas"))
	ExemptGrantHolder = forgive("grant-holder", D2,
		"While one of two replicas holds the grant, its copy suffices, unless min.insync.replicas is 2.",
		limit("two-replicas.md#limits", "During the outage, new records have one copy"))
	ExemptSurvivorDelay = forgive("survivor-delay", D17,
		"Under a lasting fault, a client of a partition with two replicas also gets the delay of a takeover.",
		limit("two-replicas.md", "If you have set `broker.session.timeout.ms`, for that long"))
	ExemptTransactionMinISR = forgive("transaction-min-isr", D17,
		"A transaction log that was reassigned to two replicas gets min.insync.replicas=1 before a lasting fault, "+
			"or after the loss of one of them.",
		limit("two-replicas.md#limits", "transactions stop during the outage unless you lower it to 1"))
	ExemptChangingController = forgive("changing-controller", D17,
		"While a broker is lost, syncs stop failing at random if no record was acknowledged for 30 seconds.",
		limit("two-replicas.md#rescued-partitions", "Each new controller starts that timeout again"))
	ExemptOnlyCoordinator = forgive("only-coordinator", D17,
		"A lasting fault may stop commits and transactions if it hits the only replica of their coordinator.",
		limit("operations.md#rolling-restart", "A partition with one replica is offline while its broker is down"))
	ExemptDemotedNewLeader = forgive("demoted-new-leader", D17Disk,
		"A demoted broker may lead a partition whose reassignment has just completed.",
		limit("reassignment.md#changing-a-partitions-leader", "the new first replica leads as soon as the reassignment"))
	ExemptSecondFailure = forgive("second-failure", D17Degraded,
		"No degraded mode or lasting fault begins while another broker is lost.",
		precondition)
	ExemptLastCopy = forgive("last-copy", D1Lost,
		"The loss of a disk waits while its broker is the survivor of a partition with two replicas.",
		limit("two-replicas.md#limits", "If the survivor fails too, the partition waits for it"))
	ExemptDroppedTail = forgive("dropped-tail", P1,
		"After a torn write, too few intact replicas wait for an absent one. It is started, or its loss is accepted.",
		limit("recovering.md#a-torn-or-corrupt-last-write", "wait for the third"))
	ExemptLossBeforeUpgrade = forgive("loss-before-upgrade", D17Progress,
		"The loss of a broker waits for an upgrade that the run must finish.",
		precondition)
	AvoidLossOfOnlyReplica = avoid("loss-of-only-replica",
		"A plan that destroys data has no partition with one replica.",
		limit("concepts.md#acknowledgements-and-durability", "Nothing protects a single replica from the loss of its"))
	AvoidCorruptPair = avoid("corruption-with-two-replicas",
		"A plan that corrupts random bytes has no partition with two replicas. P8 and P9 corrupt chosen records of those.",
		limit("two-replicas.md#limits", "During the outage, new records have one copy"))
	ExemptRescuedCopy = forgive("rescued-copy", P3,
		"After an outage of two of its four replicas, a partition may be copied in full.",
		limit("two-replicas.md#rescued-partitions", "copies it again in full"))
	ExemptMissingReplica = forgive("replica-not-restored", D17,
		"A rescued partition may lack a replica while half of its current ones are away.",
		limit("two-replicas.md#rescued-partitions",
			"waits while at least half of the current replicas are down"))
)

// Reassignments and membership changes.
var (
	ExemptOutageAssignment = forgive("outage-changes-assignment", M5,
		"A rescued partition may have other replicas: for a time, or for good if a broker was lost or removed.",
		limit("two-replicas.md#rescued-partitions", "Other brokers take their place"))
	ExemptBalancer = forgive("balancer", M5,
		"With balancing on, a partition may have the replicas that the balancer has recorded.",
		limit("reassignment.md#automatic-balancing", "The controller reassigns partitions in these cases"))
	ExemptMoveToLostBroker = forgive("move-to-lost-broker", D17Reassignment,
		"A reassignment to a lost broker need not finish, and its old files stay.",
		limit("reassignment.md#what-can-go-wrong", "The reassignment continues when it returns"))
	ExemptBlockedFailback = forgive("blocked-failback", X2,
		"There is no failback while a mirrored partition moves to a lost broker, or has one of two replicas there.",
		limit("mirroring-reference.md#failback", "A truncation waits for a reassignment of its partition"))
	ExemptMoveAtShutdown = forgive("move-at-shutdown", D3,
		"A replica may be incomplete if the cluster reassigned its partition during the final shutdown.",
		limit("operations.md#broker-failure-and-failover", "It catches up and rejoins the ISR"))
	ExemptAbandonedShard = forgive("abandoned-shard", M2,
		"Old files may stay on a broker with an empty shard that has lost half of its disks.",
		limit("concepts.md#brokers-shards-and-the-controller", "keeps its old files"))
	ExemptUninformedPeer = forgive("uninformed-peer", M3,
		"A broker that has not learned of a replacement may accept the old directory, or refuse the new one.",
		limit("recovering.md#replace-a-broker-after-disk-loss", "A broker that has not learned of step 2"))
	ExemptRefusedDrain = forgive("refused-drain", D17Membership,
		"A drain may be refused if too few brokers would remain.",
		limit("scaling.md#decommissioning-a-broker", "A drain is refused if the remaining brokers are too few"))
	ExemptEarlierAbsence = forgive("earlier-absence", M7,
		"The delay of a replacement is not timed if the broker was unreachable before it lost its disk.",
		precondition)
	ExemptThreeVoters = forgive("three-voters", D17Membership,
		"The operator keeps at least three voters.",
		precondition)
	ExemptNoDonor = forgive("no-donor", C5,
		"A new broker may stay empty if the others in its rack have few replicas, or only recently reassigned ones.",
		limit("reassignment.md#automatic-balancing", "A partition moves for load at most once an hour"))
)
