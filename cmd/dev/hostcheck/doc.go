// Command hostcheck reports code in simulated packages that bypasses the host interface.
//
//	hostcheck [packages]        default ./...
//
// A seed reproduces a run only if simulated code uses node/host for everything nondeterministic. One
// goroutine outside the scheduler, one real clock or one order-dependent map iteration makes every seed
// unrepeatable. In simulated packages (all except those listed in packages.go), hostcheck reports:
//
//   - go statements, channel types and operations, select and recover;
//   - imports that bypass the host interface, such as sync, os, net, syscall, crypto/rand and runtime;
//   - functions that bypass it in otherwise allowed packages: time.Now, the global generators of math/rand,
//     iter.Pull, the timers of context, and the default logger of log/slog;
//   - map iteration, by range or by maps.Keys and maps.Values, whose order could affect behavior.
//
// A loop over a map is accepted if its body is evidently order-independent (see maprange.go), or if a
// directive on the same or the preceding line explains why the order does not matter:
//
//	//host:ordered each partition is closed independently of the others
//	for _, p := range partitions {
//
// The reason is required. An unused directive is also reported, so that none outlives its loop.
//
// The analyzer follows golang.org/x/tools/go/analysis. Its driver is a small wrapper around "go list
// -export", because the x/tools drivers need modules that nothing else in this repository uses.
//
// This package's tests enforce the repository's other structural rules: the allowed imports between packages
// (imports_test.go, positions_test.go), the size limits (tidy_test.go), and one statement a line (statements_test.go).
//
// Exit status: 0 for no findings, 1 for findings, 2 if the packages could not be loaded.
package main
