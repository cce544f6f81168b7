package core

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/store"
)

// StandIn is the replica that clients are told to read from while nobody can lead; -1 when a majority is alive, which elects a
// leader, or nobody is. All nodes that hear the same nodes name the same one.
func StandIn(present, replicas []int32) int32 {
	alive := slices.DeleteFunc(slices.Clone(replicas), func(node int32) bool { return !slices.Contains(present, node) })
	if len(alive) == 0 || len(alive) > len(replicas)/2 {
		return -1
	}
	return alive[0]
}

// HasQuorum says that enough nodes are alive to change the catalog, this one counted.
func (v *View) HasQuorum() bool {
	alive, nodes := 0, v.voters()
	for _, node := range nodes {
		if v.Alive(node) {
			alive++
		}
	}
	return v.Standalone() || alive > len(nodes)/2
}

// LeaderlessReplica finds a partition that has a replica here, and no leader that can be heard.
func (v *View) LeaderlessReplica(topic [16]byte, index int32) (store.Partition, bool) {
	at, code := v.Follow(topic, index)
	if code != wire.ErrNone {
		return at, false
	}
	s := at.Shard.Status()
	return at, !s.Serving && (s.Leader == 0 || s.LeaderNode != v.Config.NodeID && !v.Alive(s.LeaderNode))
}
