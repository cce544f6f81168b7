package reassign

import (
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/queue"
)

// SourceNode returns the node that serves partitions leaving a shard: its leader, or the authoritative replica if it is
// fenced.
func (s *Manager) SourceNode(from uint64) (int32, bool) {
	if listed, ok := s.Node.Catalog().Shard(from); ok && listed.Fence != nil {
		i := slices.IndexFunc(listed.Members, func(m catalog.Member) bool { return m.Replica == listed.Fence.Source })
		if i < 0 || !s.Node.Alive(listed.Members[i].Node) {
			return -1, false
		}
		return listed.Members[i].Node, true
	}
	leader, known := s.Node.Leader(from)
	return leader.Node, known && !leader.Offline
}

// servesFiles reports whether the destination of move number may copy the local files of a partition. The source
// replica must have applied the start of that move: until then compaction may remove tombstones for records that the
// destination has already copied. A fenced shard does not compact, so there it suffices that the replica has not
// diverged.
func (s *Manager) servesFiles(leaving *shard.Shard, place *shard.Place, number uint64) bool {
	if leaving.Status().Cause == shard.Diverged {
		return false
	}
	if listed, ok := s.Node.Catalog().Shard(leaving.ID()); ok && listed.Fence != nil && leaving.Status().Fence != 0 {
		return listed.Fence.Serves(s.OwnReplica(listed))
	}
	return (place.Stage == shard.Expected || place.Stage == shard.Sealed) && place.Number == number
}

// sealsOfFenced returns the final manifests of partitions that leave a fenced shard, as if they were sealed. The seal
// of a partition that may not leave is zero. It fails unless the local replica is authoritative and has applied its
// entire log.
func (s *Manager) sealsOfFenced(
	listed *catalog.Shard, leaving *shard.Shard, all []moveQuery, deadline host.Instant,
) ([]shard.Outgoing, error) {
	status, image := leaving.Status(), s.Node.Catalog()
	if s.OwnReplica(listed) != listed.Fence.Source || status.Fence == 0 || status.Applied < status.Last {
		return nil, ErrNotReady
	}
	described, ok := s.describe(leaving, all, deadline)
	if !ok {
		return nil, ErrNotReady
	}
	seals := make([]shard.Outgoing, len(all))
	for i, q := range all {
		t, p, ok := image.Partition(q.ID)
		m, moves := image.Moves.Get(q.ID)
		sameMove := ok && moves && m.Number == q.Number && p.Shard == listed.ID
		if !sameMove || !listed.Fence.Lets(q.ID, s.Settings(image, t).LossAllowed) {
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
