package hosted

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/shard/internal/entry"
)

// Enqueue adds a request to the backlog and wakes the shard: its clock must tick until all replicas have the entry, and
// followers that receive one expect heartbeats from then on.
func (a *Admitter) Enqueue(q *Request) {
	if a.partitions.failed() {
		q.drop()
		return
	}
	a.partitions.replica.Wake()
	a.insert(q)
}

// insert gives a request its position in the backlog. The batches of light clients and of coordinators pass other
// clients' batches.
func (a *Admitter) insert(q *Request) {
	at := len(a.backlog)
	if at > 0 && q.origin == nil && q.kind == entry.KindBatch && q.marker == nil {
		q.urgent = a.partitions.settings[q.partition].Internal
	}
	for q.urgent && at > 0 && q.mayPass(a.backlog[at-1]) {
		at--
	}
	a.backlog = slices.Insert(a.backlog, at, q)
}

// mayPass reports whether an urgent batch may be appended before an earlier request. An idempotent producer keeps its
// order even if it has reconnected.
func (q *Request) mayPass(earlier *Request) bool {
	sameProducer := q.batch.Idempotent() && q.batch.ProducerID == earlier.batch.ProducerID
	return earlier.origin != nil && earlier.origin != q.origin && !earlier.urgent && !sameProducer
}

// RefuseAll fails every waiting request with NOT_LEADER_OR_FOLLOWER.
func (a *Admitter) RefuseAll(reason string) {
	a.releaseHeld()
	for _, q := range a.backlog {
		a.noteRejection(q)
		q.answer(Result{Error: wire.ErrNotLeaderOrFollower, Message: reason})
	}
	clear(a.backlog)
	a.backlog = a.backlog[:0]
}

// Drop releases the buffers of all waiting requests without completing the requests.
func (a *Admitter) Drop() {
	a.releaseHeld()
	for _, q := range a.backlog {
		q.drop()
	}
	a.backlog = nil
}

// Reaches reports whether the backlog has at least so many bytes.
func (a *Admitter) Reaches(bytes int) bool {
	for _, q := range a.backlog {
		bytes -= len(q.batch.Bytes) + len(q.command)
		if bytes <= 0 {
			return true
		}
	}
	return false
}

// Waiting returns the number of requests in the backlog.
func (a *Admitter) Waiting() int { return len(a.backlog) }

// Size returns the bytes of the batches or the command of the request at a position of the backlog.
func (a *Admitter) Size(i int) int { return len(a.backlog[i].batch.Bytes) + len(a.backlog[i].command) }

// ThrottledSize returns the bytes of the batches of the request at a position of the backlog, or 0 if it must not be
// slowed down for a lagging follower, being that of a light client or a coordinator.
func (a *Admitter) ThrottledSize(i int) int {
	q := a.backlog[i]
	if q.urgent || a.partitions.settings[q.partition].Internal {
		return 0
	}
	return len(q.batch.Bytes)
}

// PromoteWALExempt moves the requests that never wait for the WAL to the front of the backlog, and returns their
// number. They create partitions, or free space. Each passes only client batches, and requests for other partitions.
func (a *Admitter) PromoteWALExempt() (n int) {
	backlog := a.backlog
	for i, q := range backlog {
		if !slices.Contains([]int{entry.KindAdopt, entry.KindDrop, entry.KindLogStart, entry.KindRemote}, int(q.kind)) {
			continue
		}
		ordered := func(p *Request) bool { return p.partition == q.partition && p.kind != entry.KindBatch }
		if !slices.ContainsFunc(backlog[n:i], ordered) {
			copy(backlog[n+1:i+1], backlog[n:i])
			backlog[n] = q
			n++
		}
	}
	return n
}
