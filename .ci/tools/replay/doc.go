// Package replay has the tests that .ci/replay runs under `millrace sim test`. They give unchanged clients only the
// addresses, and print when each record arrives, so that any difference between two runs shows in the output.
package replay
