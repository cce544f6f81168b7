package store

import (
	"errors"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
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
}

// abandonAfter is how long a removed shard may take to commit the removal of its partitions, before the local replica
// discards them on its own. The shard may have no quorum, because a decommissioned broker is stopped as soon as it is
// empty.
const abandonAfter = 10 * time.Second

// removeShards starts and advances the removal of local shards that the image does not list. The image must be proven
// newer than the start of this node, or it might merely not list them yet.
func (r *reconciler) removeShards(image *catalog.Image) {
	if image.Shards != r.pruned.Shards {
		r.pruned = image
		for id, s := range r.set.shards.Load().All {
			switch _, listed := image.Shard(uint64(id)); {
			case id == 0:
			case createdByOtherHistory(image, s):
				s.RetireDiverged()
			case !listed && !r.removes(s):
				r.removals = append(r.removals, &removal{shard: s, began: r.set.host.Clock.Now()})
			}
		}
	}
	kept := r.removals[:0]
	for _, x := range r.removals {
		if !r.remove(x) {
			kept = append(kept, x)
		}
	}
	clear(r.removals[len(kept):])
	r.removals = kept
}

func (r *reconciler) removes(s *shard.Shard) bool {
	return slices.ContainsFunc(r.removals, func(x *removal) bool { return x.shard == s })
}

// remove advances a removal without blocking, and reports whether it has ended.
func (r *reconciler) remove(x *removal) bool {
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
				r.set.fail(err)
			}
		}
		// Erase the shard from the WAL last. A checkpoint written after this record would revive it at the next start.
		r.set.wal.Submit(wal.Append{Shard: x.shard.ID(), Forget: true, Done: forgotten})
		return true
	}
	if x.shard.Status().Diverged {
		return true // its records may exist nowhere else, so only DiscardDiverged removes it
	}
	if x.idle != nil {
		if idle, answered := x.idle.Try(); answered && idle {
			r.set.publish(r.set.shards.Load().Delete(ordered.Int(x.shard.ID())))
			x.checkpoint = host.NewFuture[error](r.set.host.Tasks)
			x.checkpoint.Watch(r.waiter)
			r.set.checkpointer.requests.Post(x.checkpoint) // fails only during shutDown
			return false
		} else if !answered || r.set.host.Clock.Now().Sub(x.asked) < retryEvery {
			return false
		}
		if hasStrays(r.set.Catalog(), x.shard) {
			// A recovered catalog may lack this shard only because it has lost the move into it. The stray may be the
			// only copy of its records, so the shard stays until the stray is reclaimed.
			x.idle, x.asked = nil, r.set.host.Clock.Now()
			return false
		}
		if r.set.host.Clock.Now().Sub(x.began) >= abandonAfter {
			// Dropping the partitions without a quorum is safe, because the catalog removes only a shard that owns
			// none. What is left here are copies that the catalog no longer uses.
			x.shard.Abandon()
		}
		r.set.checkpointer.request() // the files of dropped partitions are deleted only after a checkpoint
	}
	var runs bool
	x.asked = r.set.host.Clock.Now()
	x.idle, runs = x.shard.Empty()
	return !runs
}
