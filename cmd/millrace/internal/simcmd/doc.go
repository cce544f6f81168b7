// Package simcmd implements `millrace sim`. Batches of seeds and shrinking run in worker processes, because a run may crash or hang.
//
// A campaign is a range of seeds or a list of planted bugs. --shard runs every nth of them and adds to its JSON report the
// build and the campaign, from which `sim merge` verifies that a set of reports is complete.
//
// --plan also takes a rehearsal file (rehearsal*.go), whose scenarios package rehearsal runs in this process.
package simcmd
