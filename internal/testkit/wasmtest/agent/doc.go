// Package agent is the part of `millrace sim test` that runs in the guest. Nothing imports it here: package wasmtest
// adds its source to the build of each tested package, so it works whichever version of Millrace that uses, or none.
//
// It reports the end of the virtual time and a loop that never blocks, each with a dump of all goroutines, and explains
// dials that cannot work. It may import only the standard library.
package agent
