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
	A8 = define("A8", Progress,
		"producer state stays within its limit, and only a partition with much of it refuses new producers",
		"one application's short-lived producers stop other topics")
	A9 = define("A9", Records,
		"one broker whose clock is a year ahead deletes nothing early",
		"a wrong clock empties topics, and discards offsets")
	R3 = define("R3", Rest,
		"collections, series, files and objects stop growing over cycles of creating, using and deleting",
		"a long-running cluster leaks memory or storage")
)

// The exemptions of an old cluster.
var (
	ExemptLoadedState = forgive("loaded-state", A2,
		"A starting broker may read its WAL, and a new coordinator its partition.",
		limit("sizing.md#costs-that-grow-with-age",
			"A starting broker reads its whole WAL, and a new coordinator its whole partition"))
	ExemptRelocatedState = forgive("relocated-state", A2,
		"Each replica may copy its producer state once in a stage, if that takes over a sixteenth of the WAL.",
		limit("sizing.md#costs-that-grow-with-age", "The WAL copies all state once each time that it reuses its files"))
)
