package store

import (
	"errors"
	"slices"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/reassign"
	"millrace/wal"
)

// removal tracks the shutdown of a local shard that is no longer in the catalog. The reconciler advances it in each
// pass.
type removal struct {
	shard *shard.Shard
	began host.Instant
	// idle is the shard's response to whether all its partitions and files are gone. checkpoint is requested after the
	// shard has left Set.shards; once it completes, no checkpoint that includes the shard can be in progress.
	idle       *host.Future[bool]
	checkpoint *host.Future[error]
	asked      host.Instant
	// strayWait is the time for which the shard has had strays but no leader, with all brokers present.
	strayWait reassign.StrayWait
	// abandoned is set once the replica has dropped its partitions on its own.
	abandoned bool
}

// abandonAfter is how long a removed shard may take to commit the removal of its partitions, before the local replica
// discards them on its own. The shard may have no quorum, because a decommissioned broker is stopped as soon as it is
// empty.
const abandonAfter = reassign.StrayTimeout

// removeShards starts and advances the removal of local shards that the image does not list. The image must be proven
// newer than the start of this node, or it might merely not list them yet.
func (r *reconciler) removeShards(image *catalog.Image) {
	if image.Shards != r.pruned.Shards || image.Generation != r.pruned.Generation {
		r.pruned = image
		for id, s := range r.set.shards.Load().All {
			switch _, listed := image.Shard(uint64(id)); {
			case id == 0:
			case recovery.CreatedByOtherHistory(image, s):
				s.RetireDiverged()
			case !listed && !r.removes(s.ID()):
				r.removals = append(r.removals, &removal{shard: s, began: r.set.host.Clock.Now()})
			}
		}
	}
	kept := r.removals[:0]
	for _, x := range r.removals {
		if !r.remove(image, x) {
			kept = append(kept, x)
		}
	}
	clear(r.removals[len(kept):])
	r.removals = kept
}

func (r *reconciler) removes(id uint64) bool {
	return slices.ContainsFunc(r.removals, func(x *removal) bool { return x.shard.ID() == id })
}

// remove advances a removal without blocking, and reports whether it has ended.
func (r *reconciler) remove(image *catalog.Image, x *removal) bool {
	if x.checkpoint != nil {
		err, taken := x.checkpoint.Try()
		if !taken {
			return false
		}
		if err != nil {
			return false // the checkpoint failed, so the node is stopping, and shutDown stops the shard
		}
		x.shard.Stop()
		r.set.host.Log.Info("stopped a shard that was removed from the cluster metadata", "shard", x.shard.ID())
		forgotten := func(err error) {
			if err != nil && !errors.Is(err, wal.ErrClosed) {
				r.set.tasks.Fail(err)
			}
		}
		// Erase the shard from the WAL last. A checkpoint written after this record would revive it at the next start.
		r.set.wal.Submit(wal.Append{Shard: x.shard.ID(), Forget: true, Done: forgotten})
		r.restartIfListed(image, x.shard.ID())
		return true
	}
	if x.shard.Status().Cause == shard.Diverged {
		return true // its records may exist nowhere else, so only offline.DiscardDiverged removes it
	}
	if _, listed := image.Shard(x.shard.ID()); listed && !x.abandoned {
		return true // a recovery, or the adoption of a stray, has listed it again
	}
	if x.idle != nil {
		if idle, answered := x.idle.Try(); answered && idle && !r.hasTailToKeep(x.shard) {
			r.set.publish(r.set.shards.Load().Delete(ordered.Int(x.shard.ID())))
			x.checkpoint = host.NewFuture[error](r.set.host.Tasks)
			x.checkpoint.Watch(r.waiter)
			r.set.checkpointer.requests.Post(x.checkpoint) // fails only during shutDown
			return false
		} else if !answered || r.set.host.Clock.Now().Sub(x.asked) < retryEvery {
			return false
		}
		if r.awaitsReclaim(image, x) {
			// A recovered catalog may lack this shard only because it has lost the move into it. The stray may be the
			// only copy of its records, so the shard stays until the stray is reclaimed.
			x.idle, x.asked = nil, r.set.host.Clock.Now()
			return false
		}
		if r.set.host.Clock.Now().Sub(x.began) >= abandonAfter {
			r.abandon(x)
		}
		r.set.checkpointer.request() // the files of dropped partitions are deleted only after a checkpoint
	}
	var runs bool
	x.asked = r.set.host.Clock.Now()
	x.idle, runs = x.shard.Empty()
	return !runs
}

// awaitsReclaim reports whether a removed shard has strays that may still become their partitions again. They cannot if
// it has no leader although all brokers are present, and no replica can report them.
func (r *reconciler) awaitsReclaim(image *catalog.Image, x *removal) bool {
	if !r.set.Moves.HasStrays(image, x.shard) {
		return false
	}
	stuck := !r.set.Moves.HasLeader(x.shard.Status()) && r.set.Moves.AllBrokersPresent(image)
	return !x.strayWait.Over(r.set.host.Clock.Now(), stuck && len(r.set.Moves.UnreportedStrays(image)) == 0)
}

// hasTailToKeep reports whether a removed shard has unapplied entries, which may be the last copy of acknowledged
// records: a follower learns late that an entry is committed.
func (r *reconciler) hasTailToKeep(s *shard.Shard) bool {
	if !r.set.Keeper.Doubts() {
		return false
	}
	status := s.Status()
	return status.Applied < status.Last
}

// abandon takes one step toward dropping a shard's partitions without a quorum. That is safe, because the catalog removes
// only a shard that owns none, and the keeper sets aside what may be orphaned.
func (r *reconciler) abandon(x *removal) {
	switch {
	case !r.hasTailToKeep(x.shard):
		x.abandoned = true
		x.shard.Abandon()
	case !x.shard.Status().Retired():
		// A replica that applies uncommitted entries must never take part in Raft again.
		x.shard.PromiseFence(fenceOfRemovedShard)
	default:
		x.shard.FinishFenced()
	}
}

// restartIfListed starts an empty replica, which never votes, of a shard that was listed again during its removal.
func (r *reconciler) restartIfListed(image *catalog.Image, id uint64) {
	listed, ok := image.Shard(id)
	if !ok {
		return
	}
	if own, member := listed.Member(r.set.o.Node, r.set.identity.Directory); member {
		r.set.tasks.Fail(r.set.start(listed, own, fenceOfRemovedShard))
	}
}
