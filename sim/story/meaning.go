package story

import "regexp"

// Meaning explains a failure message.
type Meaning struct {
	// Check is the violated invariant, numbered as in docs/internals/simulator-checks.md. Class groups failures that
	// probably share a cause; shrinking preserves it.
	Check, Class string
	// Rule states the invariant, and Means the consequence of its violation for a user.
	Rule, Means string
}

// The classes.
const (
	classLoss         = "records"
	classEnds         = "ends"
	classProgress     = "progress"
	classRefusal      = "refusal"
	classMetadata     = "metadata"
	classReplicas     = "replicas"
	classGroup        = "group"
	classDegraded     = "plight"
	classTransactions = "transactions"
	classMove         = "moves"
	classProcess      = "process"
	classOther        = "other"
)

var meanings = []struct {
	pattern *regexp.Regexp
	Meaning
}{
	{regexp.MustCompile(`schema registry: `), Meaning{"D21", classMetadata,
		"a schema id is never given twice, and every broker finds what was registered or deleted",
		"records are decoded with the wrong schema, or a registered schema is not found"}},
	{regexp.MustCompile(`streams group: task .* (is active on two members|has two copies in one process)`), Meaning{"S1", classGroup,
		"a task is active on one member at a time, and no two members of a process have it",
		"two threads process the same records, or open the same state directory"}},
	{regexp.MustCompile(`streams group: a commit of the fenced member`), Meaning{"S1", classGroup,
		"a member of a streams group cannot commit for a task that it has lost",
		"a replaced thread rewinds a task or makes it skip records"}},
	{regexp.MustCompile(`streams group: `), Meaning{"S1", classGroup,
		"members get no fatal error, and without faults all tasks and standbys are assigned and the internal topics fit the topology",
		"a Kafka Streams application fails, or leaves partitions unprocessed"}},
	{regexp.MustCompile(`conditional produce: `), Meaning{"D22", classEnds,
		"a conditional batch gets the expected offset, or is refused with the current next offset",
		"a writer overwrites a change that it has not seen, or cannot write"}},
	{regexp.MustCompile(`membership change: |membership according to |got the node id|the vote of broker|a drained broker is not removed|cannot be declared lost`), Meaning{"D17", classMove,
		"brokers can join, be drained, be removed, and be replaced after a disk loss",
		"the cluster cannot be scaled or repaired without manual intervention"}},
	{regexp.MustCompile(`^degraded mode: .*still waiting for|^degraded mode: a batch of`), Meaning{"D17", classDegraded,
		"a degraded cluster keeps serving what it can, and recovers within a minute after the fault ends",
		"a full disk, a lost segment or quorum loss stops clients that could continue"}},
	{regexp.MustCompile(`is active in shard \d+ according to`), Meaning{"M1", classMove,
		"at most one shard accepts records for a partition",
		"two nodes assign the same offsets, and acknowledged records are lost"}},
	{regexp.MustCompile(`was declared lost, but its WAL`), Meaning{"M3", classMove,
		"a data directory that was declared lost neither acknowledges nor votes",
		"a stale replica counts toward a quorum, so acknowledged records can be lost"}},
	{regexp.MustCompile(`which is shared with another shard`), Meaning{"M4", classMove,
		"files that two shards share are never modified",
		"one shard loses data because another truncates or overwrites it"}},
	{regexp.MustCompile(`that are still in a socket`), Meaning{"D4", classLoss,
		"a file range that was sent stays unchanged until the peer has read it",
		"consumers receive zeros or other records, without an error"}},
	{regexp.MustCompile(`reassignments left data on`), Meaning{"M2", classMove,
		"after a reassignment, no data of the partition remains on its former replicas",
		"disks fill up with orphaned files"}},
	{regexp.MustCompile(`shows the replicas|has the replicas .* it may have`), Meaning{"M5", classMove,
		"metadata shows the replicas from before or after a reassignment, in their order",
		"tools never see a reassignment finish, or see a wrong result"}},
	{regexp.MustCompile(`which it has left, is leader epoch`), Meaning{"M6", classMove,
		"the leader epochs of a partition's new shard exceed all that its old shard can reach",
		"clients keep the old leader and ignore the new one"}},
	{regexp.MustCompile(`is still being reassigned to`), Meaning{"D17", classMove,
		"every reassignment finishes within a minute after the last fault",
		"a reassignment hangs until an operator intervenes"}},
	{regexp.MustCompile(`is torn: `), Meaning{"T1", classTransactions,
		"a read_committed consumer receives all of a transaction or none of it",
		"a consumer acts on half a transaction"}},
	{regexp.MustCompile(`although another instance had its transactional id|was accepted again, after|was fenced without a reason`), Meaning{"T8", classTransactions,
		"a fenced producer has no effect, and no producer is fenced without a reason",
		"two instances write at once, or a healthy one must stop"}},
	{regexp.MustCompile(`; commit requested: `), Meaning{"T2, T4", classTransactions,
		"no record of a transaction is visible before its commit was requested, or after an abort",
		"a consumer acts on uncommitted data"}},
	{regexp.MustCompile(`: a consumer did not receive record|was skipped, but holds record|\d+ of \d+ records are there`), Meaning{"T3", classTransactions,
		"consumers receive every record of a transaction whose commit was acknowledged",
		"committed records are lost"}},
	{regexp.MustCompile(`record .* is there \d+ times|was processed \d+ times`), Meaning{"T6", classTransactions,
		"each input record is processed once, and each output record appears once",
		"exactly-once processing is violated"}},
	{regexp.MustCompile(`a transaction is not decided|got no epoch within`), Meaning{"T11", classTransactions,
		"without faults, every transaction completes within its timeout",
		"read_committed consumers are blocked"}},
	{regexp.MustCompile(`contrary to the ACLs$|ACLs were deleted|no ACL can be changed`), Meaning{"D20", classMetadata,
		"authorization follows the ACLs from the response to their last change",
		"a client gets access that was revoked, or is denied access that was granted"}},
	{regexp.MustCompile(`no progress: `), Meaning{"D17", classProgress,
		"despite faults, a record is acknowledged at least every two minutes",
		"the cluster is stalled and does not recover by itself"}},
	{regexp.MustCompile(`liveness: group`), Meaning{"D17", classGroup,
		"within a minute after the last fault, a group's members have joined, own every partition, and have committed all records",
		"a consumer group is stalled until it is restarted"}},
	{regexp.MustCompile(`has two owners|of member .* goes back`), Meaning{"D14", classGroup,
		"a partition has one owner in a group, until the owner revokes it or its session may have expired",
		"two consumers of a group read the same records and overwrite each other's commits"}},
	{regexp.MustCompile(`was acknowledged while .* owned it|was acknowledged in generation|was accepted, after \w+ \d+ was announced`), Meaning{"D13", classGroup,
		"a consumer cannot commit for a partition that it has lost, or after it has left the group",
		"a replaced consumer rewinds the group or makes it skip records"}},
	{regexp.MustCompile(`liveness: `), Meaning{"D17", classProgress,
		"within a minute after the last fault, every partition accepts records and every replica is in sync",
		"the cluster does not recover by itself"}},
	{regexp.MustCompile(`^deadlock`), Meaning{"D17", classProgress,
		"some task can always make progress",
		"the process hangs"}},
	{regexp.MustCompile(`did not end in its`), Meaning{"D17", classProgress,
		"a run terminates",
		"tasks spin without progress"}},
	{regexp.MustCompile(`panicked`), Meaning{"process", classProcess,
		"no task panics",
		"the broker crashes"}},
	{regexp.MustCompile(`, start \d+: |does not stop|has not come up|the process ended`), Meaning{"process", classProcess,
		"a broker exits only after a disk failure, or on request",
		"a broker exits by itself, or cannot start from its own data"}},
	{regexp.MustCompile(`leaked after a graceful shutdown`), Meaning{"D16", classProcess,
		"a graceful shutdown leaves no task, file, connection or buffer",
		"a resource leaks"}},
	{regexp.MustCompile(`rejoined with its old identity`), Meaning{"D19", classProcess,
		"a node with an empty or outdated disk refuses to rejoin with its old identity",
		"it may vote and acknowledge without the data that it once promised, so acknowledged records can be lost"}},
	{regexp.MustCompile(`no response for|was not asked for|response to |gave \d+/\d+`), Meaning{"D18", classOther,
		"responses conform to the protocol",
		"clients misinterpret the broker"}},
	{regexp.MustCompile(`if all nodes lost power now`), Meaning{"D2", classLoss,
		"a record is durable on a majority of its replicas at the moment of its acks=all response",
		"a power failure loses acknowledged records"}},
	{regexp.MustCompile(`an acknowledged batch .* is not there|: lost(?:-write)?: |is gone, the log ends at|was not read`), Meaning{"D1, D2", classLoss,
		"a record that was acknowledged or read is never lost",
		"acknowledged records are lost"}},
	{regexp.MustCompile(`holds record .*, and now|: inconsistent-offsets?: `), Meaning{"D1", classLoss,
		"an offset that was acknowledged or read always holds the same record",
		"an acknowledged record was overwritten, and consumers have seen two different logs"}},
	{regexp.MustCompile(`is at offset \d+ and at \d+|sent again, at|: duplicate: `), Meaning{"D1, D10", classLoss,
		"a record has one offset",
		"a record is duplicated although its producer is idempotent"}},
	{regexp.MustCompile(`holds a record that was never sent|holds \d+ records|where \d+ was expected|: never-sent: |hold \d+ records`), Meaning{"D4", classLoss,
		"a fetch returns consecutive records that were sent",
		"a consumer receives corrupt data, a gap, or duplicates"}},
	{regexp.MustCompile(`which was refused|was refused .* and is at|: refused-read: |: aborted-read: `), Meaning{"D11", classLoss,
		"a record that was definitely rejected never appears",
		"a producer that retries it creates a duplicate"}},
	{regexp.MustCompile(`record \S+ follows |: reordered: |: nonmonotonic-send: |is not contiguous|of a batch of \d+ are there|has no outcome`), Meaning{"D11", classLoss,
		"a producer's records keep their order, and batches are atomic",
		"the order within a partition is broken, or a batch is partly written"}},
	{regexp.MustCompile(`had leader epoch|has leader epoch|: epoch-back: |where epochs ended|ended at \d+`), Meaning{"D1, D6", classLoss,
		"records keep their leader epoch, and epochs never decrease along the log",
		"followers and clients that use epochs to detect truncation keep or discard the wrong records"}},
	{regexp.MustCompile(`both nodes \d+ and \d+ lead|reports leader epoch`), Meaning{"D6", classMetadata,
		"a leader epoch has one leader, and no broker returns to an older epoch",
		"two nodes assign the same offsets, or clients are sent to a deposed leader"}},
	{regexp.MustCompile(`had time|has time`), Meaning{"D1", classLoss,
		"a record keeps its timestamp",
		"lookups by time and retention go wrong"}},
	{regexp.MustCompile(`was seen before|and ends at|may have moved it beyond|it showed|above the high watermark|: stale-end: |: stale-offset: |: not-linearizable: |a new topic ends|below \d+ deleted`),
		Meaning{"D5", classEnds,
			"the log start and end offsets never decrease, and only committed records are visible",
			"consumers see uncommitted records, or committed ones disappear"}},
	{regexp.MustCompile(`is out of range`), Meaning{"D5", classEnds,
		"OFFSET_OUT_OF_RANGE is returned only for offsets that are definitely outside the log",
		"a consumer resets its position, and rereads or skips records"}},
	{regexp.MustCompile(`: (nonmonotonic-poll|poll-skip|int-[a-z-]+|unseen): `), Meaning{"D11, D14", classLoss,
		"a consumer reads every record once, in order",
		"a consumer skipped records or went back"}},
	{regexp.MustCompile(`Produce to .*sequence`), Meaning{"D10", classRefusal,
		"an idempotent producer's sequence is rejected only after a gap",
		"a correct producer fails permanently"}},
	{regexp.MustCompile(`committed offset|fetch offset|commit offset|: stale-commit: |group`), Meaning{"D13", classGroup,
		"a committed offset is the last acknowledged one, or a later one",
		"a group rereads or skips records"}},
	{regexp.MustCompile(`: on n\d+: |on n\d+ and|: divergent: `), Meaning{"D3, D7, D9", classReplicas,
		"replicas hold the same bytes at the same offsets",
		"the next leader change exposes a different log"}},
	{regexp.MustCompile(`although a majority of the copies is lost`), Meaning{"beyond repair", classLoss,
		"after unrecoverable data loss, requests are rejected",
		"a cluster that has lost acknowledged records continues as if nothing were missing"}},
	{regexp.MustCompile(`is below the expected minimum|of key .*, behind `), Meaning{"D15", classLoss,
		"compaction preserves offsets and the order of each key's records",
		"a consumer of a compacted topic sees an older value after a newer one"}},
	{regexp.MustCompile(`of key .*, whose record `), Meaning{"D15", classLoss,
		"compaction keeps the last record of each key",
		"a table built from the topic has a wrong value"}},
	{regexp.MustCompile(`its tombstone was removed too early`), Meaning{"D15", classLoss,
		"a replica removes a tombstone only when no other replica has the deleted value",
		"a deleted key reappears when one replica is repaired from another"}},
	{regexp.MustCompile(`nothing may have moved it`), Meaning{"D15", classEnds,
		"only retention and DeleteRecords advance the log start offset",
		"records disappear without a deletion"}},
	{regexp.MustCompile(`a batch of codec .* was refused`), Meaning{"D18", classRefusal,
		"a broker accepts valid batches",
		"a client is rejected without a reason"}},
	{regexp.MustCompile(`topic|partitions|metadata`), Meaning{"D15", classMetadata,
		"created topics exist, and deleted ones do not reappear",
		"acknowledged metadata changes are lost or reverted"}},
	{regexp.MustCompile(`cannot be read to (?:their|its) end|[Ff]etch|list offsets|ListOffsets`), Meaning{"D18", classRefusal,
		"a broker serves every request that no fault prevents",
		"a client is rejected without a reason, or receives data that it cannot read"}},
}

// Explain classifies a failure by the first pattern that matches its first line.
func Explain(failure string) Meaning {
	line := firstLine(failure)
	for _, m := range meanings {
		if m.pattern.MatchString(line) {
			return m.Meaning
		}
	}
	return Meaning{"", classOther, "", ""}
}
