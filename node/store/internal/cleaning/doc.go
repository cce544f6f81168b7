// Package cleaning deletes the records that configs allow to delete. It has three tasks:
//
//	retention        proposes new log starts for expired records ([Retention])
//	log-cleaner      compacts partitions ([Cleaner])
//	deletion-policy  confirms the configs before they delete anything ([Policies])
//
// # Retention
//
// Retention frees whole segments, so leaders close those of a namespace with a budget or a limit on retention early
// (retention_budgets.go, decision 153). [Retention.Held] measures what the holds of queues and tables keep.
//
// # Compaction
//
// The cleaner compacts the dirtiest partition first, on each replica independently (see package partition). Before it
// removes expired tombstones, it asks the other members how far they are compacted (call 35). It asks twice, because
// the condition must hold for all of them at one instant. A member that is asked compacts soon. docs/decisions/0006
// gives the reasons.
//
// Compaction stops before the records that a table or a queue with a hold has not finished (compaction_holds.go).
//
// A run installs a few segments at a time, each step with a checkpoint (cleaner_run.go). It may use the free space down
// to the low mark, and what it holds between the two marks does not count against produce requests. A run
// that lacks space is not repeated until there is enough, or the partition has new records.
//
// Its call, in the notation of packages store and repair:
//
//	call 35, settled      as call 32; response: status, settled offset z | incarnation of the log z
package cleaning
