package checks

// Records, groups and metadata.
var (
	D1 = define("D1", Records,
		"an offset that was acknowledged or read always holds the same record",
		"an acknowledged record was overwritten, and consumers have seen two different logs")
	D1Duplicate = define("D1", Records,
		"a record has one offset", "a record is duplicated although its producer is idempotent")
	D1Epoch = define("D1", Records,
		"records keep their leader epoch, and epochs never decrease along the log",
		"followers and clients that use epochs to detect truncation keep or discard the wrong records")
	D1Lost = define("D1", Records,
		"a record that was acknowledged or read is never lost", "acknowledged records are lost")
	D1Time = define("D1", Records,
		"a record keeps its timestamp", "lookups by time and retention go wrong")
	D2 = define("D2", Records,
		"a record is durable on a majority of its replicas at the moment of its acks=all response",
		"a power failure loses acknowledged records")
	D3 = define("D3, D7, D9", Replicas,
		"replicas hold the same bytes at the same offsets", "the next leader change exposes a different log")
	D4 = define("D4", Records,
		"a fetch returns consecutive records that were sent", "a consumer receives corrupt data, a gap, or duplicates")
	D4Poll = define("D4", Records,
		"a consumer reads every record once, in order", "a consumer skipped records or went back")
	D4Sent = define("D4", Records,
		"a file range that was sent stays unchanged until the peer has read it",
		"consumers receive zeros or other records, without an error")
	D5 = define("D5", Ends,
		"the log start and end offsets never decrease, and only committed records are visible",
		"consumers see uncommitted records, or committed ones disappear")
	D5Range = define("D5", Ends,
		"OFFSET_OUT_OF_RANGE is returned only for offsets that are definitely outside the log",
		"a consumer resets its position, and rereads or skips records")
	D5Stale = define("D5", Ends,
		"a fetch beyond the end of a partition gets an error, whatever its other partitions return",
		"a consumer with a stale position skips records without an error")
	D6 = define("D6", Metadata,
		"a leader epoch has one leader, and no broker returns to an older epoch",
		"two nodes assign the same offsets, or clients are sent to a deposed leader")
	D10 = define("D10", Refusal,
		"an idempotent producer's sequence is rejected only after a gap", "a correct producer fails permanently")
	D10Retry = define("D10", Refusal,
		"the batches after one with a retriable error get a retriable error too",
		"librdkafka bumps its epoch, and stores records twice without an error")
	D11 = define("D11", Records,
		"a record that was definitely rejected never appears", "a producer that retries it creates a duplicate")
	D11Order = define("D11", Records,
		"a producer's records keep their order, and batches are atomic",
		"the order within a partition is broken, or a batch is partly written")
	D13 = define("D13", Groups,
		"a committed offset is the last acknowledged one, or a later one", "a group rereads or skips records")
	D13Fenced = define("D13", Groups,
		"a consumer cannot commit for a partition that it has lost, or after it has left the group",
		"a replaced consumer rewinds the group or makes it skip records")
	D14 = define("D14", Groups,
		"a partition has one owner in a group, until the owner revokes it or may have timed out",
		"two consumers of a group read the same records and overwrite each other's commits")
	D15Latest = define("D15", Records,
		"compaction keeps the last record of each key", "a table built from the topic has a wrong value")
	D15LogStart = define("D15", Ends,
		"only retention and DeleteRecords advance the log start offset", "records disappear without a deletion")
	D15Order = define("D15", Records,
		"compaction preserves offsets and the order of each key's records",
		"a consumer of a compacted topic sees an older value after a newer one")
	D15Tombstone = define("D15", Records,
		"a replica removes a tombstone only when no other replica has the deleted value",
		"a deleted key reappears when one replica is repaired from another")
	D15Topics = define("D15", Metadata,
		"created topics exist, and deleted ones do not reappear", "acknowledged metadata changes are lost or reverted")
	D16 = define("D16", Process,
		"a graceful shutdown leaves no task, file, connection or buffer", "a resource leaks")
	D17 = define("D17", Progress,
		"within a minute after the last fault, every partition accepts records and every replica is in sync",
		"the cluster does not recover by itself")
	D17Deadlock = define("D17", Progress,
		"some task can always make progress", "the process hangs")
	D17Degraded = define("D17", Degraded,
		"a degraded cluster keeps serving what it can, and recovers within a minute after the fault ends",
		"a full disk, a lost segment or quorum loss stops clients that could continue")
	D17Disk = define("D17", Progress,
		"a broker gives up its clients while its disk hangs, and its leaderships while only its disk is slow, and returns by itself",
		"clients wait for one bad disk, or are served with outdated topics and ACLs")
	D17Group = define("D17", Groups,
		"within a minute after the last fault, a group's members have joined, own every partition, and have committed all records",
		"a consumer group is stalled until it is restarted")
	D17Membership = define("D17", Reassignments,
		"brokers can join, be drained, be removed, and be replaced after a disk loss",
		"the cluster cannot be scaled or repaired without manual intervention")
	D17Progress = define("D17", Progress,
		"despite faults, a record is acknowledged at least every two minutes",
		"the cluster is stalled and does not recover by itself")
	D17Reassignment = define("D17", Reassignments,
		"every reassignment finishes within a minute after the last fault",
		"a reassignment hangs until an operator intervenes")
	D17Termination = define("D17", Progress,
		"a run terminates", "tasks spin without progress")
	D18 = define("D18", Refusal,
		"a broker serves every request that no fault prevents",
		"a client is rejected without a reason, or receives data that it cannot read")
	D18Batch = define("D18", Refusal,
		"a broker accepts valid batches", "a client is rejected without a reason")
	D18Protocol = define("D18", Protocol,
		"responses conform to the protocol", "clients misinterpret the broker")
	D19 = define("D19", Process,
		"a node with an empty or outdated disk refuses to rejoin with its old identity",
		"it may vote and acknowledge without the data that it once promised, so acknowledged records can be lost")
	D20 = define("D20", Metadata,
		"authorization follows the ACLs from the response to their last change",
		"a client gets access that was revoked, or is denied access that was granted")
	D21 = define("D21", Metadata,
		"a schema id is never given twice, and every broker finds what was registered or deleted",
		"records are decoded with the wrong schema, or a registered schema is not found")
	D22 = define("D22", Ends,
		"a conditional batch gets the expected offset, or is refused with the current next offset",
		"a writer overwrites a change that it has not seen, or cannot write")
)

// The history of client operations.
var (
	L1 = define("L1", Records,
		"the clients' history is well formed, and some order of its operations explains every response",
		"clients observe results that no single log could give")
)

// Transactions.
var (
	T1 = define("T1", Transactions,
		"a read_committed consumer receives all of a transaction or none of it",
		"a consumer acts on half a transaction")
	T2 = define("T2", Transactions,
		"no record of an aborted or rejected transaction is visible", "a consumer acts on uncommitted data")
	T3 = define("T3", Transactions,
		"consumers receive every record of a transaction whose commit was acknowledged", "committed records are lost")
	T4 = define("T4", Transactions,
		"no record of a transaction is visible before its commit was requested", "a consumer acts on uncommitted data")
	T5 = define("T5", Transactions,
		"the last stable offset does not exceed the high watermark, and never decreases on a node",
		"a read_committed consumer sees uncommitted records, or committed ones disappear")
	T6 = define("T6", Transactions,
		"each input record is processed once, and each output record appears once",
		"exactly-once processing is violated")
	T7 = define("T7", Transactions,
		"a committed input offset belongs to a transaction that was committed",
		"input records are skipped without their output")
	T8 = define("T8", Transactions,
		"a fenced producer has no effect, and no producer is fenced without a reason",
		"two instances write at once, or a healthy one must stop")
	T9 = define("T9", Transactions,
		"on each replica a marker ends one transaction, with the outcome that its producer was told",
		"replicas disagree about what was committed")
	T10 = define("T10", Transactions,
		"a fetch lists exactly the aborted transactions of its range",
		"a read_committed consumer receives aborted records, or skips committed ones")
	T11 = define("T11", Transactions,
		"without faults, every transaction completes within its timeout", "read_committed consumers are blocked")
	T12 = define("T12", Transactions,
		"a rejected transactional batch is never visible", "a producer that retries it creates a duplicate")
	T13 = define("T13", Transactions,
		"no coordinator reports torn transactions unless acknowledged records were lost", "an operator repairs data that is intact")
)

// Streams groups.
var (
	S1 = define("S1", Groups,
		"a task is active on one member at a time, and no two members of a process have it",
		"two threads process the same records, or open the same state directory")
	S1Commit = define("S1", Groups,
		"a member of a streams group cannot commit for a task that it has lost",
		"a replaced thread rewinds a task or makes it skip records")
	S1Progress = define("S1", Groups,
		"members get no fatal error, and without faults all tasks and standbys are assigned and the internal topics fit the topology",
		"a Kafka Streams application fails, or leaves partitions unprocessed")
)

// Reassignments and membership changes.
var (
	M1 = define("M1", Reassignments,
		"at most one shard accepts records for a partition",
		"two nodes assign the same offsets, and acknowledged records are lost")
	M2 = define("M2", Reassignments,
		"after a reassignment, no data of the partition remains on its former replicas",
		"disks fill up with orphaned files")
	M3 = define("M3", Reassignments,
		"a data directory that was declared lost neither acknowledges nor votes",
		"a stale replica counts toward a quorum, so acknowledged records can be lost")
	M4 = define("M4", Reassignments,
		"files that two shards share are never modified",
		"one shard loses data because another truncates or overwrites it")
	M5 = define("M5", Reassignments,
		"metadata shows the replicas from before or after a reassignment, in their order",
		"tools never see a reassignment finish, or see a wrong result")
	M6 = define("M6", Reassignments,
		"the leader epochs of a partition's new shard exceed all that its old shard can reach",
		"clients keep the old leader and ignore the new one")
	M7 = define("M7", Reassignments,
		"a broker is replaced automatically only on a mounted volume, and after its old directory was unreachable for the delay",
		"a disk that is only late or not mounted is given up for good")
	M8 = define("M8", Reassignments,
		"an automatic replacement leaves every partition a majority, and waits for the previous one",
		"the cluster gives up the only disks that have acknowledged records")
)

// Failures that no numbered check reports.
var (
	BeyondRepair = define("beyond repair", Records,
		"after unrecoverable data loss, requests are rejected",
		"a cluster that has lost acknowledged records continues as if nothing were missing")
	Exit = define("process", Process,
		"a broker exits only after a disk failure, or on request",
		"a broker exits by itself, or cannot start from its own data")
	Panic = define("process", Process,
		"no task panics", "the broker crashes")
	TimeLimit = define("process", RealTime,
		"a run ends within the real time that its caller allows",
		"tasks spin, or the run is too large for this machine")
)
