// Package startcmd implements `millrace start`. It merges flags, environment and properties into millrace.Options, and applies the
// process-wide tuning that package millrace leaves to its caller: garbage collector, memory limit, GOMAXPROCS and timer slack.
//
// With --faults it runs an internal/testcluster behind internal/faultapi instead (faults.go).
package startcmd
