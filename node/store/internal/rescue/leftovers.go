package rescue

import (
	"cmp"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/reassign"
	"millrace/partition"
)

// leftoverPoll is the pause between two searches for leftovers, while a local shard can never have a leader again.
const leftoverPoll = time.Second

// DropLeftovers is the task that hands the leftovers of such shards to the keeper. They may have records that their
// partitions lack, and an operator can restore those only from a copy that is set aside.
func (s *Manager) DropLeftovers(w host.Waiter) {
	s.Node.WatchCatalog(w)
	var since map[uint64]host.Instant // when each shard began to have leftovers; read by key only
	for !s.Tasks.StoppedOrFailed() {
		image, now := s.Node.Catalog(), s.Host.Clock.Now()
		dead := s.deadShards(image)
		next := map[uint64]host.Instant{}
		for _, local := range dead {
			ids := s.leftoversOf(image, local)
			if len(ids) == 0 {
				continue
			}
			// Most such shards are removed within this time. It also lets other brokers report their strays.
			if began := cmp.Or(since[local.ID()], now); now.Sub(began) < reassign.StrayTimeout {
				next[local.ID()] = began
			} else {
				s.releaseLeftovers(image, local, ids)
			}
		}
		since = next
		if len(dead) == 0 {
			w.Wait()
		} else {
			background.AwaitUntil(s.Tasks, s.Tasks.Stopping(), now.Add(leftoverPoll))
		}
	}
}

// deadShards returns the listed local shards that can never have a leader again, if their records may be orphaned.
func (s *Manager) deadShards(image *catalog.Image) (all []*shard.Shard) {
	if !recovery.MayHaveOrphans(image) {
		return nil
	}
	for _, local := range s.Shards.Load().All {
		listed, ok := image.Shard(local.ID())
		if !ok || local.ID() == 0 || !recovery.SameShard(listed, local) {
			continue
		}
		if listed.Fence != nil || recovery.IsDeadDestination(image, listed) {
			all = append(all, local)
		}
	}
	return all
}

// leftoversOf returns the leftovers of a shard that the keeper would not simply delete.
func (s *Manager) leftoversOf(image *catalog.Image, local *shard.Shard) (ids []partition.ID) {
	if status := local.Status(); status.Cause == shard.Diverged || s.Moves.HasLeader(status) {
		return nil
	}
	// As in the removal of a shard, a stray is given up only when no broker can make it the partition again.
	if s.Moves.HasStrays(image, local) && (!s.Moves.AllBrokersPresent(image) || len(s.Moves.UnreportedStrays(image)) > 0) {
		return nil
	}
	departed := s.departedFrom(image, local.ID())
	for id, place := range local.Places() {
		name := reassign.CatalogID(id)
		unused := departed[name] || recovery.IsLeftover(image, local.ID(), name, place)
		if unused && s.Node.MayKeep(image, id, place.Home) {
			ids = append(ids, id)
		}
	}
	return ids
}

// departedFrom returns the partitions that a recovered catalog lists in a fenced shard, but that its authoritative
// replica lacks. They cannot be rescued, so the other replicas of them are leftovers, once no absent broker may have a
// stray.
func (s *Manager) departedFrom(image *catalog.Image, id uint64) map[catalog.PartitionID]bool {
	listed, _ := image.Shard(id)
	if !image.WasRecovered() || listed.Fence == nil || !s.Moves.AllBrokersPresent(image) {
		return nil
	}
	source, reachable := s.Moves.SourceNode(id)
	if !reachable || source == s.Self {
		return nil
	}
	deadline := s.Peers.Deadline(proposalTimeout)
	lacking, _ := s.Node.AskLacking(source, deadline) // the next search asks again
	if len(lacking) == 0 || !recovery.SourceIsFinal(listed.Fence, s.AskSurvivors(id, image.Present(listed), deadline)) {
		return nil
	}
	return recovery.StillListedIn(image, id, lacking)
}

// releaseLeftovers takes the next step toward dropping the given partitions of a shard.
func (s *Manager) releaseLeftovers(image *catalog.Image, local *shard.Shard, ids []partition.ID) {
	listed, _ := image.Shard(local.ID())
	deadline := s.Peers.Deadline(proposalTimeout)
	switch status := local.Status(); {
	case listed.Fence == nil:
		// The fence restarts the reassignments in another shard, and leaves this one empty, so that it is removed.
		s.Node.Change(s.Node.AcceptLoss(listed.ID, catalog.LoseNothing, ""), deadline)
	case !status.Retired():
	case status.Applied >= status.Last:
		local.AbandonPartitions(ids)
		s.Node.RequestCheckpoint()
	case s.mayApplyTail(image, listed, deadline):
		local.FinishFenced() // the copies need the acknowledged records among the unapplied entries
	}
}

// mayApplyTail reports whether this replica of a fenced shard may apply entries that are not known to be committed.
// They may contradict the authoritative log, so no rescue must copy the replica's files afterwards.
func (s *Manager) mayApplyTail(image *catalog.Image, listed *catalog.Shard, deadline host.Instant) bool {
	if !listed.Fence.Serves(s.Moves.OwnReplica(listed)) {
		return true
	}
	source, reachable := s.Moves.SourceNode(listed.ID)
	if !reachable {
		return false
	}
	lacking, ok := s.Node.AskLacking(source, deadline)
	return ok && recovery.NothingToRescue(image, listed, lacking)
}
