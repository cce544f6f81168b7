package checks

// Share groups.
var (
	Q1 = define("Q1", Queues,
		"a share group receives the records of the log from its start offset on, and under read_committed no aborted ones",
		"a job is lost, or a consumer acts on a record that it must not see")
	Q2 = define("Q2", Queues,
		"a record is given up only at the delivery limit, and never because a lock outlived its leader",
		"a job is dropped although it had attempts left")
	Q3 = define("Q3", Queues,
		"while a lock runs, no other member receives or acknowledges the record, also after a change of leader",
		"two consumers work on one job at the same time")
	Q4 = define("Q4", Queues,
		"the delivery count rises by one with each delivery, and survives failovers",
		"a failing job is retried without end, or given up early")
	Q5 = define("Q5", Queues,
		"a record whose acknowledgement finished it is never delivered again", "a finished job is done twice")
	Q6 = define("Q6", Queues,
		"the acknowledgements of a partition succeed together if the member holds the records, and otherwise change nothing",
		"a consumer cannot tell which of its jobs will come again")
	Q6Session = define("Q6", Queues,
		"responses in a share session follow the protocol, and a request with a used epoch is refused",
		"share consumers fail, or acknowledge a record twice")
	Q7 = define("Q7", Queues,
		"replicas have the same queues, whose start offsets never fall and follow the log start",
		"a failover or restart repeats or loses jobs")
	Q8 = define("Q8", Queues,
		"each rejected or exhausted record has a dead letter that equals it, and no other record has one",
		"a failed job disappears without a trace")
	Q9 = define("Q9", Queues,
		"without faults every record is finished in time, and a locked record delays no other", "a queue is stalled")
	Q10 = define("Q10", Queues,
		"no record is delivered before its back-off has passed or its timestamp has come", "a job runs too early")
	Q11 = define("Q11", Queues,
		"a ready job is delivered within a bound whatever else waits, unless its group reports a limit",
		"waiting jobs stall a queue")
	Q12 = define("Q12", Queues,
		"in an ordered group no record becomes locked while another of its key is locked, or an earlier one is unfinished",
		"the jobs of a key run out of order, or at the same time")
	Q13 = define("Q13", Queues,
		"in an ordered group every key goes on once its earlier records are finished, whatever other keys wait for",
		"a key is stalled for good")
	Q14 = define("Q14", Queues,
		"workers that run jobs one after another finish all of them, and repeat none without a fault",
		"work is repeated without progress, or runs out of order")
	Q15 = define("Q15", Queues,
		"a ready key waits neither beside an idle worker nor for a burst on other keys, and idle workers do not poll",
		"jobs are late although workers are free")
	Q16 = define("Q16", Queues,
		"the key indexes of a broker stay within their budget, and every queue progresses at that limit",
		"a backlog exhausts the broker's memory")
	Q17 = define("Q17", Queues,
		"no offset without a record is locked",
		"a queue stalls until locks expire, or gets false dead letters")
	Q18 = define("Q18", Queues,
		"no job is delivered before the lock or delay that a worker chose for it or its key has ended",
		"a job runs twice at once, too early or out of order")
)

// Tiered storage and backups.
var (
	B2 = define("B2", Bucket,
		"a listed object is never deleted or overwritten, and only its cluster changes a bucket",
		"tiered records are lost")
	B3 = define("B3", Bucket,
		"at rest the bucket has only the objects that are listed or pinned", "deleted records stay in the bucket")
	B4 = define("B4", Bucket,
		"cold reads stay within their memory budget", "many cold consumers exhaust a broker's memory")
	B5 = define("B5", Bucket,
		"disks and the bucket give the same results", "a consumer skips records, or reads wrong ones")
	B6 = define("B6", Bucket,
		"a restored log is a prefix of the original with all that the backup had, and no group is beyond its end",
		"a backup cannot be relied on")
	B7 = define("B7", Bucket,
		"an object is deleted only on a recorded decision, after its grace period",
		"records that exist nowhere else are lost")
	B8 = define("B8", Bucket,
		"every listed backup that was reported complete restores exactly, or verify and restore say why not",
		"a backup cannot be relied on")
	B9 = define("B9", Bucket,
		"a restore has the records of one run of a cluster, or is refused",
		"a copy's records take the place of the real ones")
)

// Iceberg tables.
var (
	I1 = define("I1", Tables,
		"a table has each committed record exactly once", "queries return wrong results")
	I2 = define("I2", Tables,
		"a partition's rows are a prefix below the recorded offset, except for recorded gaps",
		"rows are missing without notice")
	I3 = define("I3", Tables,
		"every file of a snapshot exists, and a user's files are never deleted", "queries fail, and rows are lost")
	I4 = define("I4", Tables,
		"a table catches up after faults, and pauses only if its position is unknown", "queries miss recent records")
	I5 = define("I5", Tables,
		"bounds, null counts and partition values cover every row", "filtered queries miss rows")
	I6 = define("I6", Tables,
		"only its own cluster and topic change a table", "a table mixes the records of two logs")
	I7 = define("I7", Tables,
		"retention, compaction and the purge of a topic wait for its table", "a table lacks records that were deleted")
	I8 = define("I8", Tables,
		"an upsert table has the latest row of each key, and no other",
		"queries return old or deleted rows, or miss some")
	I9 = define("I9", Tables,
		"a row with Debezium's placeholder has the true value or a mark, and the count of error rows is exact",
		"queries return a placeholder or an outdated value, or an operator is told of the wrong rows")
	I10 = define("I10", Tables,
		"an upsert table warns of exactly its missing columns and unrepeated rows",
		"a table differs from its database without a warning, or warns without a cause")
)

// Mirrors.
var (
	X1 = define("X1", Mirror,
		"a mirror has its source's offsets, bytes, leader epochs and gaps",
		"consumers read other records after a failover")
	X2 = define("X2", Mirror,
		"a failback leaves one history, and lists what it has truncated", "the clusters differ, or records vanish")
	X3 = define("X3", Mirror,
		"writes after a failover are stored, in new leader epochs", "an acknowledged record is lost")
	X4 = define("X4", Mirror,
		"after a failover a group continues without skipping a record or waiting for ever",
		"a consumer misses records")
	X5 = define("X5", Mirror,
		"whatever a command has reported as complete is complete", "a moved application skips or repeats records")
	X6 = define("X6", Mirror,
		"only the cluster that owns a topic or an ACL changes it", "live records are removed, or access is wrong")
	X7 = define("X7", Mirror,
		"a mirror notices that its source has returned to a snapshot", "a failover reports success over other records")
	X8 = define("X8", Mirror,
		"a resume or failback removes only what it has listed, and refuses an unrelated source",
		"the only copy of a record is deleted")
	X9 = define("X9", Mirror,
		"every schema id keeps its schema through failovers and restores",
		"records are unreadable, or decoded wrongly")
	X10 = define("X10", Mirror,
		"a failover repeats no more finished jobs than it has reported, and moves the dead letter topic",
		"finished work is done twice, or rejected jobs block their keys")
	X11 = define("X11", Mirror,
		"a write that a rolling mirror acknowledges is readable there, also after any failover",
		"an acknowledged record is lost")
	X12 = define("X12", Mirror,
		"a rolling mirror is a prefix of its source until its promotion",
		"consumers on the two sides read different records")
	X13 = define("X13", Mirror,
		"idempotent batches are stored once and in order through a rolling deploy",
		"records are duplicated or reordered")
	X14 = define("X14", Mirror,
		"without faults, a rolling deploy fails, repeats and reorders no write",
		"a migration disturbs its producers")
	X15 = define("X15", Mirror,
		"a refused write does not reach the source, and none is forwarded twice",
		"a client bypasses an ACL, or a write loops")
	X16 = define("X16", Mirror,
		"a group runs on one side of a rolling mirror, and continues at its final offsets",
		"records are processed twice, or skipped")
	X17 = define("X17", Mirror,
		"every cutover promotes, or resumes forwarding without its fence",
		"producers stall until an operator intervenes")
	X18 = define("X18", Mirror,
		"a group without a committed offset keeps its position, and only a settlement lowers a moved offset",
		"a migration skips or silently repeats records")
)

// Replication routes.
var (
	Z2 = define("Z2", Bucket,
		"with a healthy bucket, only the followers that the route names are fed over links",
		"traffic between zones is billed")
	Z3 = define("Z3", Bucket,
		"a bucket that hangs or returns wrong bytes stops no write and changes no record",
		"producers time out while the bucket fails")
	Z4 = define("Z4", Bucket,
		"objects of replication are encrypted, have new names, and are the only ones that it deletes",
		"readers of the bucket see records, or others' objects are deleted")
	Z5 = define("Z5", Bucket,
		"a producer that the bucket's latency limits soon gets about its throughput on links",
		"producers fall behind, and their records expire")
)
