package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/shard/internal/hosted"
)

const (
	// The payload of unapplied entries is limited to min(maxInflightBytes, WAL limit/inflightWALDivisor) by default.
	// Entries proposed together form one append, which should not need a WAL file of its own. Further requests wait in
	// the backlog, which the server's request memory budget limits.
	maxInflightBytes   = 32 << 20
	inflightWALDivisor = 8
	// With busyAppends unapplied WAL appends in flight, small requests wait to share an entry. Another append would only queue,
	// and not become durable sooner.
	busyAppends = 4
	// eagerBytes is the backlog size from which requests are proposed even if the WAL is busy.
	eagerBytes = 256 << 10
)

// propose packs requests from the backlog into entries and steps Raft with all of them at once. If the replica is not
// serving, it fails them instead. It returns false if the backlog is empty or must wait: during a leadership transfer,
// at the limits on what is in flight, for its share of a full WAL, while the WAL is busy and the backlog is small, or
// for a round of the WriteScheduler.
func (r *replica) propose() bool {
	a := r.admitter
	if a.Waiting() == 0 {
		return false
	}
	if !r.serving {
		// These requests are in no entry yet, so their clients can safely repeat them on another leader.
		a.RefuseAll("")
		return true
	}
	batching := r.pipeline.awaited(r.applied, busyAppends) == busyAppends && !a.Reaches(eagerBytes)
	if r.transferring || r.pipeline.inflight.Full() || r.pipeline.congested() || batching {
		return false
	}
	if r.replicator.throttleAllows(1) == 0 {
		return false
	}
	if r.identifyLate() {
		return true
	}
	var requests int
	if r.walFull() {
		requests = r.fullWALAllows()
	} else {
		requests = r.arrangeBacklog()
	}
	if requests == 0 {
		return false
	}
	round := a.Build(r.replicator.throttleAllows(requests))
	r.reads.deferRefusals(round.Refusals)
	r.replicator.throttle.charge(round.Proposals)
	r.attachDuplicates(round.Duplicates)
	r.partitions.PublishPlaces() // readers must see that a partition is being sealed before its seal can commit
	if len(round.Proposals) > 0 {
		r.proposeEntries(round.Proposals)
	}
	return true
}

// proposeEntries passes the entries that admission has built to Raft.
func (r *replica) proposeEntries(built []*hosted.Proposal) {
	m := &raftpb.Message{Type: raftpb.MsgProp.Enum(), From: &r.o.Replica}
	for _, p := range built {
		m.Entries = append(m.Entries, &raftpb.Entry{Data: p.Data})
	}
	r.replicator.adaptRoutes(built)
	if err := r.node.Step(m); err != nil {
		// Raft accepts or drops the entries of one message together, so none of them is in the log. Their offsets can
		// be assigned again.
		r.admitter.Undo()
		r.reads.withdrawIf((*readRequest).awaitsBatch) // the batch that they wait for may have been undone
		r.admitter.Reject(built, err)
		return
	}
	r.pipeline.proposed = append(r.pipeline.proposed, built...)
}

// attachDuplicates makes duplicate requests wait for the last entry, whose index is >= that of their originals.
func (r *replica) attachDuplicates(waits []hosted.Waiter) {
	if last := r.window.last(); last > r.applied {
		s := r.window.slot(last)
		s.waits = append(s.waits, waits...)
		return
	}
	for _, w := range waits {
		r.completeApplied(r.applied, w)
	}
}

// walFull reports whether the WAL is full. If so, it calls Options.Full once; the node calls Shard.Nudge when there may
// be space again.
func (r *replica) walFull() bool {
	if !r.wal.Pressure().Full {
		return false
	}
	if r.o.Full != nil && !r.awaitingNudge {
		r.awaitingNudge = true
		r.o.Full()
	}
	return true
}

// arrangeBacklog returns how many requests to propose now. That is 0 while they wait for a round of the WriteScheduler.
func (r *replica) arrangeBacklog() int {
	a, all := r.admitter, r.admitter.Waiting()
	if r.machine != nil || r.o.NoStaging {
		return all
	}
	inRounds := r.wal.Shortage().Bytes > 0
	switch {
	case inRounds && r.awaitsRound():
		return 0
	case all == 1 || r.replicator.throttleAllows(all) < all: // under the throttle, the order decides who waits
	case inRounds || a.Reaches(r.o.LargeBatch):
		a.SortRuns()
	}
	return all
}
