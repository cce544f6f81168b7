package store

import (
	"slices"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
)

// Leader is the announced leader of a shard.
type Leader = shard.Leader

// Leader returns the leader of a shard according to the announcement with the highest term.
func (s *Set) Leader(shard uint64) (Leader, bool) {
	var announced Leader
	known := false
	if s.cluster != nil {
		now := s.cluster.view.Load()
		if a, ok := now.leaders.Get(ordered.Int(shard)); ok {
			announced, known = a.Leader, true
		}
	}
	if local, hosted := s.shards.Load().Get(ordered.Int(shard)); hosted {
		status := local.Status()
		if status.Serving && status.Term >= announced.Term {
			return Leader{Shard: shard, Node: s.o.Node, Term: status.Term, InSync: status.InSync}, true
		}
	}
	if !known || announced.Node < 0 || announced.Node == s.o.Node {
		// No leader is known, or the last one was this node, which has stepped down.
		return Leader{}, false
	}
	announced.Offline = announced.Offline || !s.Alive(announced.Node)
	return announced, true
}

// PartitionLeader returns a partition's leader, leader epoch and ISR, the latter in assignment order. ok is false if no
// reachable leader is known, or the partition cannot be served yet.
func (s *Set) PartitionLeader(t *catalog.Topic, index int) (node int32, epoch int32, isr []int32, ok bool) {
	p := t.Partitions[index]
	leader, ok := s.Leader(p.Shard)
	epoch = p.LeaderEpoch(leader.Term)
	if !ok || leader.Offline || p.Unborn || epoch < 0 {
		// A negative epoch means that the last announcement is from a term before the partition entered the shard.
		return -1, -1, nil, false
	}
	if local, hosted := s.shards.Load().Get(ordered.Int(p.Shard)); hosted {
		place, has := local.Held(partition.ID{Topic: t.ID, Index: int32(index)})
		if has && !place.Lives() {
			// The partition is switching shards. Clients must wait until the destination opens it.
			return -1, -1, nil, false
		}
		if !has && slices.Contains(leader.InSync, s.o.Node) {
			// An in-sync replica lacks the partition, so the shard has not created it yet.
			return -1, -1, nil, false
		}
	}
	for _, r := range p.Replicas {
		if slices.Contains(leader.InSync, r) {
			isr = append(isr, r)
		}
	}
	return leader.Node, epoch, isr, true
}

// IntendedReplicas returns a partition's replicas, with those that it has lost in a rescue and not yet regained.
func (s *Set) IntendedReplicas(t *catalog.Topic, index int) []int32 {
	image := s.PeekCatalog()
	rescues := s.metadata.rescues.Load().At(image)
	s.metadata.rescues.Store(rescues)
	return rescues.Intended(image, catalog.PartitionID{Topic: t.ID, Index: int32(index)}, t.Partitions[index])
}

// EligibleReplicas returns a partition's replicas, without those on lost disks and one of two that has missed writes.
func (s *Set) EligibleReplicas(t *catalog.Topic, index int) []int32 {
	p := t.Partitions[index]
	image := s.PeekCatalog()
	listed, ok := image.Shard(p.Shard)
	if !ok {
		return p.Replicas
	}
	stale := func(m catalog.Member) bool {
		return !listed.Grant.Eligible(m.Replica) || image.DeclaredLost(m.Directory)
	}
	return catalog.NodesOf(slices.DeleteFunc(slices.Clone(listed.Members), stale))
}

// LastEpoch returns the highest leader epoch of a partition that this node knows, or -1.
func (s *Set) LastEpoch(t *catalog.Topic, index int) int32 {
	p, term := t.Partitions[index], uint64(0)
	id := ordered.Int(p.Shard)
	if s.cluster != nil {
		if a, ok := s.cluster.view.Load().leaders.Get(id); ok {
			term = a.Term
		}
	}
	if local, hosted := s.shards.Load().Get(id); hosted {
		term = max(term, local.Status().Term)
	}
	if term == 0 || p.Unborn {
		return -1
	}
	return max(p.LeaderEpoch(term), -1)
}

// Follow returns the local replica of a partition, leader or follower. LeaderEpoch derives from the replica's current
// term. The errors are those of Lookup, but NOT_LEADER_OR_FOLLOWER means that there is no usable local replica.
func (s *Set) Follow(topic [16]byte, index int32) (Partition, wire.ErrorCode) {
	t, _ := s.Catalog().TopicByID(topic)
	return s.follow(t, index)
}

func (s *Set) follow(t *catalog.Topic, index int32) (Partition, wire.ErrorCode) {
	if t == nil {
		return Partition{}, wire.ErrUnknownTopicId
	}
	if index < 0 || int(index) >= len(t.Partitions) {
		return Partition{}, wire.ErrUnknownTopicOrPartition
	}
	local, ok := s.shards.Load().Get(ordered.Int(t.Partitions[index].Shard))
	if !ok || local.Status().Cause == shard.Diverged {
		return Partition{}, wire.ErrNotLeaderOrFollower
	}
	id := partition.ID{Topic: t.ID, Index: index}
	found, ok := local.Held(id)
	if !ok {
		return Partition{}, wire.ErrUnknownTopicOrPartition
	}
	if found.Comes() {
		// The catalog has given the partition to this shard, but the local replica has not opened it yet.
		return Partition{}, wire.ErrNotLeaderOrFollower
	}
	return Partition{ID: id, Log: found.Log, Shard: local, LeaderEpoch: found.LeaderEpoch(local.Status().Term),
		Traffic: found.Traffic}, wire.ErrNone
}

// Controller returns the active controller, or -1 if none is known.
func (s *Set) Controller() int32 {
	if leader, ok := s.Leader(0); ok && !leader.Offline {
		return leader.Node
	}
	return -1
}

// RunsBelow reports whether a reachable peer has stated in its handshake that it does not support a feature level.
func (s *Set) RunsBelow(l level.Level) bool {
	if s.cluster == nil {
		return false
	}
	for _, p := range s.cluster.view.Load().alive.All {
		if p.linked && p.knows < l {
			return true
		}
	}
	return false
}

// Alive reports whether a node is reachable, and has not withdrawn with a stalled disk. This node always is alive.
func (s *Set) Alive(node int32) bool {
	if node == s.o.Node {
		return true
	}
	if s.cluster == nil {
		return false
	}
	p, alive := s.cluster.view.Load().alive.Get(ordered.Int(node))
	return alive && !p.disk.Down()
}
