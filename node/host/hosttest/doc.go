// Package hosttest is the contract test suite of the host interface (node/host). Every implementation runs
// all of it, so that the simulator and the real machine behave alike.
package hosttest
