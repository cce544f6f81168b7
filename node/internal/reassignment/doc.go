// Package reassignment serves the partition reassignment APIs (KIP-455) and runs the balancer.
//
// A reassignment is a command of the catalog; node/store carries it out. The balancer (balancer.go) is active on the
// controller only. It collects the load of all brokers through a peer call, plans with node/internal/balance, and proposes the resulting
// reassignments. Its status is available from any broker (balance_status.go).
package reassignment
