// Package groups serves the APIs of groups and committed offsets: classic groups, consumer groups (KIP-848), the membership and
// offsets of share groups (KIP-932), and streams groups (KIP-1071).
//
// Handlers translate requests for the state machine in node/group, which node/internal/coordinator runs for each partition of
// __consumer_offsets (machine.go). A commit is acknowledged once it is applied. Offset fetches, lists and descriptions wait for
// a ReadIndex first, so a deposed coordinator never returns stale state.
//
// The delivery state of a share group belongs to the partitions' leaders. They ask the coordinator where a queue begins, and it
// sends them orders to reset or close queues (share_queues.go).
//
// Each broker measures the consumer lag of the groups that it coordinates (lag.go). The lag is exported as metrics, and with
// the causes of recent rebalances in a tagged field of DescribeGroups (group_info.go).
package groups
