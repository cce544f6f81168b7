package records

import (
	"time"

	"millrace/net/server"
	"millrace/node/host"
	"millrace/partition"
)

// An answer to a fetch holds the cached tails of partitions in memory until the client has taken it, also when the cache
// would let go of them. So a fetch reserves them in the server's budget of answers before it reads ([server.Share]).
// When many clients are slow to take their answers, the budget is used up. A fetch then finds less, or waits as if there was
// nothing new, and is answered without records when its time is over.

// memoryAgain is how soon a fetch that found no memory looks again.
const memoryAgain = 20 * time.Millisecond

// leastRead is the least that is worth a read. A batch that is larger than what was reserved is read all the same: clients could not
// go on otherwise.
const leastRead = 4 << 10

// memory is the fetch's share of the budget; nil without a connection.
func (f *fetchRun) memory() *server.Share {
	if f.req.Connection == nil {
		return nil
	}
	return f.req.Connection.Share()
}

// reserve takes up to n bytes; false when there is none worth the while.
func (f *fetchRun) reserve(n int64) (int64, bool) {
	got := f.memory().Reserve(max(n, leastRead))
	if got < min(n, leastRead) || got == 0 {
		f.memory().Give(got)
		f.tight = true
		return 0, false
	}
	f.memory().Give(max(got-n, 0))
	return min(got, n), true
}

// keep gives back what was reserved for a range, which is nil when nothing was read, and is not needed.
func (f *fetchRun) keep(r *partition.Range, reserved int64) {
	if r != nil {
		reserved -= server.InMemory(r.Parts)
	}
	f.memory().Give(reserved)
}

// again is when to look again although nothing has changed.
func (f *fetchRun) again(until host.Instant) host.Instant {
	if !f.tight {
		return until
	}
	f.tight = false
	return min(until, f.req.Now().Add(memoryAgain))
}
