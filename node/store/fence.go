package store

import (
	"cmp"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/queue"
)

// The catalog fences a shard that has lost its quorum. Its remaining replicas promise never to participate in it again.
// The catalog then names the authoritative replica, from which the partitions move as if they were sealed. See "Quorum
// loss" in the package comment.

// survivingReplica describes one member's replica of a shard that has lost its quorum.
type survivingReplica struct {
	node    int32
	replica uint64
	// fence is the number of the fence that the replica has promised to obey, or 0. lost is set if the replica has lost
	// acknowledged Raft entries.
	fence uint64
	lost  bool
	// term and index identify the last entry of the replica's Raft log.
	term, index uint64
	// gaps lists the shard's partitions that are incomplete on this replica.
	gaps []gap
}

// gap is how many offsets a partition lacks.
type gap struct {
	id      catalog.PartitionID
	offsets int64
}

// quorumLost reports whether a shard has lost its quorum, and whether the remaining members can prove that nothing is
// missing: every acknowledged entry is in the logs of a majority, and so in one of theirs.
func quorumLost(members, present int) (lost, provable bool) {
	majority := members/2 + 1
	return present < majority, present > members-majority
}

// bestSurvivor picks the authoritative replica of a fenced shard, and reports whether it provably has all acknowledged
// records. It is a pure function and the only place that decides this. Only replicas that have promised to obey the
// fence count; the others might still acknowledge entries.
func bestSurvivor(members int, fence uint64, survivors []survivingReplica) (best survivingReplica, clean bool) {
	promised := slices.DeleteFunc(slices.Clone(survivors), func(r survivingReplica) bool {
		return r.fence != fence || r.lost
	})
	if len(promised) == 0 {
		return survivingReplica{}, false
	}
	best = slices.MaxFunc(promised, func(a, b survivingReplica) int {
		return cmp.Or(compareLogs(a, b), cmp.Compare(len(b.gaps), len(a.gaps)), cmp.Compare(b.node, a.node))
	})
	_, provable := quorumLost(members, len(promised))
	return best, provable && len(best.gaps) == 0 // a replica with gaps must first be repaired from the others
}

// bestOfShard is bestSurvivor for a listed shard. One replica of two proves nothing if the other may have committed alone.
func bestOfShard(listed *catalog.Shard, fence uint64, survivors []survivingReplica) (survivingReplica, bool) {
	best, clean := bestSurvivor(len(listed.Members), fence, survivors)
	// A promise with an empty replica counts, because that replica dropped only partitions that have continued elsewhere.
	otherPromised := slices.ContainsFunc(survivors, func(r survivingReplica) bool {
		return r.replica != best.replica && r.fence == fence
	})
	return best, clean && (listed.Grant.Eligible(best.replica) || otherPromised)
}

// supersedesSource reports whether best has a newer log than the replica that an accepted loss has selected earlier.
func supersedesSource(fence *catalog.Fence, best survivingReplica, survivors []survivingReplica) bool {
	if fence == nil || fence.Clean {
		return false
	}
	return slices.ContainsFunc(survivors, func(r survivingReplica) bool {
		return r.replica == fence.Source && compareLogs(best, r) > 0
	})
}

// compareLogs orders replicas by their last entries, as a Raft election does.
func compareLogs(a, b survivingReplica) int {
	return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index))
}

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
			if image.Generation > 1 && p.Moved != 0 {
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
func (s *Set) localSurvivor(id uint64) (r survivingReplica, hosted bool) {
	image := s.Catalog()
	listed, known := image.Shard(id)
	local, runs := s.shards.Load().Get(ordered.Int(id))
	if !known || !runs {
		return r, false
	}
	status := local.Status()
	r = survivingReplica{
		node: s.o.Node, replica: s.ownReplica(listed), fence: status.Fence,
		lost: status.Cause == shard.LostEntries || status.Cause == shard.Diverged,
		term: status.LastTerm, index: status.Last,
	}
	if r.fence != 0 && (listed.Fence == nil || listed.Fence.Number != r.fence) {
		// A recovery has lost the fence of this promise, which is as binding as a new one. But a replica without
		// partitions may have dropped them because of other lost changes.
		r.lost = !holdsPartitions(local)
		if listed.Fence != nil {
			r.fence = listed.Fence.Number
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
		lack, ok := await(s.tasks, asked)
		if !ok {
			return r, false
		}
		g := gap{id: catalogID(id)}
		for _, hole := range lack.Wanted {
			g.offsets += hole.End - hole.Start
		}
		lack.Release()
		if !lack.Whole {
			// An incomplete partition without holes has been repaired, and waits for a checkpoint.
			r.gaps = append(r.gaps, g)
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
