// Package copyguard has the decisions by which buckets and tables protect a cluster from a copy of its data directories.
// docs/decisions/0035 has the reasons.
//
// The owner commits each heartbeat ([Beat]) to its metadata, and then writes it to the bucket. So:
//
//   - A copy that is older than the original's last heartbeat finds the bucket ahead, and stops writing.
//   - A fresh copy beside the running original waits for [Silence] after its start, and then is such a copy.
//   - A copy that starts while the original is stopped cannot be told from a restart. It writes, but [Grace] keeps it
//     from deleting what the original needs. The original finds the bucket ahead, and an operator takes it back.
package copyguard
