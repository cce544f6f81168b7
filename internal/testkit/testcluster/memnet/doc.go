// Package memnet is a network in memory with the behavior of TCP on loopback: connections are buffered and have deadlines, a
// dial succeeds before it is accepted, and errors are those of package net, so that clients classify them as usual.
//
// It starts no goroutine and waits only on sync.Cond, so a blocked call is durably blocked inside testing/synctest.
// [Network.Transport] presents it as a host.Transport.
package memnet
