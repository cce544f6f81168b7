// Package ledger is an example of testing your own program in the simulator. It runs against simulated brokers that lose
// power, pause and are partitioned, and a failing seed fails again in the same way.
//
// The program (ledger.go) keeps accounts in a topic: [Accounts] applies transfers in log order, and [Service] produces and
// consumes them. It does all I/O through [millrace/node/host], so it also runs in production, on node/host/machine.
//
// The world (world.go) has three brokers, the services as clients, and seeded faults. The invariants are in ledger_test.go:
// money is neither created nor lost, a confirmed transfer is applied exactly once, and services at the same offset agree.
// One test plants the typical bug of such programs, which the simulator must find: an entry that was produced again after
// a lost response is applied twice.
package ledger
