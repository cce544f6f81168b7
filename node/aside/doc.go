// Package aside stores copies of partitions that a broker no longer serves, but must not delete: a recovery or an
// accepted loss may have left them with the only copy of some records. Package store decides which copies those are
// (decision 66).
//
// # Files
//
// Each copy has a directory partitions/set-aside-ID, which is on the volume of its segments, and which older releases
// ignore. It has the segment files under their original names, and one of these:
//
//	pending       the description, while segment files may still be in the partition's directory
//	description   the description of a complete copy
//	discarded     marks a copy whose deletion has begun
//
// A copy is set aside in three steps, so that no crash leaves its files without an owner:
//
//  1. [Prepare] writes "pending", after the segments are durable.
//  2. The shard's checkpoint without the partition becomes durable.
//  3. [Complete] moves the files, after their last reader.
//
// After a crash, [Recover] undoes step 1 or repeats step 3.
//
// # Format
//
//	description   CRC32C of the rest, 8 hex digits | newline | Copy as JSON, with "format": 1 and the encoded
//	              partition.Checkpoint
package aside
