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

// removal ends a shard that the catalog does not have any more. The reconciler goes on with it in each pass.
type removal struct {
	shard *shard.Shard
	began host.Instant
	// idle says whether everything that was in the shard is gone; checkpoint is one that began when the shard was no longer
	// listed, so that none that has it is under way.
	idle       *host.Future[bool]
	checkpoint *host.Future[error]
	asked      host.Instant
}

// abandonAfter is how long the members of a shard may take to agree that its partitions have left. Too few may be there for that: a
// broker is stopped for good as soon as it is empty.
const abandonAfter = 10 * time.Second

// removeShards finds the shards that the catalog has removed, and goes on with them. The image is proven to be newer than the
// start of this node.
func (r *reconciler) removeShards(image *catalog.Image) {
	if image.Shards != r.pruned.Shards {
		r.pruned = image
		for id, s := range r.set.shards.Load().All {
			if _, listed := image.Shard(uint64(id)); id != 0 && !listed && !r.removes(s) {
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

// remove does what can be done for a removal, and returns whether it is done with.
func (r *reconciler) remove(x *removal) bool {
	if x.checkpoint != nil {
		err, taken := x.checkpoint.Try()
		if !taken {
			return false
		}
		if err != nil {
			return true // the node stops
		}
		x.shard.Stop()
		r.set.host.Log.Info("stopped a shard that was removed from the cluster metadata", "shard", x.shard.ID())
		forgotten := func(err error) {
			if err != nil && !errors.Is(err, wal.ErrClosed) {
				r.set.fail(err)
			}
		}
		r.set.wal.Submit(wal.Append{Shard: x.shard.ID(), Forget: true, Done: forgotten})
		return true
	}
	if x.idle != nil {
		if idle, answered := x.idle.Try(); answered && idle {
			r.set.publish(r.set.shards.Load().Delete(ordered.Int(x.shard.ID())))
			x.checkpoint = host.NewFuture[error](r.set.host.Tasks)
			x.checkpoint.Watch(r.waiter)
			return !r.set.checkpointer.asked.Post(x.checkpoint)
		} else if !answered || r.set.host.Clock.Now().Sub(x.asked) < retryEvery {
			return false
		}
		if hasStrays(r.set.Catalog(), x.shard) {
			x.idle, x.asked = nil, r.set.host.Clock.Now()
			return false
		}
		if r.set.host.Clock.Now().Sub(x.began) >= abandonAfter {
			x.shard.Abandon()
		}
		r.set.checkpointer.soon() // files go with the next one
	}
	var runs bool
	x.asked = r.set.host.Clock.Now()
	x.idle, runs = x.shard.Empty()
	return !runs
}
