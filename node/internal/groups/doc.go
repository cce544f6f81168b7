// Package groups serves the APIs of consumer groups and committed offsets, for the classic and the consumer protocol (KIP-848).
//
// Handlers translate requests for the state machine in node/group, which node/coordinator runs for each partition of
// __consumer_offsets (machine.go). A commit is acknowledged once it is applied. Offset fetches, lists and descriptions wait for
// a ReadIndex first, so a deposed coordinator never returns stale state.
//
// Each broker measures the consumer lag of the groups that it coordinates (lag.go). The lag is exported as metrics, and with
// the causes of recent rebalances in a tagged field of DescribeGroups (group_info.go).
package groups
