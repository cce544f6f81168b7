package story

import "regexp"

// Meaning is what a failure says, beyond its words.
type Meaning struct {
	// Check is the invariant that does not hold any more, by the numbers of docs/simulation.md; Class joins the failures
	// that are one to somebody who looks for a cause.
	Check, Class string
	// Rule is what should have held, Means what it means to a user that it did not.
	Rule, Means string
}

// The classes.
const (
	classLoss     = "records"
	classEnds     = "ends"
	classProgress = "progress"
	classRefusal  = "refusal"
	classMetadata = "metadata"
	classReplicas = "replicas"
	classGroup    = "group"
	classPlight   = "plight"
	classDeal     = "transactions"
	classMove     = "moves"
	classProcess  = "process"
	classOther    = "other"
)

var meanings = []struct {
	pattern *regexp.Regexp
	Meaning
}{
	{regexp.MustCompile(`the brokers change: |sees the brokers|got the node id|the vote of broker|a drained broker is not removed|is not given up`), Meaning{"D17", classMove,
		"a broker that joins is let in, one that drains gets empty, one that is removed is forgotten, and one that lost its disk comes back",
		"a cluster cannot grow, shrink or be repaired until somebody looks after it"}},
	{regexp.MustCompile(`^plight: .*still no sign of|^plight: a batch of`), Meaning{"D17", classPlight,
		"a broker or a cluster that lacks something goes on with less, and is whole again a minute after it has what it lacked",
		"a full disk, a lost segment or a lost majority stops clients that could go on"}},
	{regexp.MustCompile(`lives in shard \d+ by the logs of`), Meaning{"M1", classMove,
		"one shard at most takes records for a partition", "two nodes take records for the same offsets: acknowledged ones are lost"}},
	{regexp.MustCompile(`was given up, and its log has`), Meaning{"M3", classMove,
		"a data directory that was given up acknowledges nothing and votes for nobody", "it lacks what it once promised, or what came since: acknowledged records can be lost"}},
	{regexp.MustCompile(`which another shard has, too`), Meaning{"M4", classMove,
		"files that two shards share are never changed", "a shard loses what it holds because another one cuts or overwrites it"}},
	{regexp.MustCompile(`that are still in a socket`), Meaning{"D4", classLoss,
		"a file range that was sent stays as it is until the peer has read it", "consumers receive zeros or other records, without an error"}},
	{regexp.MustCompile(`moves have left something on`), Meaning{"M2", classMove,
		"when moves have ended, nothing is left of a partition where it does not live", "disks fill up with files that nobody needs"}},
	{regexp.MustCompile(`shows the replicas|has the replicas .* it may have`), Meaning{"M5", classMove,
		"a partition has the replicas from before a move or those after it, in their order", "tools never see the end of a move, or another one"}},
	{regexp.MustCompile(`which it has left, is leader epoch`), Meaning{"M6", classMove,
		"leader epochs of a partition's new shard lie above all that its old shard can reach", "clients keep the old leader and refuse to learn the new one"}},
	{regexp.MustCompile(`is still on its way to`), Meaning{"D17", classMove,
		"a minute after nothing breaks any more, every move has ended", "a move hangs until somebody looks after it"}},
	{regexp.MustCompile(`is torn: `), Meaning{"T1", classDeal,
		"of a transaction a reader of committed records is given everything or nothing", "a reader acts on half a transaction"}},
	{regexp.MustCompile(`although another instance had its transactional id|was taken again, after|was refused without a reason`), Meaning{"T8", classDeal,
		"a producer that was fenced decides nothing, and one that was not is not refused", "two instances write, or a healthy one has to end"}},
	{regexp.MustCompile(`; commit asked for: `), Meaning{"T2, T4", classDeal,
		"nothing of a transaction is given before its commit was asked for, or after it was aborted", "a reader acts on what never was"}},
	{regexp.MustCompile(`: a reader was not given record|is passed, which holds record|\d+ of \d+ records are there`), Meaning{"T3", classDeal,
		"every record of a transaction whose commit was answered is given to readers", "committed records are lost"}},
	{regexp.MustCompile(`record .* is there \d+ times|was carried out \d+ times`), Meaning{"T6", classDeal,
		"each order is carried out once, and each record is there once", "exactly once is not: somebody pays twice, or never"}},
	{regexp.MustCompile(`a transaction is not decided|can get no epoch within`), Meaning{"T11", classDeal,
		"when nothing breaks any more, each transaction is decided within its timeout", "readers of committed records stand still"}},
	{regexp.MustCompile(`although it has (not )?the right$|access entries were revoked|no right can be changed`), Meaning{"D20", classMetadata,
		"a client may do what access entries say since the answer to their last change", "somebody reads or writes what he may not, or is kept from his work"}},
	{regexp.MustCompile(`no progress: `), Meaning{"D17", classProgress,
		"whatever breaks, something is acknowledged within two minutes", "the cluster has come to a standstill that does not end by itself"}},
	{regexp.MustCompile(`liveness: group`), Meaning{"D17", classGroup,
		"a minute after nothing breaks any more, the members of a group are in, own every partition, and have read and committed all",
		"a group of consumers stands still until somebody restarts it"}},
	{regexp.MustCompile(`has two owners|of member .* goes back`), Meaning{"D14", classGroup,
		"a partition has one owner in a group, until it gives the partition back or must count with being fenced",
		"two consumers of a group read the same records, and undo each other's commits"}},
	{regexp.MustCompile(`was acknowledged, and .* had it|was acknowledged in generation|was taken, (after )?\d+ was told`), Meaning{"D13", classGroup,
		"who is no longer a member, or has lost a partition, commits nothing for it", "the group goes back or skips records, because a consumer that was replaced still decides"}},
	{regexp.MustCompile(`liveness: `), Meaning{"D17", classProgress,
		"a minute after nothing breaks any more, every partition takes records and every replica is in sync",
		"the cluster does not become whole again by itself"}},
	{regexp.MustCompile(`^deadlock`), Meaning{"D17", classProgress, "some task can always go on", "the process hangs"}},
	{regexp.MustCompile(`did not end in its`), Meaning{"D17", classProgress, "a run comes to its end", "tasks run for ever and get nowhere"}},
	{regexp.MustCompile(`panicked`), Meaning{"process", classProcess, "no task panics", "the process ends where it should have gone on"}},
	{regexp.MustCompile(`, start \d+: |does not stop|has not come up|the process ended`), Meaning{"process", classProcess,
		"a process ends only when its disk failed, or when it is told to", "a node ends by itself, or cannot start from what it wrote"}},
	{regexp.MustCompile(`left behind after an orderly stop`), Meaning{"D16", classProcess,
		"an orderly stop leaves no task, file, connection or buffer", "something leaks"}},
	{regexp.MustCompile(`takes part under its old name`), Meaning{"D19", classProcess,
		"a node that lost its disk, or got an old copy of it, refuses to take part under its old name",
		"it may vote and acknowledge without what it once promised: acknowledged records can be lost"}},
	{regexp.MustCompile(`no answer for|was not asked for|answer to |gave \d+/\d+`), Meaning{"D18", classOther,
		"answers have the form that the protocol demands", "clients misunderstand the broker"}},
	{regexp.MustCompile(`if all nodes lost their power now`), Meaning{"D2", classLoss,
		"what is acknowledged with acks=all would be left on a majority of its replicas if all nodes lost their power at that instant",
		"acknowledged records are lost when the power goes"}},
	{regexp.MustCompile(`an acknowledged batch .* is not there|: lost(?:-write)?: |is gone, the log ends at|was not read`), Meaning{"D1, D2", classLoss,
		"what was acknowledged, or read, is there for ever", "acknowledged records are lost"}},
	{regexp.MustCompile(`holds record .*, and now|: inconsistent-offsets?: `), Meaning{"D1", classLoss,
		"an offset that was acknowledged or read holds the same record for ever",
		"an acknowledged record was lost and another one took its offset; readers have seen two different logs"}},
	{regexp.MustCompile(`is at offset \d+ and at \d+|sent again, at|: duplicate: `), Meaning{"D1, D10", classLoss,
		"a record has one offset", "a record is there twice although its producer is idempotent"}},
	{regexp.MustCompile(`holds what nobody sent|holds \d+ records|where \d+ was expected|: never-sent: |hold \d+ records`), Meaning{"D4", classLoss,
		"a read gives the records that were sent, one after the other", "a reader gets garbage, a gap, or records twice"}},
	{regexp.MustCompile(`which was refused|was refused .* and is at|: refused-read: |: aborted-read: `), Meaning{"D11", classLoss,
		"what was refused for certain never shows up", "a producer that sends it again makes a duplicate"}},
	{regexp.MustCompile(`record \S+ follows |: reordered: |: nonmonotonic-send: |not in one piece|of a batch of \d+ are there|has no outcome`), Meaning{"D11", classLoss,
		"records of a producer stay in their order, and batches whole", "order within a partition is broken, or a batch is torn"}},
	{regexp.MustCompile(`had leader epoch|has leader epoch|: epoch-back: |where epochs ended|ended at \d+`), Meaning{"D1, D6", classLoss,
		"records keep their leader epoch, and epochs never fall along the log",
		"followers and clients that find their place by epochs truncate what is good, or keep what is bad"}},
	{regexp.MustCompile(`both nodes \d+ and \d+ lead|names leader epoch`), Meaning{"D6", classMetadata,
		"an epoch has one leader, and no broker goes back to an older epoch", "two nodes take records for the same offsets, or clients are sent back to a deposed leader"}},
	{regexp.MustCompile(`had time|has time`), Meaning{"D1", classLoss, "a record keeps its time", "reads by time and retention go wrong"}},
	{regexp.MustCompile(`was seen before|and ends at|may have moved it beyond|it showed|above the high watermark|: stale-end: |: stale-offset: |: not-linearizable: |a new topic ends|below \d+ deleted`),
		Meaning{"D5", classEnds, "the end and the start of a log never go back, and what is shown is committed",
			"readers see records that are not certain, or certain ones vanish from sight"}},
	{regexp.MustCompile(`is out of range`), Meaning{"D5", classEnds,
		"OFFSET_OUT_OF_RANGE is answered only where the log certainly does not reach", "a consumer resets its position, and reads everything again or skips records"}},
	{regexp.MustCompile(`: (nonmonotonic-poll|poll-skip|int-[a-z-]+|unseen): `), Meaning{"D11, D14", classLoss,
		"a consumer reads every record once, in order", "a consumer skipped records or went back"}},
	{regexp.MustCompile(`Produce to .*sequence`), Meaning{"D10", classRefusal,
		"the sequence of an idempotent producer is refused only after a gap", "a producer that did nothing wrong is stopped for good"}},
	{regexp.MustCompile(`committed offset|fetch offset|commit offset|: stale-commit: |group`), Meaning{"D13", classGroup,
		"a committed offset is the last one that was acknowledged, or a later one", "a group reads records again, or skips some"}},
	{regexp.MustCompile(`: on n\d+: |on n\d+ and|: divergent: `), Meaning{"D3, D7, D9", classReplicas,
		"replicas hold the same bytes at the same offsets", "the next change of leader shows another log"}},
	{regexp.MustCompile(`although a majority of the copies is lost`), Meaning{"beyond repair", classLoss,
		"what cannot be repaired is refused", "a cluster that has lost what was acknowledged goes on as if nothing were missing"}},
	{regexp.MustCompile(`comes where \d+ is the least|of key .*, behind `), Meaning{"D15", classLoss,
		"compaction keeps offsets and the order of each key's records", "a reader of a compacted topic sees an older value after a newer one"}},
	{regexp.MustCompile(`of key .*, whose record `), Meaning{"D15", classLoss,
		"compaction keeps the last record of each key", "whoever makes a table of the topic has a wrong value"}},
	{regexp.MustCompile(`its tombstone is gone too early`), Meaning{"D15", classLoss,
		"a replica lets go of a tombstone only when no other one has what it stands for", "a key that was deleted comes back when one replica is filled from another"}},
	{regexp.MustCompile(`nothing may have moved it`), Meaning{"D15", classEnds,
		"the log start moves only where retention or DeleteRecords may have moved it", "records are gone that nobody deleted"}},
	{regexp.MustCompile(`a batch of codec .* was refused`), Meaning{"D18", classRefusal,
		"a broker takes what its clients may send", "a client is refused without a reason"}},
	{regexp.MustCompile(`topic|partitions|metadata`), Meaning{"D15", classMetadata,
		"topics that were made are there, and deleted ones stay away", "metadata that was acknowledged is lost, or comes back"}},
	{regexp.MustCompile(`cannot be read to (?:their|its) end|[Ff]etch|list offsets|ListOffsets`), Meaning{"D18", classRefusal,
		"a broker answers what no fault forbids", "a client is refused without a reason, or gets what it cannot read"}},
}

// Explain says what a failure means.
func Explain(failure string) Meaning {
	line := firstLine(failure)
	for _, m := range meanings {
		if m.pattern.MatchString(line) {
			return m.Meaning
		}
	}
	return Meaning{"", classOther, "", ""}
}
