// Package startcmd implements `millrace start`. It merges flags, environment and properties into millrace.Options, and applies the
// process-wide tuning that package millrace leaves to its caller: garbage collector, memory limit, GOMAXPROCS and timer slack.
package startcmd
