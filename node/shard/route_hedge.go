package shard

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"millrace/node/catalog"
	"millrace/node/host"
)

// With catalog.RouteMixed, a commit needs the leader's disk and every follower on a link. If one of them is late, the
// leader hedges: it sends the other followers everything over links too, for hedgeTicks.

const (
	// A commit is late after hedgeFactor times the usual latency, but at least minHedge.
	hedgeFactor = 3
	minHedge    = 20 * time.Millisecond
	hedgeTicks  = 2
	// A hedge costs what was on the way through the bucket. So each that does not commit the entry doubles the delay, at
	// most maxHedgeDoublings times. One that does resets it, and so do hedgeMemoryTicks without a hedge.
	maxHedgeDoublings = 3
	hedgeMemoryTicks  = 600
)

// hedging decides when a commit is late.
type hedging struct {
	// latency is the moving average of the time from proposal to commit.
	latency   time.Duration
	doublings int
	// index is the entry of the last hedge until it is committed, and otherwise 0. tick is when that hedge began, and
	// replicas are the followers that it took off the bucket.
	index    uint64
	tick     int
	replicas []uint64
}

func (h *hedging) baseDelay() time.Duration { return max(minHedge, hedgeFactor*h.latency) }

// committed records the latency of an entry. A stall counts only a little, or the next one would go unnoticed.
func (h *hedging) committed(latency time.Duration) {
	h.latency += (min(latency, h.baseDelay()) - h.latency) / 16
}

// noteCommit records the time from the proposal of an entry to its commit.
func (r *replicator) noteCommit(latency time.Duration) {
	if r.routing.route == catalog.RouteMixed {
		r.routing.hedging.committed(latency)
	}
}

// hedgeAt returns when the oldest uncommitted entry is late, if a follower that waits for the bucket could commit it.
func (r *replicator) hedgeAt() host.Instant {
	if r.routing.route != catalog.RouteMixed || !r.participates() || r.applied == r.window.last() {
		return host.Never
	}
	if !slices.ContainsFunc(r.tracker.peers, func(m *peerState) bool { return m.flow.routedThrough > 0 }) {
		return host.Never
	}
	h := &r.routing.hedging
	delay := h.baseDelay()
	if r.ticks-h.tick < hedgeMemoryTicks {
		delay <<= h.doublings
	}
	return r.window.slot(r.applied + 1).proposed.Add(delay)
}

// hedge starts a hedge if a commit is late, and reports whether it did.
func (r *replicator) hedge() bool {
	h := &r.routing.hedging
	if h.index != 0 && r.applied >= h.index {
		r.judgeHedge()
	}
	at := r.hedgeAt()
	if at == host.Never || r.host.Clock.Now() < at {
		return false
	}
	if r.ticks-h.tick >= hedgeMemoryTicks {
		h.doublings = 0
	}
	h.index, h.tick, h.replicas = r.applied+1, r.ticks, h.replicas[:0]
	for _, m := range r.tracker.peers {
		if m.viaBucket {
			h.replicas = append(h.replicas, m.Replica)
		}
	}
	r.o.Relay.Stats().LateCommits.Add(1)
	r.useLinks(hedgeTicks)
	return true
}

// judgeHedge adjusts the delay when the entry of the last hedge is committed.
func (r *replicator) judgeHedge() {
	h, helped := &r.routing.hedging, false
	r.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if p.Match >= h.index && slices.Contains(h.replicas, id) {
			helped = true
		}
	})
	h.index, h.doublings = 0, min(h.doublings+1, maxHedgeDoublings)
	if helped {
		h.doublings = 0
	}
}
