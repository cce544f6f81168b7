package node

import (
	"math"
	"slices"

	"millrace/net/wire"
	"millrace/node/store"
)

// Reading without a majority.
//
// A partition of which no majority of the replicas is alive has no leader, and gets none before another one is back. What was
// committed is still there on each replica that is. Clients fetch from leaders only, so Metadata names a replica that is alive,
// the stand-in, with the last leader's epoch, and without anybody in sync. It answers what cannot be wrong:
//
//	Fetch                 what is applied there; an offset above that is OFFSET_NOT_AVAILABLE
//	ListOffsets           the earliest offset. Others could miss what was acknowledged
//	OffsetForLeaderEpoch  that nothing was cut off, which is true of all that consumers ever saw
//
// Everything else needs a majority and says so: producing, groups and their offsets, the end of a log, changes of metadata.
// stranded.go says how clients find a majority that this broker does not hear.

// needsMajority is what is said to who asks a partition without a leader for what only a leader can do.
const needsMajority = "the partition has no leader: this needs a majority of its replicas; what was committed can be read meanwhile"

// standIn is the replica that clients are told to read from while nobody can lead; -1 when a majority is alive, which elects a
// leader, or nobody is. All nodes that hear the same nodes name the same one.
func standIn(present, replicas []int32) int32 {
	alive := slices.DeleteFunc(slices.Clone(replicas), func(node int32) bool { return !slices.Contains(present, node) })
	if len(alive) == 0 || len(alive) > len(replicas)/2 {
		return -1
	}
	return alive[0]
}

// majority says that enough nodes are alive to change the catalog, this one counted.
func (v *view) majority() bool {
	alive, nodes := 0, v.voters()
	for _, node := range nodes {
		if v.Alive(node) {
			alive++
		}
	}
	return v.alone() || alive > len(nodes)/2
}

// leaderless finds a partition that has a replica here, and no leader that can be heard.
func (v *view) leaderless(topic [16]byte, index int32) (store.Partition, bool) {
	at, code := v.Follow(topic, index)
	if code != wire.ErrNone {
		return at, false
	}
	s := at.Shard.Status()
	return at, !s.Serving && (s.Leader == 0 || s.LeaderNode != v.config.NodeID && !v.Alive(s.LeaderNode))
}

// unended is the end of a leader epoch of which nothing was cut off as far as anybody can tell.
const unended = math.MaxInt64
