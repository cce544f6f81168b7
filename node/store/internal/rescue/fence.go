package rescue

import (
	"millrace/internal/base/legacytext"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/reassign"
)

// localSurvivor describes the local replica of a shard, or returns false if none is running.
func (s *Manager) localSurvivor(id uint64) (r recovery.Survivor, hosted bool) {
	image := s.Node.Catalog()
	listed, known := image.Shard(id)
	local, runs := s.Shards.Load().Get(ordered.Int(id))
	if !known || !runs {
		return r, false
	}
	status := local.Status()
	r = recovery.Survivor{
		Node: s.Self, Replica: s.Moves.OwnReplica(listed), Fence: status.Fence,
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
		if _, p, ok := image.Partition(reassign.CatalogID(id)); !ok || p.Shard != listed.ID || place.Log.View().Whole {
			continue
		}
		asked, ok := local.Lacks(id)
		if !ok {
			return r, false
		}
		lack, ok := background.Await(s.Tasks, asked)
		if !ok {
			return r, false
		}
		g := recovery.Gap{ID: reassign.CatalogID(id)}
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

// LostFences returns the shards whose local replica obeys a fence that the catalog lacks.
func (s *Manager) LostFences(image *catalog.Image) (ids []uint64) {
	if !image.WasRecovered() {
		return nil
	}
	for id, local := range s.Shards.Load().All {
		if !local.Fenced() {
			continue
		}
		if listed, ok := image.Shard(uint64(id)); ok && listed.Fence == nil {
			ids = append(ids, listed.ID)
		}
	}
	return ids
}

// repeatLostFences asks the catalog for the LostFences, and reports whether there are any.
func (r *rescuer) repeatLostFences(image *catalog.Image) bool {
	ids := r.LostFences(image)
	for _, id := range ids {
		c := r.Node.AcceptLoss(id, catalog.LoseNothing, "")
		c.Reason, c.BeforeRecovery = legacytext.LostFenceReason, true
		if !succeeded(r.Node.Change(c, r.Peers.Deadline(proposalTimeout))) {
			break
		}
	}
	return len(ids) > 0
}

func succeeded(r catalog.Result) bool { return r.Error == wire.ErrNone }

// FollowFences makes the local replicas of fenced shards promise to obey the fence. An authoritative replica then
// applies its entire log, committed or not. It returns those of the shards that may need another call.
func (s *Manager) FollowFences(image *catalog.Image, fenced []uint64) []uint64 {
	kept := fenced[:0]
	for _, id := range fenced {
		listed, ok := image.Shard(id)
		local, runs := s.Shards.Load().Get(ordered.Int(id))
		if !ok || listed.Fence == nil || !runs {
			continue
		}
		switch status := local.Status(); {
		case !status.Retired():
			local.PromiseFence(listed.Fence.Number)
		case status.Fence != 0 && listed.Fence.Source == s.Moves.OwnReplica(listed) && status.Applied < status.Last:
			local.FinishFenced()
		default:
			continue
		}
		kept = append(kept, id)
	}
	return kept
}
