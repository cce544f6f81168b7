package checks

// The checks of an old cluster.
var (
	A1 = define("A1", Reassignments,
		"brokers send few bytes while a reassignment has stopped a partition's writes, however long its copy took",
		"the reassignment of a large partition ends in a write outage")
	A2 = define("A2", Rest,
		"the same load costs at most twice as much with ten times the ballast",
		"a cluster gets slower as it ages")
	A3 = define("A3", Replicas,
		"a restarted replica rejoins the ISR in the time for its own missing bytes, also beside a large copy",
		"one reassignment leaves other topics under-replicated for hours")
	A4 = define("A4", Progress,
		"an old cluster serves requests, restarts, and finishes or refuses reassignments",
		"accumulated state or a large counter causes an outage")
	A5 = define("A5", Records,
		"an old partition has exactly its acknowledged records, and deduplicates retries, while its counters overflow",
		"records are lost, repeated or rejected after years of operation")
	A6 = define("A6", Rest,
		"with the default configs, state expires after its retention and not before, and scrubs run daily",
		"data is deleted early, or accumulates forever")
	A7 = define("A7", Groups,
		"the lag metrics stay within their limits, and count the series that they omit",
		"scrapes grow without limit, or alerts miss groups unnoticed")
)

// The exemptions of an old cluster.
var (
	ExemptRewrittenState = forgive("rewritten-state", A2,
		"Each checkpoint may write a partition's producer state to the WAL again.",
		defect("Every checkpoint rewrites all state of each partition that was written to."))
	ExemptVerifiedSegments = forgive("verified-segments", A2,
		"The first fetch after a restart may read a compacted segment once.",
		defect("After a restart, a fetch reads whole compacted segments."))
	ExemptLoadedState = forgive("loaded-state", A2,
		"A starting broker may read its WAL, and a new coordinator its partition.",
		limit("sizing.md#costs-that-grow-with-age",
			"A starting broker reads its whole WAL, and a new coordinator its whole partition"))
	ExemptLagReads = forgive("lag-reads", A2,
		"The measurement of consumer lag may read more with more groups.",
		defect("A new coordinator reads the log once for each group with lag."))
	ExemptStateFillsWAL = forgive("state-fills-wal", A4,
		"The run ends if requests fail while a WAL is full, and producer state takes over half of it.",
		defect("State that fills the WAL stops the broker, also after a restart."))
)
