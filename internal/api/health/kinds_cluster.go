package health

import "millrace/internal/base/level"

// Brokers and replication.
var (
	BrokerDown = define(Kind{
		Name: "broker-down", Severity: Error, Meaning: "A broker is down or fenced.",
		Cause:  "the other brokers do not hear from it: its process has stopped, or the network between them has failed",
		Action: "check its log and the network, and start it again; if its disk is lost, first run `millrace broker replace {broker}`",
	})
	ReplacementWaiting = define(Kind{
		Name: "replacement-waiting", Severity: Error, Meaning: "A broker has an empty data directory, and its automatic replacement is not safe yet.",
		Cause: "the old data directory may still be needed",
		Action: "if the old disk exists, start the broker on it; otherwise remove the cause, or wait if it is the delay or another replacement; " +
			"`millrace broker replace {broker}` skips these checks, and gives up records that only the old disk has",
	})
	BrokerStopping = define(Kind{
		Name: "broker-stopping", Severity: Error, Meaning: "A broker is shutting down.",
		Cause:  "it was asked to stop, and is handing its partitions to other leaders",
		Action: "start it again when it has stopped, and stop no other broker until it is back",
	})
	BrokerDemoted = define(Kind{
		Name: "broker-demoted", Severity: Warning, Meaning: "A broker leads only what no other can, because of its disk or an operator.",
		Cause:  "an operator has demoted it",
		Action: "`millrace broker demote {broker} --undo` lets it lead again; a demotion for its disk ends when that has been normal for a while",
	})
	MetadataStale = define(Kind{
		Name: "metadata-stale", Severity: Error, Meaning: "A broker refuses clients until its cluster metadata is current.",
		Cause:  "it has not applied changes of topics or ACLs that the other brokers have",
		Action: "check its log, its disk and its link to the controller; it returns by itself when it has caught up",
	})
	LinkRelayed = define(Kind{
		Name: "link-relayed", Severity: Warning, Meaning: "A broker reaches another only through a third one.",
		Cause:  "the direct link has failed, so their traffic takes longer and loads the third broker",
		Action: "repair the network path between the two brokers; they return to it by themselves",
	})
	MetadataQuorum = define(Kind{
		Name: "metadata-quorum", Severity: Error, Meaning: "The controller quorum has no leader, or not all its voters are in sync.",
		Cause:  "topics and configs can change only while a majority of the voters is in sync",
		Action: restoreReplicas,
	})
	Offline = define(Kind{
		Name: "offline", Severity: Error, Meaning: "Partitions have no leader.",
		Cause:  "a leader needs a majority of the replicas, or one of two that was in sync",
		Action: restoreReplicas + "; if the replicas are lost for good, see `millrace recover partitions --help`",
	})
	UnderMinISR = define(Kind{
		Name: "under-min-isr", Severity: Error, Meaning: "Partitions have fewer replicas in sync than `min.insync.replicas`.",
		Cause: "writes with acks=all are rejected", Action: restoreReplicas,
	})
	UnderReplicated = define(Kind{
		Name: "under-replicated", Severity: Error, Meaning: "Partitions have replicas that are not in sync.",
		Cause: "another failure may stop these partitions",
		Action: restoreReplicas + "; if a running broker never does, producers are faster than its disk or link: " +
			"set a quota, or give it a faster one",
	})
	ReplicaRetired = define(Kind{
		Name: "replica-retired", Severity: Error, Meaning: "Replicas on a broker have lost acknowledged records, and no longer take part.",
		Cause:  "its disk has lost writes or was restored; the other replicas continue, but tolerate one failure fewer",
		Action: "when the other brokers are in sync, stop it, run `millrace broker replace {broker}`, and start it with an empty directory",
	})
	ReplicaDiverged = define(Kind{
		Name: "replica-diverged", Severity: Error, Meaning: "Replicas on a broker are from another history, and no longer take part.",
		Cause: "the brokers returned to snapshots of different moments, and a majority went on without what this one had; its files are kept",
		Action: "if the cluster has acknowledged records since the return, keep them: stop broker {broker}, run " +
			"`millrace recover diverged --data DIRECTORY` there, and start it; only if it has not, restore all snapshots again, " +
			"and start the newest first (docs/snapshots.md)",
	})
	RecoveryRefused = define(Kind{
		Name: "recovery-refused", Severity: Error, Meaning: "A working controller quorum has refused a broker's recovered metadata.",
		Cause: "`millrace recover controllers` was run although the quorum was not lost, or on two brokers; both sides keep their files",
		Action: "stop broker {broker}, and keep its data directory, which may have records that no other broker has; then run " +
			"`millrace broker replace {broker}`, and start it with an empty directory (docs/recovering.md#a-recovery-was-refused)",
	})
	ReassignmentStalled = define(Kind{
		Name: "reassignment-stalled", Severity: Warning, Meaning: "Reassignments make no progress.",
		Cause: "a broker that they need is down or has a full disk, their source lacks records, or the throttle is very low",
		Action: "see `millrace move list`; start the brokers that they wait for, raise the throttle, " +
			"or run `millrace move cancel TOPIC`",
	})
	LeaderSkew = define(Kind{
		Name: "leader-skew", Severity: Warning, OnRequest: true, Meaning: "One broker receives nearly all produced bytes, in three or more partitions.",
		Cause:  "producers write to leaders, so it limits the throughput",
		Action: "run `millrace balance now` to spread the leaders, or choose them: see `millrace move start --help`",
	})
	RecordLimit = define(Kind{
		Name: "record-limit", Severity: Warning, Meaning: "A broker's message.max.bytes admits no record.",
		Cause: "it applies to every topic that does not set max.message.bytes, whose producers get MESSAGE_TOO_LARGE",
		Action: "raise it with `millrace config alter brokers --set message.max.bytes=1MB`, " +
			"and remove a lower value that is set for the broker itself",
	})
	CertificateExpiring = define(Kind{
		Name: "certificate-expiring", Severity: Warning, Meaning: "A broker's certificate expires within 14 days, or has expired.",
		Cause:  "clients, or for the peer certificate other brokers, reject an expired certificate",
		Action: "replace its file, for example with one from `millrace secure renew`; no restart is needed",
	})
	UpgradeUnfinished = define(Kind{
		Name: "upgrade-unfinished", Severity: Warning, Meaning: "The cluster uses an older feature level than its brokers support.",
		Cause:  "the feature level never rises by itself, and newer features stay disabled until it does",
		Action: "when all brokers are upgraded and you no longer need to downgrade, run `" + level.Finish + "`",
	})
)

const restoreReplicas = "start or reconnect the brokers that are down, and repair stalled or full disks; then wait until the replicas have caught up"

// What could not be checked.
var (
	CheckFailed = define(Kind{
		Name: "check-failed", Severity: Error, OnRequest: true, Meaning: "A broker that is up has not reported its own problems, so they are unknown.",
		Cause:  "it is starting, overloaded, or has just failed",
		Action: "run `millrace cluster health --wait`; if it lasts, check that broker's log and load",
	})
)

// What stopping a broker would cause. DiskFull and MetadataQuorum can be blockers too.
var (
	Majority = define(Kind{
		Name: "majority", Severity: Blocker, Meaning: "Partitions would have no majority of their replicas in sync.",
		Cause:  "a leader needs a majority of the replicas",
		Action: "wait until the other replicas are in sync",
	})
	MinISR = define(Kind{
		Name: "min-isr", Severity: Blocker, Meaning: "Partitions would have fewer replicas in sync than `min.insync.replicas`.",
		Cause: "writes with acks=all would be rejected",
		Action: "wait until the other replicas are in sync; if all are, lower the config below the replication factor, " +
			"as in `millrace config alter topic {topic} --set min.insync.replicas=1`",
	})
	SingleReplica = define(Kind{
		Name: "single-replica", Severity: Blocker, Meaning: "Partitions have their only replica on the broker.",
		Cause:  "they would be offline until the broker is back",
		Action: "add replicas with " + addReplicas + ", or accept the downtime",
	})
)

const addReplicas = "`millrace move start {topic} --replication-factor 3`"
