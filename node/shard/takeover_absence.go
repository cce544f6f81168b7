package shard

import (
	"time"

	"go.etcd.io/raft/v3"
)

// This file decides when the other replica of a pair counts as absent: it is silent, or it responds and makes no
// progress (decision 91). A wrong verdict costs redundancy or time, but no record: the grant ensures that.

const (
	// A disk is slower than the other if its latency is at least slowDiskLatency, and slowDiskFactor times the other's.
	slowDiskLatency = 100 * time.Millisecond
	slowDiskFactor  = 5
	// unfitDiskLatency is the latency from which a slower peer stays out of the ISR. It would soon stall the shard again.
	unfitDiskLatency = 500 * time.Millisecond
	// unexplainedStall is how long a leader waits for a follower that reports no slow disk.
	unexplainedStall = 5 * time.Second
)

// PairDisks has the disk latencies of both brokers, including operations that are still pending.
type PairDisks struct {
	// Known is set if the other broker has reported its latency recently.
	Known     bool
	Own, Peer time.Duration
}

func (d PairDisks) peerSlower() bool {
	return d.Known && d.Peer >= max(slowDiskLatency, slowDiskFactor*d.Own)
}
func (d PairDisks) ownSlower() bool {
	return d.Known && d.Own >= max(slowDiskLatency, slowDiskFactor*d.Peer)
}
func (d PairDisks) peerUnfit() bool { return d.peerSlower() && d.Peer >= unfitDiskLatency }

// stall measures for how long a pair has had no leader, or has not committed an entry that is durable locally.
type stall struct {
	// awaited is the index of that entry, and commit the commit index at the last tick.
	awaited, commit uint64
	// peerSlow is the part of that time in which the peer's disk was the slower one.
	peerSlow time.Duration
	// unexplained is for how long this replica has led with a fast disk, and has committed nothing at all.
	unexplained time.Duration
}

func (r *replica) pairDisks() PairDisks { return r.o.Pair.Disks(r.tracker.peers[0].Node) }

// measureStall is called for each tick of the node.
func (r *replica) measureStall() {
	s, peer, commit := &r.pair.stall, r.tracker.peers[0], r.window.hard.Commit
	progressed := r.leader != raft.None && commit >= min(s.awaited, r.window.last())
	// A replica from an old copy of a disk gets no vote, however fast the peer is.
	outdated := r.pair.peerLog.commit > r.window.last() || peer.divergence.logged
	if progressed || outdated {
		*s = stall{awaited: r.pipeline.durable, commit: commit}
		return
	}
	disks := r.pairDisks()
	if disks.peerSlower() {
		s.peerSlow += TickEvery
	}
	// Full disks and the bucket route have their own remedies.
	explained := disks.Own >= slowDiskLatency || peer.diskFull || peer.viaBucket
	s.unexplained += TickEvery
	if explained || !r.leading || commit != s.commit {
		s.unexplained, s.commit = 0, commit
	}
}

// peerAbsent reports whether this replica should continue without the other.
func (r *replica) peerAbsent() bool {
	p, peer := &r.pair, r.tracker.peers[0]
	limit, silence := r.o.Pair.Silence, time.Duration(p.silence)*TickEvery
	if r.uncompared {
		limit = r.o.Pair.SilenceAtStart
	}
	if peer.suspected {
		return silence >= limit
	}
	if r.pairDisks().ownSlower() {
		return false // this broker is the likely cause, and its claim would make the healthy replica ineligible
	}
	// Without a leader, a working peer sends only one message in each election timeout.
	const elections = 3 * electionTicks * TickEvery
	if silence >= max(limit, elections*time.Duration(r.stretch())) {
		return true
	}
	// A slow peer causes the back-off of elections, so only the distance extends the limit of a stall.
	limit = max(limit, elections*time.Duration(r.pace.stretches[peer.Node]))
	return p.stall.peerSlow >= limit || p.stall.unexplained >= max(limit, unexplainedStall)
}
