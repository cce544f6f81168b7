package store

import (
	"slices"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
)

// Metrics returns the counters and histograms that all shards of the node share.
func (s *Set) Metrics() *shard.Metrics { return s.numbers }

// Links returns the peer connections, or nil for a single node that accepts no joins.
func (s *Set) Links() *peer.Links { return s.links }

// Memory returns the memory usage of all local partitions.
func (s *Set) Memory() partition.Memory { return s.partitions.Memory() }

// Overview is the state of all partitions and shards as this node sees them, for metrics and health.
type Overview struct {
	// Shards counts the local shards. Of these, this node leads Led, Leaderless have no reachable leader, Retired have
	// a retired local replica, and in Behind this node is out of sync with the leader.
	Shards, Led, Leaderless, Retired, Behind int
	// Topics and Partitions are cluster-wide counts. Offline counts the partitions without a reachable leader, and
	// NotPreferred those that their first replica does not lead, which includes the offline ones.
	Topics, Partitions, Offline, NotPreferred int
	// Voter is set if this node votes in the controller quorum.
	Voter bool
	// Held counts the local partitions, Missing those with missing records, and PartitionsLed those that this node
	// leads. Of the last, UnderReplicated have replicas out of sync, and UnderMinInSync have an ISR below
	// min.insync.replicas.
	Held, Missing, PartitionsLed, UnderReplicated, UnderMinInSync int
	// Bytes is the size of all local segments, and BytesLed that of the partitions that this node leads.
	Bytes, BytesLed int64
	// Lag is each follower's maximum lag over the shards that this node leads, sorted by node.
	Lag []Lag
	// Hosted lists the topics with local partitions, in catalog order.
	Hosted []HostedTopic
	// Unstable lists, in catalog order, the partitions that this node leads in which an open transaction blocks
	// read_committed consumers.
	Unstable []Unstable
}

// Unstable is a partition whose last stable offset is below its end: Stable < End.
type Unstable struct {
	Topic       *catalog.Topic
	Index       int32
	Stable, End int64
}

// Lag is the number of Raft entries by which a follower is behind.
type Lag struct {
	Node    int32
	Entries uint64
}

// HostedTopic describes the local partitions of a topic.
type HostedTopic struct {
	Topic *catalog.Topic
	// Traffic has the counters of each partition.
	Traffic []*shard.Traffic
	// Bytes is the size of the topic's local segments.
	Bytes int64
}

// shardSummary caches the state of a shard during one call of Overview.
type shardSummary struct {
	shard                     *shard.Shard
	local, serving, hasLeader bool
	inSync, members           int
	leader                    int32 // valid with hasLeader
}

// Overview summarizes all shards and partitions. minInSync returns a topic's min.insync.replicas, and is called only
// for under-replicated topics. The cost is linear in the number of partitions, so use it for metric scrapes, not for
// requests.
func (s *Set) Overview(minInSync func(*catalog.Topic) int) Overview {
	image := s.Catalog()
	out := Overview{Topics: image.Topics.Len(), Voter: s.isVoter()}
	shards := map[uint64]*shardSummary{}
	for id, shard := range s.shards.Load().All {
		shards[uint64(id)] = s.addShard(&out, shard)
	}
	for _, t := range image.Topics.All {
		hosted := HostedTopic{Topic: t}
		need := -1
		for i := range t.Partitions {
			at := shards[t.Partitions[i].Shard]
			if at == nil { // the shard has no local replica
				leader, ok := s.Leader(t.Partitions[i].Shard)
				at = &shardSummary{hasLeader: ok && !leader.Offline, leader: leader.Node}
				shards[t.Partitions[i].Shard] = at
			}
			out.Partitions++
			if !at.hasLeader {
				out.Offline++
			}
			if !at.hasLeader || slices.Index(t.Partitions[i].Replicas, at.leader) != 0 {
				out.NotPreferred++
			}
			if !at.local {
				continue
			}
			place, ok := at.shard.Held(partition.ID{Topic: t.ID, Index: int32(i)})
			if !ok {
				continue
			}
			members := max(at.members, int(t.Partitions[i].Wants))
			out.addPartition(at, place, &hosted)
			if at.serving && at.inSync < members {
				out.UnderReplicated++
			}
			if v := place.Log.View(); at.serving && v.LastStable < v.End {
				out.Unstable = append(out.Unstable, Unstable{t, int32(i), v.LastStable, v.End})
			}
			if at.serving && at.inSync < members {
				if need < 0 {
					need = minInSync(t)
				}
				if at.inSync < min(need, members) {
					out.UnderMinInSync++
				}
			}
		}
		if len(hosted.Traffic) > 0 {
			out.Hosted = append(out.Hosted, hosted)
		}
	}
	for _, m := range image.Moves.All {
		out.Bytes += movingBytes(m, shards)
	}
	return out
}

// movingBytes returns the size of a reassigned partition's copy on a broker that is not yet, or no longer, among its
// replicas. A broker that is in both shards links the files, which count once.
func movingBytes(m *catalog.Move, shards map[uint64]*shardSummary) int64 {
	owner, other := shards[m.From], shards[m.To]
	if m.Decided {
		owner, other = other, owner
	}
	local := func(s *shardSummary) bool { return s != nil && s.local }
	if local(owner) || !local(other) {
		return 0
	}
	place, ok := other.shard.Held(partitionOf(m.ID))
	if !ok {
		return 0
	}
	return place.Log.View().Bytes
}

// addShard counts a local shard in out, and returns its summary.
func (s *Set) addShard(out *Overview, local *shard.Shard) *shardSummary {
	status := local.Status()
	leader, known := s.Leader(local.ID())
	at := &shardSummary{
		shard: local, local: true, serving: status.Serving, hasLeader: known && !leader.Offline,
		inSync: len(status.InSync), members: len(local.Members()), leader: leader.Node,
	}
	out.Shards++
	if status.Cause == shard.LostEntries {
		out.Retired++
	}
	if !at.hasLeader {
		out.Leaderless++
	} else if !s.inSyncWith(leader) {
		out.Behind++
	}
	if status.Serving {
		out.Led++
		for _, m := range status.Matches {
			if m.Node != s.o.Node {
				out.recordLag(m.Node, status.Last-min(m.Match, status.Last))
			}
		}
	}
	return at
}

// recordLag keeps the largest lag of a node.
func (v *Overview) recordLag(node int32, entries uint64) {
	at := 0
	for at < len(v.Lag) && v.Lag[at].Node < node {
		at++
	}
	if at < len(v.Lag) && v.Lag[at].Node == node {
		v.Lag[at].Entries = max(v.Lag[at].Entries, entries)
		return
	}
	v.Lag = append(v.Lag, Lag{})
	copy(v.Lag[at+1:], v.Lag[at:])
	v.Lag[at] = Lag{node, entries}
}

func (v *Overview) addPartition(at *shardSummary, p *shard.Place, t *HostedTopic) {
	view := p.Log.View()
	v.Held++
	v.Bytes += view.Bytes
	t.Bytes += view.Bytes
	if !view.Whole {
		v.Missing++
	}
	if at.serving {
		v.PartitionsLed++
		v.BytesLed += view.Bytes
	}
	t.Traffic = append(t.Traffic, p.Traffic)
}

// isVoter reports whether this node votes in the controller quorum.
func (s *Set) isVoter() bool {
	return slices.ContainsFunc(s.catalog.Members(), func(m shard.Member) bool { return m.Node == s.o.Node && !m.Learner })
}

// Readiness describes this node's readiness.
type Readiness struct {
	// Controller is the active controller, or -1 if none is reachable.
	Controller int32
	// Fenced is set if the catalog has fenced this broker.
	Fenced bool
	// Leaving is set once the node has begun to shut down.
	Leaving bool
	// Shards counts the local shards, Behind those that have no leader or in which this node is out of sync, and
	// Retired those whose local replica is retired. Fenced and empty shards are left out: their other members may never
	// return.
	Shards, Behind, Retired int
	// Lagging counts the shards in Behind that have a leader, so that the fault is this node's.
	Lagging int
	// Diverged counts the local replicas from another history, which no other field includes.
	Diverged int
}

// inSyncWith reports whether this node is in sync with a leader. A replica of the catalog without a vote is never in
// the ISR; it is in sync when it has applied what it knows to be committed.
func (s *Set) inSyncWith(leader Leader) bool {
	if leader.Shard == 0 && !s.isVoter() {
		status := s.catalog.Status()
		return status.Applied >= status.Commit
	}
	return slices.Contains(leader.InSync, s.o.Node)
}

// Readiness returns this node's readiness.
func (s *Set) Readiness() Readiness {
	out := Readiness{Controller: s.Controller(), Leaving: s.leaving.Load() > 0 || s.tasks.Stopped()}
	image := s.Catalog()
	if r, ok := image.Broker(s.o.Node); ok {
		out.Fenced = r.Fenced
	}
	for id, local := range s.shards.Load().All {
		if local.Status().Cause == shard.Diverged {
			out.Diverged++
			continue
		}
		if listed, ok := image.Shard(uint64(id)); ok && listed.Partitions == 0 && id != 0 {
			continue
		}
		out.Shards++
		switch status := local.Status(); {
		case status.Fence != 0: // the shard is fenced, and its partitions move to other shards
			out.Shards--
			continue
		case status.Retired():
			out.Retired++
			continue
		}
		if leader, ok := s.Leader(uint64(id)); !ok || leader.Offline {
			out.Behind++
		} else if !s.inSyncWith(leader) {
			out.Behind++
			out.Lagging++
		}
	}
	return out
}
