// Package backup copies a running cluster into a bucket, and restores a cluster or a topic from there. docs/decisions/0024
// has the reasons for the design.
//
// The broker that gets the request directs the work, and the leader of each partition does its part (jobs.go).
//
// # Backup
//
//  1. The backup gets a number in the cluster metadata (buckets.Backups). Only one runs at a time (lifecycle.go).
//  2. It takes a cut: an end offset for every partition, such that each committed transaction has all of its markers below
//     the ends, or none (cut.go).
//  3. Each leader verifies the tiered extents and earlier copies below its end, and uploads the rest (copy.go). It
//     reuses a copy only if that has the log's records (reuse.go).
//  4. The manifest names all those extents with their checksums, which also pins them.
//
// Besides extents, a bucket has these objects, as JSON with a checksum:
//
//	backups/<number, 10 digits>           a manifest (manifest.go)
//	deleted-backups/<number, 10 digits>   hides that manifest during its grace period, and reserves the number
//
// # Restore
//
//  1. It chooses the backup and the topics (source.go, newer_topics.go).
//  2. For each partition it finds the extents that may have its records (candidates.go), and plans which to use (plan.go).
//     Up to here it has only a remote.Reader. A dry run and `backup verify` end here, and so does a restore with a loss
//     (verdict.go).
//  3. Unless it is read-only or for one topic, it takes the buckets over (restore.go).
//  4. It creates the topics hidden. Each leader adopts the extents that are in the cluster's own bucket, and imports the
//     others (load.go), aborting the transactions that may not be whole (markers.go), and lowering the committed offsets
//     that exceed the restored ends (offsets.go).
//  5. One metadata change makes all topics visible and writable, which aborts their open transactions.
//  6. The registry skips the ids that may have been assigned after the backup (registry.go). One topic is instead checked
//     against the cluster's registry, before step 4 (topic_schemas.go).
//
// Every step can be repeated.
//
// # Several histories
//
// A bucket may have several histories of a partition: after a failback, a restore from an earlier backup, or a run from a
// copy of the data directories. Each claim of the bucket has its own list of uploads (newer_logs.go). A list is used only if
// history.Compare shows that it continues the backup, or, where no history is recorded, the last common batches are equal
// (compare.go). The last such list is chosen, and the report names the others (choice.go).
//
// A restored partition keeps its source's history up to the first offset that the restore changes.
//
// __transaction_state is left out. Its producer epochs would be older than those in the partitions, which would fence every
// transactional producer; without it they get new ids.
package backup
