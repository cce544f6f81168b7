// Package harness runs a client program against an in-process cluster, injects faults, and records a [verdict.History].
// It needs Unix process groups.
//
// [Run] has four phases. It starts the cluster and the program, and waits for progress. It applies the steps of a plan that
// depends only on the seed and the options, and waits after each until the program makes progress again, so that every fault
// meets a working program however slow that is. It lets the program catch up. Finally it stops the program and reads all topics.
//
// Kills are aimed. A rule of package faultrule withholds the program's output or its commit, the recorder sees that request,
// and the program is killed in this state. A kill at a random time would almost always miss it.
//
// The harness's own clients bypass the injector (own.go), so rules and the recorder see only the program.
package harness
