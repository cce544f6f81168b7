package store

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/partition"
	"millrace/partition/queue"
)

// The catalog fences a shard that has lost its quorum. Its remaining replicas promise never to participate in it again.
// The catalog then names the authoritative replica, from which the partitions move as if they were sealed. See "Quorum
// loss" in the package comment.

// ownReplica returns this node's replica number in a shard, or 0 if it is not a member.
func (s *Set) ownReplica(listed *catalog.Shard) uint64 {
	m, _ := listed.Member(s.o.Node, s.identity.Directory)
	return m.Replica
}

// sourceNode returns the node that serves partitions leaving a shard: its leader, or the authoritative replica if it is
// fenced.
func (s *Set) sourceNode(from uint64) (int32, bool) {
	if listed, ok := s.Catalog().Shard(from); ok && listed.Fence != nil {
		i := slices.IndexFunc(listed.Members, func(m catalog.Member) bool { return m.Replica == listed.Fence.Source })
		if i < 0 || !s.Alive(listed.Members[i].Node) {
			return -1, false
		}
		return listed.Members[i].Node, true
	}
	leader, known := s.Leader(from)
	return leader.Node, known && !leader.Offline
}

// servesFiles reports whether the destination of move number may copy the local files of a partition. The source
// replica must have applied the start of that move: until then compaction may remove tombstones for records that the
// destination has already copied. A fenced shard does not compact, so there it suffices that the replica has not
// diverged.
func (s *Set) servesFiles(leaving *shard.Shard, place *shard.Place, number uint64) bool {
	if leaving.Status().Cause == shard.Diverged {
		return false
	}
	if listed, ok := s.Catalog().Shard(leaving.ID()); ok && listed.Fence != nil && leaving.Status().Fence != 0 {
		return listed.Fence.Serves(s.ownReplica(listed))
	}
	return (place.Stage == shard.Expected || place.Stage == shard.Sealed) && place.Number == number
}

// diverged reports whether the local replica of a fenced shard may differ from the authoritative one.
func (s *Set) diverged(id uint64) bool {
	listed, ok := s.Catalog().Shard(id)
	return ok && listed.Fence != nil && !listed.Fence.Serves(s.ownReplica(listed))
}

// sealsOfFenced returns the final manifests of partitions that leave a fenced shard, as if they were sealed. The seal
// of a partition that may not leave is zero. It fails unless the local replica is authoritative and has applied its
// entire log.
func (s *Set) sealsOfFenced(
	listed *catalog.Shard, leaving *shard.Shard, all []moveQuery, deadline host.Instant,
) ([]shard.Outgoing, error) {
	status, image := leaving.Status(), s.Catalog()
	if s.ownReplica(listed) != listed.Fence.Source || status.Fence == 0 || status.Applied < status.Last {
		return nil, errNotReady
	}
	described, ok := s.describe(leaving, all, deadline)
	if !ok {
		return nil, errNotReady
	}
	seals := make([]shard.Outgoing, len(all))
	for i, q := range all {
		t, p, ok := image.Partition(q.ID)
		m, moves := image.Moves.Get(q.ID)
		sameMove := ok && moves && m.Number == q.Number && p.Shard == listed.ID
		if !sameMove || !listed.Fence.Lets(q.ID, s.o.Settings(image, t).LossAllowed) {
			continue
		}
		seal := described[i]
		if s.fencedAwaitsStray(image, listed, p, m, seal.Passage) {
			continue
		}
		if seal.Manifest.ID != partitionOf(q.ID) {
			// The shard was fenced before it created the partition, which therefore leaves empty. After a catalog
			// recovery, however, its records may be in another shard (stray.go).
			if recovery.MayBeElsewhere(image, p) {
				continue
			}
			seal.Manifest = partition.Manifest{ID: partitionOf(q.ID)}
		}
		if !listed.Fence.Clean {
			// Offsets from the end on may have been lost, and will name other records. A queue that kept its state for
			// them would treat those records as delivered.
			end := seal.Manifest.End
			seal.State.Queues = seal.State.Queues.Map(func(q *queue.Queue) *queue.Queue { return queue.Rewind(q, end) })
		}
		seal.Passage, seal.LeaderEpoch = shard.Passage{Stage: shard.Sealed, Number: q.Number}, p.LeaderEpoch(status.Term)
		seals[i] = seal
	}
	return seals, nil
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
		Node: s.o.Node, Replica: s.ownReplica(listed), Fence: status.Fence,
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
		case status.Fence != 0 && listed.Fence.Source == r.set.ownReplica(listed) && status.Applied < status.Last:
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
