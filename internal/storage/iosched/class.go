package iosched

import (
	"time"

	"millrace/node/host"
)

// Class is a kind of background work.
type Class uint8

const (
	// Read is a read that misses the caches, for a consumer, a table, or an upload to a bucket.
	Read Class = iota
	// Segments is the write of records that are already durable in the WAL.
	Segments
	// CatchUp is a read of the WAL for a follower.
	CatchUp
	// Copy is either end of a repair or a reassignment.
	Copy
	// Compaction is a read or a write of the log cleaner.
	Compaction
	// Scrub is a read that verifies a segment.
	Scrub
	// Prepare is the zeroing of a new WAL file.
	Prepare
	// Delete is a step of a deletion.
	Delete
	classes
	// awaited is the class of what is no background work.
	awaited = classes
)

// String returns the name of the class.
func (c Class) String() string {
	return [classes]string{"read", "segments", "catch-up", "copy", "compaction", "scrub", "prepare", "delete"}[c]
}

// weights are the shares of the classes that wait together. Those weigh most that must keep up with producers.
var weights = [...]int64{Read: 16, Segments: 32, CatchUp: 32, Copy: 8, Compaction: 4, Scrub: 1, Prepare: 1, Delete: 4}

// intervals separate the pieces of a class beside foreground writes.
//
// The window cannot limit deletions: a file system discards the freed blocks later, and stalls durable writes by about
// 50 ms for each GB. Zeroing is optional, and is given up when the WAL grows faster, so it must not use a fast disk up.
var intervals = [classes]time.Duration{Delete: 10 * time.Millisecond, Prepare: 3 * time.Millisecond}

// maxWait is the longest time for which a waiting class gets no grant. So a hung operation, which never leaves the
// window, stops no other work.
const maxWait = 100 * time.Millisecond

// classQueue holds the waiting requests of a class, in their order of arrival.
type classQueue struct {
	waiting []*request
	// served is the granted cost divided by the weight. The class with the least goes next.
	served int64
	// granted is the time of the last grant.
	granted host.Instant
}

// request is a task's wait for a grant.
type request struct {
	grant   Grant
	arrived host.Instant
	waiter  host.Waiter
	granted bool
}

// overdueAt returns when the first request passes regardless of the limits.
func (q *classQueue) overdueAt() host.Instant {
	return max(q.granted, q.waiting[0].arrived).Add(maxWait)
}
