package checks

// Coming to rest.
var (
	R1 = define("R1", Rest,
		"without clients and faults, a broker's work falls to a floor that does not depend on its data",
		"an idle cluster uses disk bandwidth, network or bucket requests, or fills its log")
	R2 = define("R2", Rest,
		"disk usage falls to what the configs imply, also on a nearly full disk", "the disks fill up")
	R4 = define("R4", Rest,
		"deleted records and old passwords leave every file of a running broker in the time that the manual states",
		"data that had to be erased can be read from a disk")
)

// Outages of replicas.
var (
	P1 = define("P1", Progress,
		"a partition accepts records if enough of its own brokers are up, while other faults last",
		"writes pause for too long, or fail because of an unrelated broker")
	P2 = define("P2", Reassignments,
		"Metadata shows the requested replicas, those that are up in the ISR, and the others as offline",
		"an outage is hidden, changes an assignment, or keeps a reassignment from finishing")
	P3 = define("P3", Replicas,
		"a returning replica copies what it has missed, and at most one more segment",
		"each restart copies whole partitions")
	P4 = define("P4", Records,
		"an acknowledged record has reached min.insync.replicas brokers, and outlasts all outages",
		"acknowledged records are lost")
	P5 = define("P5", Replicas,
		"one of two replicas takes over only after the delay, and only with the controller quorum",
		"records have one copy without need, or both replicas lead")
	P6 = define("P6", Replicas,
		"a replica that misses a change of configs deletes no later record, and the current configs do delete",
		"retention or compaction removes records that the topic should keep, or disks fill")
	P7 = define("P7", Replicas,
		"of two replicas, the healthy one continues without a slow disk; short or equal slowness causes no takeover",
		"one slow disk stops its partitions, or records have one copy without need")
	P8 = define("P8", Records,
		"a replica that has dropped the end of its WAL waits for an intact one, and health says so",
		"the intact replica truncates acknowledged records")
	P9 = define("P9", Replicas,
		"a record that no replica has intact is reported, can be deleted, and blocks no write",
		"one corrupt record stops all partitions of its shard")
	P10 = define("P10", Replicas,
		"a partition with healthy replicas takes writes, whatever happens to the controller, a destination or others",
		"a restart or a reassignment stops a partition that was working")
	P11 = define("P11", Replicas,
		"no election times out under a load on 1,000 partitions while all disks are equally slow",
		"partitions keep losing their leaders under a plain load")
	P12 = define("P12", Replicas,
		"the bytes that wait for the segment writers, and those of unapplied entries, stay within their limits",
		"a slow or stalled data volume exhausts the memory of a leader or a follower")
	P13 = define("P13", Replicas,
		"a leader that waits for a stalled data volume transfers its leadership, and catches up afterwards",
		"one stalled volume stops the partitions that its broker leads")
)

// WAL volumes.
var (
	V1 = define("V1", Refusal,
		"a broker refuses a WAL that is missing, older, newer or another broker's, and changes no record",
		"recovery truncates or deletes acknowledged records")
)

// A return to snapshots of different moments.
var (
	H1 = define("H1", Replicas,
		"replicas in sync are equal, also after a return to snapshots", "consumers read other records than were acknowledged, in a healthy cluster")
	H2 = define("H2", Records,
		"a record that is acknowledged after a return to snapshots is stored", "records vanish without an error")
	H3 = define("H3", Procedures,
		"discarding the replicas that the health check reports as diverged ends in a healthy cluster",
		"a restored cluster stays degraded, and nothing says why")
)

// Cluster scenarios.
var (
	C1 = define("C1", Progress,
		"the cluster has a controller, and no rack has half of the voters",
		"the loss of one rack stops all metadata changes")
	C2 = define("C2", Progress,
		"every running broker promptly learns of an outage, and names a running leader for every partition",
		"partitions stay unavailable after a failover")
	C3 = define("C3", Progress,
		"the controller fences the brokers that are down, and no others", "a healthy broker loses its leaderships")
	C4 = define("C4", Progress,
		"a restarted broker is promptly back in sync", "a rolling restart stalls")
	C5 = define("C5", Progress,
		"brokers that join together promptly serve clients and get replicas", "a larger cluster has no more capacity")
)

// Procedures.
var (
	O1 = define("O1", Procedures,
		"open connections, partitions and running coordinators obey an acknowledged config change",
		"a config change needs a restart")
	O2 = define("O2", Procedures,
		"a restored topic has its id, records and committed offsets; a protected topic stays, and a purged one is gone",
		"a topic that was deleted by mistake is lost")
	O3 = define("O3", Procedures,
		"brokers and clients learn the new addresses of a restarted broker", "a broker that has moved cannot rejoin")
	O4 = define("O4", Procedures,
		"brokers serve exactly the clients with a current password or delegation token and an unexpired session, and audit no password",
		"a revoked credential still works, or a valid one does not")
	O5 = define("O5", Procedures,
		"a topic accepts exactly the records of its subject's schemas, with their references, as soon as they are registered",
		"valid records are rejected, or consumers get records that they cannot decode")
	O6 = define("O6", Procedures,
		"a replay delivers exactly the named records again, and its dry run changes nothing",
		"failed records stay unprocessed, or finished ones are repeated")
	O7 = define("O7", Procedures,
		"an open transaction is listed, and an operator's abort ends all of it and fences its producer",
		"part of a transaction is committed")
	O8 = define("O8", Procedures,
		"lookups by timestamp and explanations of offsets agree with the log, also after DeleteRecords",
		"a consumer that seeks by time skips records")
	O9 = define("O9", Procedures,
		"the describe and list APIs and the metrics report the actual partitions, lag, quotas, ACLs and client metrics",
		"dashboards and tools mislead the operator")
	O10 = define("O10", Procedures,
		"the health check names every broker that is down, a broker that can stop is not needed, and preferred leaders are elected",
		"a rolling restart causes an outage")
	O11 = define("O11", Procedures,
		"producers expire or are evicted oldest first, never early or during a transaction, and the others are still deduplicated",
		"retries are duplicated, or producer state grows without limit")
	O12 = define("O12", Procedures,
		"the last broker recovers with all its records, reports where the loss begins, reuses no producer id, and accepts replacements",
		"disaster recovery fails, or loses more than it reports")
	O13 = define("O13", Procedures,
		"requests with arbitrary fields do not stop a broker, prevent its restart, or affect other topics and groups",
		"one faulty client causes an outage for all")
	O14 = define("O14", Procedures,
		"a request that creates, grows or deletes several topics gives each its own result, and every acknowledged change lasts",
		"an application relies on a topic that does not exist")
	O15 = define("O15", Procedures,
		"an overloaded broker drops only the last batches of a connection, and writes none that it reports as dropped",
		"a producer's retries reorder or duplicate its records")
	O16 = define("O16", Procedures,
		"an expired producer gets no error from a quiet cluster, and no batch overtakes an unknown producer's first one",
		"KafkaJS or librdkafka loses acknowledged records")
	O17 = define("O17", Procedures,
		"a broker reports exactly the produce requests, errors and batches of each recent client",
		"an operator throttles the wrong client")
	O18 = define("O18", Procedures,
		"a namespace exceeds its budget by at most 8 s of writes under a controller, and then stays stopped",
		"one team fills the disks of all")
	O19 = define("O19", Procedures,
		"a budget refuses only new batches of its own namespace, deletes nothing, and ends once there is space",
		"a team is stopped without reason, or loses records")
	O20 = define("O20", Procedures,
		"concurrent creations fill a namespace's limit on partitions exactly",
		"a team passes its limit, or cannot use it")
	O21 = define("O21", Procedures,
		"a copy of a running broker's directory is refused for good, and the original keeps its records and can restart",
		"a cloned machine stops a broker, or takes its place without the latest records")
	O22 = define("O22", Procedures,
		"new and rolled-back sets of declared users take effect, and those of stale or late brokers do not",
		"a removed user or a withdrawn password still works")
	O23 = define("O23", Procedures,
		"a team that works within its limits is served, and never refused, beside another's abuse of disks or state",
		"one team stops the applications of another")
	O24 = define("O24", Procedures,
		"an abuse of disks or state is stopped without the loss of a job, and health names the holder of the state",
		"one team exhausts a broker, loses its jobs, or cannot be identified")
)

// The checks of an operator's mistakes during a recovery.
var (
	E1 = define("E1", Records,
		"no broker removes the last copy of an acknowledged record, unless the latest configs or requests allow it",
		"a mistaken recovery command destroys records on intact disks")
	E2 = define("E2", Records,
		"a partition resumes from its newest copy, which the dry run names, and lacks only records whose loss was accepted",
		"a recovery loses more than the operator has agreed to")
	E3 = define("E3", Procedures,
		"a working controller quorum keeps its metadata beside a recovered broker",
		"one command on a stale broker takes a healthy cluster back in time")
	E4 = define("E4", Procedures,
		"after a recovery, survivors register without a restart, replacements join, and topics can be changed",
		"a recovered cluster stays degraded")
	E5 = define("E5", Procedures,
		"a record that a broker has but that is no longer served is reported in a set-aside copy",
		"records that could be restored stay unnoticed")
	E6 = define("E6", Procedures,
		"ordinary deletions and reassignments leave nothing set aside, also after a recovery",
		"disks fill up, and deleted records stay")
)
