// Package linearizability checks histories of a distributed log: whether what the clients observed is consistent with a
// single log on which every operation took effect at one instant between its call and its return. It is independent of
// Millrace and works on the history of any Kafka cluster.
//
// [Verify] checks a history, first with one linear pass for each anomaly (such as two records at one offset), and then with
// a search for a linearization. A history is JSON lines, one [Operation] each; see [Write], [Read] and
// docs/internals/history-format.md. The constants name the anomalies, using Jepsen's terms where they exist.
//
// There are three models: the log of a partition ([Produce] and [End]; [Fetch] and [Final] show its contents), a group's
// committed offset for a partition, which is a register ([Commit], [Committed], [Forget]), and a topic name ([Create],
// [Delete], [Describe]). A name is free or has one topic, whose id is never reused.
//
// The model determines whether the search is tractable. The state of a partition is its end offset and a hash chained over
// all its records. The offset that a produce returns fixes its position, so almost nothing is left to search.
//
// Operations with an unknown outcome would defeat this, since each may take effect at any time or never. [Resolve] settles
// them beforehand from the final log: one whose records are present was applied, no later than their first observation; one
// whose records are absent never was. This is sound only if acknowledged records are durable, which is checked first.
//
// Each offset commit writes a unique value, so one without a response needs to be resolved only if it was observed.
//
// A produce may name a transaction, and [Decide] requests its commit or abort. A read_committed consumer must see all of a
// transaction or none of it. Markers occupy offsets, so logs with transactions are not searched.
//
// A search that times out counts as a failure.
package linearizability
