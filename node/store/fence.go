package store

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/ordered"
	"millrace/node/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
)

// The catalog fences a shard that has lost its quorum. Its remaining replicas promise never to participate in it again.
// The catalog then names the authoritative replica, from which the partitions move as if they were sealed. See "Quorum
// loss" in the package comment.

// diverged reports whether the local replica of a fenced shard may differ from the authoritative one.
func (s *Set) diverged(id uint64) bool {
	listed, ok := s.Catalog().Shard(id)
	return ok && listed.Fence != nil && !listed.Fence.Serves(s.moves.OwnReplica(listed))
}

// localSurvivor describes the local replica of a shard, or returns false if none is running.
func (s *Set) localSurvivor(id uint64) (r recovery.Survivor, hosted bool) {
	image := s.Catalog()
	listed, known := image.Shard(id)
	local, runs := s.shards.Load().Get(ordered.Int(id))
	if !known || !runs {
		return r, false
	}
	status := local.Status()
	r = recovery.Survivor{
		Node: s.o.Node, Replica: s.moves.OwnReplica(listed), Fence: status.Fence,
		Lost: status.Cause == shard.LostEntries || status.Cause == shard.Diverged,
		Term: status.LastTerm, Index: status.Last, DroppedTail: status.Pair.DroppedTail,
	}
	if r.Fence != 0 && (listed.Fence == nil || listed.Fence.Number != r.Fence) {
		// A recovery has lost the fence of this promise, which is as binding as a new one. But a replica without
		// partitions may have dropped them because of other lost changes.
		r.Lost = !holdsPartitions(local)
		if listed.Fence != nil {
			r.Fence = listed.Fence.Number
		}
	}
	for id, place := range local.Places() {
		if _, p, ok := image.Partition(catalogID(id)); !ok || p.Shard != listed.ID || place.Log.View().Whole {
			continue
		}
		asked, ok := local.Lacks(id)
		if !ok {
			return r, false
		}
		lack, ok := background.Await(s.tasks, asked)
		if !ok {
			return r, false
		}
		g := recovery.Gap{ID: catalogID(id)}
		for _, hole := range lack.Wanted {
			g.Offsets += hole.End - hole.Start
		}
		lack.Release()
		if !lack.Whole {
			// An incomplete partition without holes has been repaired, and waits for a checkpoint.
			r.Gaps = append(r.Gaps, g)
		}
	}
	return r, true
}

func holdsPartitions(local *shard.Shard) bool {
	for range local.Places() {
		return true
	}
	return false
}

// followFences makes the local replicas of fenced shards promise to obey the fence. An authoritative replica then
// applies its entire log, committed or not.
func (r *reconciler) followFences(image *catalog.Image) {
	kept := r.fenced[:0]
	for _, id := range r.fenced {
		listed, ok := image.Shard(id)
		s, runs := r.set.shards.Load().Get(ordered.Int(id))
		if !ok || listed.Fence == nil || !runs {
			continue
		}
		switch status := s.Status(); {
		case !status.Retired():
			s.PromiseFence(listed.Fence.Number)
		case status.Fence != 0 && listed.Fence.Source == r.set.moves.OwnReplica(listed) && status.Applied < status.Last:
			s.FinishFenced()
		default:
			continue
		}
		kept = append(kept, id)
	}
	r.fenced = kept
}

// succeeded reports whether the catalog accepted a command.
func succeeded(r catalog.Result) bool { return r.Error == wire.ErrNone }
