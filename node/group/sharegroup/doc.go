// Package sharegroup is the coordinator's part of share groups (KIP-932), as a kind of group (node/group/kind).
//
// # Members
//
// The protocol is that of consumer groups without revocation. Several members may have the same partition, so a member gets its
// target assignment with its next heartbeat (heartbeat.go, assign.go). Unlike in Kafka, the response to a join already has it:
// no state is initialized first, and share.assignment.interval.ms does not delay a member that has no target yet.
//
// # Queues
//
// The delivery state of a partition, its queue, belongs to the partition's leader. The coordinator decides only where a queue
// begins (topics.go). A leader asks with [Subscription] before it opens a queue.
//
// Altering or deleting offsets, and deleting the group, store an [Order] for each partition. The broker delivers orders to the
// leaders and reports back with [Confirm]. Unconfirmed orders are repeated, also by the next coordinator and after the group was
// deleted. Until then their partitions are not assigned, so no member sees the old queue.
//
// Every decision has the [kind.Position] of its operation as its epoch. A queue obeys only newer epochs, so a delayed order is
// harmless, even for a new group with the same ID.
package sharegroup
