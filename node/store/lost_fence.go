package store

import (
	"millrace/node/catalog"
	"millrace/node/internal/recovery"
)

// A recovered catalog may list a shard as running that was fenced or removed by a lost change. Its partitions have continued
// elsewhere, so it must not elect a leader again from a replica that missed the change.

// fenceOfRemovedShard is the promise of a replica that was deleted with its shard. No fence has this number, so the empty
// replica never counts as a survivor.
const fenceOfRemovedShard = 1

// mayHaveRemoved reports whether this node may have deleted its replica of a shard because of a change that a recovery has lost.
func (r *reconciler) mayHaveRemoved(image *catalog.Image, id uint64) bool {
	before := r.started
	if image.Generation <= max(before.Generation, 1) {
		return false
	}
	if before.ClusterID != "" {
		_, listed := before.Shard(id)
		return !listed && id < before.NextShard
	}
	// The node has restarted, and the previous catalog is gone. It has acted on the recovered one if it has registered since.
	// The node on which the catalog was recovered has seen no lost change.
	recoveredElsewhere := r.set.identity.Generation < image.Generation
	return recoveredElsewhere && recovery.AbsentSinceRecovery(image, r.set.o.Node)
}

// firstFence returns the fence that keeps a new, empty replica from voting if it may have had entries before a recovery, or else 0.
func (r *reconciler) firstFence(image *catalog.Image, id uint64) uint64 {
	if image.Relisted(id) {
		return fenceOfRemovedShard
	}
	if r.mayHaveRemoved(image, id) {
		return fenceOfRemovedShard
	}
	return 0
}
