// Package simtestcmd implements `millrace sim test`, on package wasmtest. It does not import the broker: a test brings
// its own.
//
// Standard output depends only on the source and the flags, whatever the machine and --jobs: results appear in the
// order of packages, seeds and tests, and real times go to standard error.
package simtestcmd
