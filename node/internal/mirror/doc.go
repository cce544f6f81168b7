// Package mirror copies topics from another Kafka cluster with the same offsets, and fails over to them. A [Link] in the cluster
// metadata describes a mirror, and package imports keeps its topics read-only. Decisions 22, 83 and 84 have the reasons.
//
// # Tasks of a mirror, on every broker
//
//	runner    matches the partitions that this broker leads with their leaders at the source (runner.go)
//	fetchers  one for each of those leaders: fetch, verify and append batches (fetcher.go)
//	sync      on the active controller: new topics and partitions, configs, ACLs and group offsets (sync_*.go)
//
// # Divergence
//
// A partition is always a prefix of its source. That is checked by recorded histories, and where these are unknown by leader
// epochs and the contents of batches (compare.go). A result holds for one connection and leader epoch (match.go), and each step
// takes its history from the connection that has fetched it. A verdict needs a fetch later than its own connections (confirm.go).
//
// A partition that has records which the source lacks is paused. After a failback or `mirror resume` it is truncated instead
// (truncate.go), once these records are in a topic of their own. Both first list their losses (preview.go), and need evidence
// that the source is related (relation.go). A failback does not shorten a topic's retention (own_retention.go).
//
// A gap that the source has compacted may have had a tombstone or a marker. If enough time has passed for that (gaps.go), the
// committed state of both sides is compared before the gap is copied (state.go).
//
// # Rolling mirrors
//
// With Link.Rolling, clients move here before the failover (docs/decisions/0071):
//
//	forwarders  one for each producing connection: send its batches to the source, and await their import (forward*.go)
//	holds       every broker refuses a group (hold.go) until the controller records its release (release.go)
//	survey      names what is left to move (survey.go), and records positions that no commit has (starts.go)
//	cutover     parks the batches, and promotes or is voided (cutover.go); strays.go has those that were in flight
//
// # Queues
//
// A share group of a mirrored topic brings its configs and its dead letter topic (sync_queues.go), and the
// permissions of its hold and copies (sync_grants.go). A planned failover is refused while one would lose any of them
// (failover_queues.go).
//
// # Ownership
//
// Everything that is copied has a recorded owner (docs/decisions/0027):
//
//	topics           catalog.Ownership, and a cutover document with the ends at the failover
//	group offsets    a field of the offset's own record (package group); a document for share groups
//	ACLs             the ACL's ID (sync_acls.go)
//	fence ACLs       a document for each source (fence_record.go)
//	users, quotas    a digest of the last copy (sync_settings.go)
//
// A failover moves them in one metadata change (promote.go), and adds them to the takeover document (owners.go), by which the
// other cluster's failback follows (failback.go). Every change of a round is conditional on the version of the [Link].
//
// A copied offset is never above the local end of its partition, and has no leader epoch.
package mirror
