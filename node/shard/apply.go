package shard

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
)

// apply applies committed entries in order, publishes the result to readers, and only then completes the waiting
// requests. Batches that need more durable copies for min.insync.replicas move to minISRWaiters instead. It stops
// before an entry that needs the disk, and returns how many it has applied.
func (r *replica) apply(entries []*raftpb.Entry) int {
	if len(entries) == 0 {
		return 0
	}
	var committed, applied host.Instant
	if r.leading {
		committed = r.host.Clock.Now()
	}
	r.committedAt = committed
	for i, e := range entries {
		if r.partitions.NeedsDisk(r.window.slot(e.GetIndex()).walEntry()) {
			entries = entries[:i]
			break
		}
		if err := r.applyEntry(e); err != nil {
			r.fail(fmt.Errorf("apply entry %d: %w", e.GetIndex(), err))
			return i
		}
		r.applied, r.appliedTerm = e.GetIndex(), e.GetTerm()
	}
	r.partitions.FinishApply()
	if r.leading {
		applied = r.host.Clock.Now()
	}
	for _, e := range entries {
		s := r.window.slot(e.GetIndex())
		if s.proposed != 0 {
			r.replicator.noteCommit(committed.Sub(s.proposed))
		}
		var awaitDisk []hosted.Waiter
		for _, w := range s.waits {
			if w.Acks == 1 && e.GetIndex() > r.pipeline.durable {
				// The followers have committed the entry without this replica's copy. acks=1 is a promise about the
				// leader's own disk, so replica.durable completes the request.
				awaitDisk = append(awaitDisk, w)
				continue
			}
			w.Result.Times = Times{Proposed: s.proposed, Durable: s.durable, Committed: committed, Applied: applied}
			w.Result.AwaitedBucket = e.GetIndex() <= r.replicator.routing.delayedThrough
			r.completeApplied(e.GetIndex(), w)
		}
		s.waits = awaitDisk
	}
	r.pipeline.undecided.settle(r.applied, r.appliedTerm)
	r.reads.complete(r.applied)
	if r.alone() {
		r.window.discardThrough(r.appliedDurable())
	} else {
		r.window.discardThrough(min(r.appliedDurable(), r.window.excess(r.limits.window())))
	}
	if r.leading && !r.serving && r.appliedTerm == r.term {
		// A leader's log has every entry that earlier leaders committed, before the first entry of its own term. The
		// applied state is therefore complete now, and admission can derive offsets and producer state from it.
		r.serving = true
		r.updateISR()
		r.publishStatus()
		r.partitions.BeginServing()
	}
	return len(entries)
}

// applyEntry applies a membership change, or passes an entry to the partitions.
func (r *replica) applyEntry(e *raftpb.Entry) error {
	if e.GetType() != raftpb.EntryNormal {
		return r.applyChange(e)
	}
	if len(e.GetData()) == 0 { // a no-op entry
		return nil
	}
	s := r.window.slot(e.GetIndex())
	if len(s.payload.Parts) > 0 || s.location.Size() > 0 {
		r.lineage.noteWrite(e.GetIndex())
	}
	if err := r.partitions.Apply(s.walEntry(), s.waits); err != nil {
		return err
	}
	if e.GetIndex() <= r.pipeline.durable {
		// Only a durable entry has a location in the WAL from which a follower can be served. The payload of any other
		// stays in memory until replica.durable releases it.
		r.pipeline.drop(s)
	}
	return nil
}
