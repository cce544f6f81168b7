// Package repair finds corrupt segments ([Scrubber]), restores the records that a replica lacks ([Filler]), and sets
// aside the replicas that may have the last copy of some ([Keeper]).
//
// A filler asks a shard which offsets a partition lacks. It salvages the valid batches of corrupt files and fetches the
// rest from any member that has it. The shard accepts the finished files, which count as present from the next
// checkpoint on. Package shard describes what a replica with an incomplete partition may do meanwhile. The most
// urgent copies run (fill_urgency.go), and suspend the others (fill_schedule.go). The schedulers of the link
// (fill_fetch.go) and of both volumes decide their speed.
//
// Corruption is detected by readers, by the check before the first read after a start, and by a peer that received bad
// bytes. The scrub, which reads everything in turn, finds the rest. A corrupt segment is verified, hidden from
// readers, salvaged and repaired. Bad batches that no replica has stay missing: reads of them fail, a log line
// names the remedy, and nothing is deleted. With Options.PastDamage, missing records of coordinators are discarded: a
// file without records closes the hole.
//
// # Orphaned copies
//
// After a recovery or an accepted loss, a replica that its shard drops may have the last copy of some records.
// [recovery.Dispose] is the only place that decides whether its files are deleted. The keeper sets the others aside
// (package aside) in the checkpoint that drops them. docs/decisions/0066 gives the reasons.
//
// # Formats
//
// In the notation of package store:
//
//	call 32, files        version u8 (1) | shard u | topic id 16 | index z | five times 0 z; response: status, count u, segments as in
//	                      a partition's checkpoint
//	call 33, range        version u8 (1) | shard u | topic id 16 | index z | base z | generation z | position z (-1: of the batch that
//	                      holds the offset) | offset z | bytes z; response: status, position z, whole batches
//	call 34, suspect      as call 33: the data received from that file was corrupt; response: status
//	call 36, segments     as call 32, but the segments are sections
//	call 37, holes        as call 32; response: status, a holes.Report
//	                      status: version u8 (1) | 0 ok, 1 the partition is not here, 2 the file has changed
package repair
