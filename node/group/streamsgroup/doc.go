// Package streamsgroup implements streams groups (KIP-1071) as a kind of group (node/group/kind). Package topology validates
// topologies, derives their tasks and internal topics, and computes target assignments.
//
// # Members
//
// The protocol is that of consumer groups, with tasks in place of partitions. A heartbeat updates the member, the group epoch and
// the target assignment, and then moves the member one step towards its target (heartbeat.go, reconcile.go). A member has a task
// as active, standby or warm-up task, until it reports that it has revoked it or until it is removed. Two invariants hold:
//
//   - At most one member has a task as active task.
//   - At most one member of a process has a task in any role, because they share a state directory.
//
// No tasks are assigned until all topics of the topology exist. The reply to a heartbeat lists the missing internal topics, which
// the broker creates with the member's permissions.
//
// # Transient state
//
// Members, assignments and the topology are Kafka's records 17 to 23 (records.go). Reported task offsets, a shutdown request, the
// initial delay and the topology description are in the leader's memory only. A new coordinator asks for the description again.
//
// # Differences from Kafka
//
//   - A heartbeat that shows that the member missed a response gets the assignment again.
//   - A static member may repeat its join.
//   - The endpoint epoch is derived from log offsets, so it does not repeat after a failover. It also changes when a member leaves.
//   - Topology descriptions need no plugin.
//   - While the members of a classic Kafka Streams group are silent, a join gets a retriable error and not a fatal one.
package streamsgroup
