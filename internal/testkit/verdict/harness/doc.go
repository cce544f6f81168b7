// Package harness runs a client program against an in-process cluster, injects faults, and records a [verdict.History].
// The program is a command, which needs Unix process groups, or a [Function]. The two differ only in how an instance is
// started, paused and killed (program.go). Both front ends check their settings with declaration.go.
//
// [Run] starts the cluster and the program, and learns the requests that the program repeats (cycle.go). It derives the faults
// from them (plan.go), and injects one at a time (disturb.go). It then lets the program catch up, stops it, and reads all topics
// (phases.go). A comparison adds runs without faults (reference.go). docs/decisions/0029 gives the reasons.
//
// Faults are aimed. A rule of package faultrule fails or withholds a request that has work, and the program is killed in that
// state. A kill at a random time would almost always miss it.
//
// Waits end on observed requests, so a slow machine makes a run longer and not weaker. A restart repairs a hung thread and
// reprocesses a dropped record, so the next fault waits until the program works and has committed (recovery.go), and until
// every other partition that it reads has advanced (progress.go, stalls.go). Only then does the fault count (coverage.go).
//
// One goroutine owns a run, and restarts the program whenever it waits (supervisor.go). The feeder and the reaper, which spares
// the run a dead process's timeouts, have their own, and share only the recorder with it.
//
// The harness's own clients bypass the injector (own.go), so rules and the recorder see only the program.
package harness
