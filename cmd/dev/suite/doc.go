// Command suite runs the tests of `make test`, `make test-all` and `make test-rest`, and prints their progress.
//
//	go run ./cmd/dev/suite [-packages PATTERNS] [-except PATTERNS] [-jobs N] short|all|rest [flags of go test]
//
// The short suite is `go test -short` without the developers' tools, and with only a sample of the packages whose tests
// are system tests (selection.go). The rest is every test that the short suite leaves out, or that can behave
// differently under -short (sources.go). So short and rest together make every assertion of all.
//
// With -json or -v the output is that of go test. Otherwise it is a line for each package as it finishes, and the
// output of the tests that failed.
package main
