// Package buckets decides which cluster may write to a bucket, and is the only code that deletes stored records from one. Tiered storage
// and backups build on it. docs/decisions/0023 has the reasons.
//
// # Ownership
//
// A cluster owns a bucket while the last claim there equals the one in its metadata (claim.go). It claims by itself only
// an empty prefix. The active controller writes a heartbeat every few seconds (heartbeat.go), which has two uses:
//
//   - A takeover watches it, and is refused if it changes.
//   - Its sequence number is committed to the metadata before it is written, so bucket <= metadata. A cluster that finds
//     a higher number runs on an old copy of its data directories, and stops writing. A broker that has just
//     started first waits for the heartbeats of a possible original (silence.go).
//
// # Deletion
//
// An object is deleted only by [Bucket.remove], and only if all of this is true (collect.go):
//
//   - A [Decision] names it. Decisions are objects, written after the replicated state has dropped what they name.
//   - The decision is in the current scope. A takeover, or a recovery with a loss, can bring objects back into use, and
//     therefore begins a new scope.
//   - The decision is older than remote.delete.grace.ms, and the controller has run that long (copyguard.Grace).
//   - No backup names the object, and none is running that began before the decision.
//   - No copy that a broker has set aside lists the object. After a recovery, orphans and abandoned uploads also wait
//     until every broker has said so (set_aside.go).
//   - If another upload has replaced the object, no broker is down, and no replica lists it (replaced.go).
//
// A full bucket takes no heartbeat and no decision. Its recorded decisions are still carried out. An operator's
// [Bucket.Free] needs neither a record nor the grace period, and keeps the other conditions.
//
// # Objects
//
// They are JSON with a checksum (remote.Client.PutJSON).
//
//	claims/<number>                                     a Claim; the highest number counts
//	heartbeats/<claim>-<token>/<sequence / 1000>        a heartbeat
//	deletions/<claim>-<token>-<loss>/<time>-<random>    a Decision
//	test/<random>                                       what `millrace remote test` writes and deletes
//
// The bucket of replication.route.url has no owner. This package only tests it, with an object relay/test/<random>.
package buckets
