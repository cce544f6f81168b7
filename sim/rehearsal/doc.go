// Package rehearsal measures what maintenance costs clients on limited hardware, in simulated time (decision 76).
// docs/rehearsals.md defines the scenarios and the figures.
//
// [Run] gives each scenario a world of its own, without random faults:
//
//  1. The brokers start with production sizes (cluster.go), and the plan's stored data is written.
//  2. The steady load starts (load.go). Its batches are due at fixed times, however slow the cluster is.
//  3. After a warm-up, the scenario runs (scenarios.go), until the cluster has settled (health.go). The meter records
//     this period (meter.go).
//  4. The producers finish what was due, and every topic is read again.
//
// Each partition has one idempotent producer, and a record's contents follow from its offset (topic.go). Clients
// therefore detect a lost, duplicated, reordered or altered record without storing a history. Package trial has the
// checks of durability and linearizability, which are too expensive for this much data.
//
// Tasks share their state without locks, since the simulator runs one at a time. A failure ends the world with all its
// tasks, so waits have no error results.
package rehearsal
