// Package wasmtest runs ordinary Go tests deterministically. It is behind `millrace sim test`.
//
// A package's tests are compiled for wasip1 and run by wazero. Such a guest has one thread, and no clock, randomness or
// file but what the host gives it. Its package net is a network in memory. A seed therefore decides the whole run:
//
//	randomness  one seeded source, from which Go seeds maps, select, math/rand and crypto/rand
//	time        clock.go: it advances by a little with each reading, and jumps when all goroutines are blocked
//	files       package guestfs: in memory, with the tested module read-only
//	limits      of virtual time, of steps without blocking (package rewrite) and of memory. None depends on the machine
//
// Package rewrite makes a guest faster, without a change of its results.
//
// [Tool.Find] lists packages, [Tool.Link] and [Load] make a [Guest] of one, and [Guest.Run] runs one test with one
// seed in a fresh instance. Package agent is added to each guest. docs/decisions/0130 gives the reasons.
package wasmtest
