package store

import (
	"millrace/node/catalog"
	"millrace/node/level"
	"millrace/node/ordered"
)

// A recovered catalog may list a shard as running that was fenced or removed by a lost change. Its partitions have continued
// elsewhere, so it must not elect a leader again from a replica that missed the change.

// fenceOfRemovedShard is the promise of a replica that was deleted with its shard. No fence has this number, so the empty
// replica never counts as a survivor.
const fenceOfRemovedShard = 1

// retireIfRemoved keeps a replica that has just started empty from voting, if this node saw its shard's removal before a recovery.
func (r *reconciler) retireIfRemoved(image *catalog.Image, id uint64) {
	before := r.started
	recovered := image.Generation > max(before.Generation, 1)
	_, listed := before.Shard(id)
	removed := !listed && id < before.NextShard
	if !recovered || !removed || image.Level() < level.Five {
		return
	}
	if local, runs := r.set.shards.Load().Get(ordered.Int(id)); runs {
		local.PromiseFence(fenceOfRemovedShard)
	}
}

// repeatLostFences fences the shards whose local replica obeys a fence that the catalog lacks. It reports whether there are any.
func (r *rescuer) repeatLostFences(image *catalog.Image) (found bool) {
	if image.Generation <= 1 {
		return false
	}
	for id, local := range r.set.shards.Load().All {
		if local.Status().Fence == 0 {
			continue
		}
		if listed, ok := image.Shard(uint64(id)); ok && listed.Fence == nil {
			found = true
			c := catalog.FenceShard{
				Shard: listed.ID, Begun: r.set.host.Clock.Wall().UnixMilli(), Allows: catalog.LoseNothing,
				Reason: "they had stopped before the metadata was recovered",
			}
			if !succeeded(r.set.Change(c, r.set.host.Clock.Now().Add(proposalTimeout))) {
				break
			}
		}
	}
	return found
}
