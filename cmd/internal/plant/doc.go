// Command plant writes a copy of the source that contains all planted bugs, each guarded by its name, and a
// build overlay that substitutes it for the real source:
//
//	go run ./cmd/internal/plant build/planted
//	go build -tags mutants -overlay build/planted/overlay.json ./cmd/millrace
//
// With -list FILE it writes the list of package mutant instead, which `go generate ./node/host/mutant` does.
//
// # The format of mutants.diff
//
// Each package's mutants.diff holds its bugs, as a unified diff without line numbers:
//
//	--- recover.go
//	bug wal-cut-forgotten (unit test): wal: recovery keeps the entries after a snapshot that replaced the log
//	@@
//	-	if record.cut > 0 {
//	+	if record.cut > 0 && !mutant.On("wal-cut-forgotten") {
//
// "--- NAME" begins the hunks of a file, and "@@" begins one hunk. Its lines begin with a space if they stay, with "-"
// if the bug replaces them, and with "+" if the bug adds them. The lines that stay or are replaced must occur exactly
// once in the file, in sequence. Lines before the first "---" are comments.
//
// "bug NAME (HOW): DESCRIPTION" declares a bug. It stands above a hunk that tests mutant.On with that name; further
// hunks of the bug, in any package, have no such line. HOW says what must find the bug:
//
//	sim                      the simulator, with its default workloads
//	sim --moves --queues     the simulator with these flags; see workloadFields
//	unit test                a test with Mutants in its name, which `make package-mutants` runs
//	unit test, sim --tables  such a test; the flags apply if a search names the bug
//
// Plant a new bug only to test the simulator's checks. An ordinary regression test is seen to fail once instead.
package main
