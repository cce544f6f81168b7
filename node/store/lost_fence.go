package store

import (
	"slices"

	"millrace/node/catalog"
	"millrace/node/legacytext"
	"millrace/node/level"
)

// A recovered catalog may list a shard as running that was fenced or removed by a lost change. Its partitions have continued
// elsewhere, so it must not elect a leader again from a replica that missed the change.

// fenceOfRemovedShard is the promise of a replica that was deleted with its shard. No fence has this number, so the empty
// replica never counts as a survivor.
const fenceOfRemovedShard = 1

// markOldFences sets BeforeRecovery in the fences of a catalog that is being recovered, unless they accept a loss.
func markOldFences(image *catalog.Image) {
	for id, listed := range image.Shards.All {
		if listed.Fence != nil && listed.Fence.Allows == catalog.LoseNothing {
			marked, fence := *listed, *listed.Fence
			fence.Reason, fence.BeforeRecovery = legacytext.LostFenceReason, true
			marked.Fence = &fence
			image.Shards = image.Shards.Set(id, &marked)
		}
	}
}

// mayHaveLostEvacuation reports whether the partitions of a fenced shard may have continued elsewhere by changes that a recovery
// has lost, and nobody has accepted the loss of those records.
func mayHaveLostEvacuation(image *catalog.Image, listed *catalog.Shard) bool {
	if listed.Fence.Allows != catalog.LoseNothing {
		return false
	}
	// A member that has returned has repeated its fence. One that was declared lost may never have done so.
	memberLost := slices.ContainsFunc(listed.Members, func(m catalog.Member) bool { return declaredLost(image, m.Directory) })
	return listed.Fence.BeforeRecovery || memberLost
}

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
	return recoveredElsewhere && absentSinceRecovery(image, r.set.o.Node)
}

// firstFence returns the fence that keeps a new, empty replica from voting if it may have had entries before a recovery, or else 0.
func (r *reconciler) firstFence(image *catalog.Image, id uint64) uint64 {
	if image.Relisted(id) {
		return fenceOfRemovedShard
	}
	if image.Level() >= level.Five && r.mayHaveRemoved(image, id) {
		return fenceOfRemovedShard
	}
	return 0
}

// lostFences returns the shards whose local replica obeys a fence that the catalog lacks.
func (s *Set) lostFences(image *catalog.Image) (ids []uint64) {
	if image.Generation <= 1 {
		return nil
	}
	for id, local := range s.shards.Load().All {
		if !local.Fenced() {
			continue
		}
		if listed, ok := image.Shard(uint64(id)); ok && listed.Fence == nil {
			ids = append(ids, listed.ID)
		}
	}
	return ids
}

// repeatLostFences asks the catalog for the lostFences, and reports whether there are any.
func (r *rescuer) repeatLostFences(image *catalog.Image) bool {
	ids := r.set.lostFences(image)
	for _, id := range ids {
		c := r.set.AcceptLoss(id, catalog.LoseNothing, "")
		c.Reason, c.BeforeRecovery = legacytext.LostFenceReason, true
		if !succeeded(r.set.Change(c, r.set.host.Clock.Now().Add(proposalTimeout))) {
			break
		}
	}
	return len(ids) > 0
}
