// Package kind is the interface between the group coordinator (node/group) and the kinds of groups that are implemented outside
// of it: share groups and streams groups.
//
// A kind supplies a [Group], whose state is derived from its records in __consumer_offsets, and [Request] types. The coordinator
// supplies everything else: one ID space for all kinds, replay, batching, rollback, timers, committed offsets, ListGroups,
// DeleteGroups, and the rebalance history.
//
// # Operations
//
// Requests and timers are operations, and those of one group run in sequence. An operation examines the group and an [Env], and
// returns an [Outcome] without changing the group. The coordinator then
//
//  1. applies the outcome's records to the leader's copy of the group, and calls Accepted;
//  2. appends the records;
//  3. when they are durable, calls Stored and sends the reply.
//
// If the append fails, the leader's copy is replaced by a clone of the stored group, which is resumed as after an election. A
// reply therefore never exposes state that can be lost, and a read is an operation without records.
//
// # Records
//
// Compaction keeps only the last record of each key, so Apply must accept a group's records in any order, and tombstones of keys
// that it has not seen. A group exists while its [Kind.GroupKey] has a value. Other records may outlive that one, and their
// timers keep running, while the ID is free for a group of any kind.
package kind
