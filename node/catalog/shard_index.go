package catalog

import (
	"slices"

	"millrace/internal/base/ordered"
)

// shardIndex lets placement work without scanning Image.Shards. Invariant: it is a function of Image.Shards alone, so a
// replica that restored a snapshot places like one that applied the log. Only setShard and deleteShard change either.
type shardIndex struct {
	// led counts partitions by preferred leader, and load by setKey. Neither has entries of 0.
	led  ordered.Map[ordered.Int, int]
	load ordered.Map[ordered.String, int]
	// brokers has an entry for each member of a shard.
	brokers ordered.Map[ordered.Int, *brokerShards]
	// lanes holds sorted shard IDs by leaderKey.
	lanes ordered.Map[ordered.String, *[]uint64]
}

// brokerShards summarizes the shards of one broker.
type brokerShards struct {
	// sets are its member sets, by setKey.
	sets ordered.Map[ordered.String, *[]int32]
	// shared counts the member sets that it has in common with each other broker.
	shared ordered.Map[ordered.Int, int]
}

func (x *shardIndex) broker(node int32) brokerShards {
	if b, ok := x.brokers.Get(ordered.Int(node)); ok {
		return *b
	}
	return brokerShards{}
}

// shards returns the shards of a member set that have a preferred leader.
func (x *shardIndex) shards(leader int32, nodes []int32) []uint64 {
	if ids, ok := x.lanes.Get(ordered.String(leaderKey(leader, nodes))); ok {
		return *ids
	}
	return nil
}

// Lane returns a number by which shards can be spread evenly. Unlike their IDs, it is consecutive for those with the same members
// and preferred leader.
func (i *Image) Lane(id uint64) uint64 {
	s, ok := i.Shard(id)
	if !ok {
		return id
	}
	lanes := i.placed.shards(s.Preferred, s.nodes())
	if at := slices.Index(lanes, id); at >= 0 {
		return lanes[0] + uint64(at)
	}
	return id
}

// setShard adds or replaces a shard. The members and the preferred leader of a shard never change.
func (i *Image) setShard(s *Shard) {
	added := s.Partitions
	if previous, ok := i.Shard(s.ID); ok {
		added -= previous.Partitions
	} else {
		ids := append(slices.Clone(i.placed.shards(s.Preferred, s.nodes())), s.ID)
		slices.Sort(ids)
		i.placed.setLanes(s, ids)
	}
	i.placed.led = addCount(i.placed.led, ordered.Int(s.Preferred), int(added))
	i.placed.load = addCount(i.placed.load, ordered.String(setKey(s.nodes())), int(added))
	i.Shards = i.Shards.Set(ordered.Int(s.ID), s)
}

// deleteShard removes a shard that has no partitions.
func (i *Image) deleteShard(s *Shard) {
	ids := slices.Clone(i.placed.shards(s.Preferred, s.nodes()))
	i.placed.setLanes(s, slices.DeleteFunc(ids, func(id uint64) bool { return id == s.ID }))
	i.Shards = i.Shards.Delete(ordered.Int(s.ID))
	i.Documents = i.Documents.Delete(ordered.String(relistedKey(s.ID)))
}

// setLanes records which shards have the members and the preferred leader of s.
func (x *shardIndex) setLanes(s *Shard, ids []uint64) {
	nodes := s.nodes()
	key := ordered.String(leaderKey(s.Preferred, nodes))
	if len(ids) == 0 {
		x.lanes = x.lanes.Delete(key)
	} else {
		x.lanes = x.lanes.Set(key, &ids)
	}
	used := slices.ContainsFunc(nodes, func(leader int32) bool { return len(x.shards(leader, nodes)) > 0 })
	for _, node := range nodes {
		x.setMembership(node, nodes, used)
	}
}

// setMembership records for one member whether its set has shards.
func (x *shardIndex) setMembership(node int32, nodes []int32, used bool) {
	b, key, step := x.broker(node), ordered.String(setKey(nodes)), 1
	switch _, listed := b.sets.Get(key); {
	case listed == used:
		return
	case used:
		b.sets = b.sets.Set(key, &nodes)
	default:
		b.sets, step = b.sets.Delete(key), -1
	}
	for _, other := range nodes {
		if other != node {
			b.shared = addCount(b.shared, ordered.Int(other), step)
		}
	}
	if b.sets.Len() == 0 {
		x.brokers = x.brokers.Delete(ordered.Int(node))
	} else {
		x.brokers = x.brokers.Set(ordered.Int(node), &b)
	}
}

func addCount[K ordered.Key[K]](counts ordered.Map[K, int], key K, added int) ordered.Map[K, int] {
	n, _ := counts.Get(key)
	if n+added == 0 {
		return counts.Delete(key)
	}
	return counts.Set(key, n+added)
}
