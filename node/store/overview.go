package store

import (
	"slices"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
)

// Numbers are the node's, for its metrics.
func (s *Set) Numbers() *shard.Numbers { return s.numbers }

// Links are the connections to the other nodes, for their numbers; nil in a cluster of one node.
func (s *Set) Links() *peer.Links { return s.links }

// Memory is what the partitions' machinery holds.
func (s *Set) Memory() partition.Memory { return s.partitions.Memory() }

// Overview is the state of all partitions and shards as this node sees them, for metrics and health.
type Overview struct {
	// Shards run here. This node leads and serves those in Led. Leaderless ones have no leader that can be heard. Retired
	// ones have lost the log of their replica here. The leader of a shard in Behind does not count this node as in sync.
	Shards, Led, Leaderless, Retired, Behind int
	// Topics and Partitions are those of the catalog; Offline are the partitions without a leader that can be heard.
	Topics, Partitions, Offline int
	// Held partitions have a replica here, of which Missing lack records. Of the partitions that are led from here
	// UnderReplicated have replicas that are not in sync, UnderMinInSync fewer in sync than min.insync.replicas asks for.
	Held, Missing, PartitionsLed, UnderReplicated, UnderMinInSync int
	// Bytes is the size of the segments of all partitions here, BytesLed of those led from here.
	Bytes, BytesLed int64
	// Lag is by how many entries each other node's log is behind, at most over the shards that are led from here; sorted by
	// node.
	Lag []Lag
	// Traffic is by topic, for those with any, in the order of the catalog.
	Traffic []TopicTraffic
	// Unstable are the partitions led from here in which an open transaction holds readers back, in the order of the catalog.
	Unstable []Unstable
}

// Unstable is a partition that ends behind its last stable offset.
type Unstable struct {
	Topic       *catalog.Topic
	Index       int32
	Stable, End int64
}

// Lag is how far a node is behind as a follower.
type Lag struct {
	Node    int32
	Entries uint64
}

// TopicTraffic is the traffic of a topic's partitions here, together, and what they hold.
type TopicTraffic struct {
	Topic                                    *catalog.Topic
	BytesIn, RecordsIn, BytesOut, RecordsOut int64
	// Bytes is the size of the segments here.
	Bytes int64
}

// seen is what Overview knows of a shard.
type seen struct {
	shard                *shard.Shard
	here, serving, heard bool
	inSync, members      int
}

// Overview looks at everything. minInSync says what min.insync.replicas is for a topic; it is asked only when there are
// replicas that are not in sync. The work grows with the number of partitions: it is for scrapes, not for requests.
func (s *Set) Overview(minInSync func(*catalog.Topic) int) Overview {
	image := s.Catalog()
	out := Overview{Topics: image.Topics.Len()}
	shards := map[uint64]*seen{}
	for id, shard := range s.shards.Load().All {
		shards[uint64(id)] = s.addShard(&out, shard)
	}
	for _, t := range image.Topics.All {
		traffic := TopicTraffic{Topic: t}
		need := -1
		for i := range t.Partitions {
			at := shards[t.Partitions[i].Shard]
			if at == nil { // it does not run here
				leader, ok := s.Leader(t.Partitions[i].Shard)
				at = &seen{heard: ok && !leader.Offline}
				shards[t.Partitions[i].Shard] = at
			}
			out.Partitions++
			if !at.heard {
				out.Offline++
			}
			if !at.here {
				continue
			}
			place, ok := at.shard.Held(partition.ID{Topic: t.ID, Index: int32(i)})
			if !ok {
				continue
			}
			members := max(at.members, int(t.Partitions[i].Wants))
			out.addPartition(at, place, &traffic)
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
		if traffic.BytesIn|traffic.BytesOut|traffic.RecordsIn|traffic.RecordsOut|traffic.Bytes != 0 {
			out.Traffic = append(out.Traffic, traffic)
		}
	}
	return out
}

// addShard looks at a shard that runs here.
func (s *Set) addShard(out *Overview, shard *shard.Shard) *seen {
	status := shard.Status()
	leader, known := s.Leader(shard.ID())
	at := &seen{
		shard: shard, here: true, serving: status.Serving, heard: known && !leader.Offline,
		inSync: len(status.InSync), members: len(shard.Members()),
	}
	out.Shards++
	if status.Retired != "" && status.Fence == 0 {
		out.Retired++
	}
	if !at.heard {
		out.Leaderless++
	} else if !s.follows(leader) {
		out.Behind++
	}
	if status.Serving {
		out.Led++
		for _, m := range status.Matches {
			if m.Node != s.o.Node {
				out.note(m.Node, status.Last-min(m.Match, status.Last))
			}
		}
	}
	return at
}

// note keeps the largest lag of a node.
func (v *Overview) note(node int32, entries uint64) {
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

func (v *Overview) addPartition(at *seen, p *shard.Place, t *TopicTraffic) {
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
	t.BytesIn += p.Traffic.BytesIn.Load()
	t.RecordsIn += p.Traffic.RecordsIn.Load()
	t.BytesOut += p.Traffic.BytesOut.Load()
	t.RecordsOut += p.Traffic.RecordsOut.Load()
}

// Standing describes this node's readiness.
type Standing struct {
	// Controller is the node that leads the catalog, -1 when none can be heard.
	Controller int32
	// Fenced says that the catalog takes this node for dead.
	Fenced bool
	// Leaving says that the node has begun to stop.
	Leaving bool
	// Behind are the shards here in which this node is not in sync, or for which no leader is known; Retired those whose
	// log is lost here. Shards without partitions do not count: those may have lost their other members for good.
	Shards, Behind, Retired int
	// Lagging are those of Behind that have a leader: this node is the problem, not the others.
	Lagging int
}

// follows reports whether this node is in sync with a leader. A replica of the catalog without a vote is never in the ISR; it
// is in sync when it has applied what it knows to be committed.
func (s *Set) follows(leader Leader) bool {
	if leader.Shard == 0 && !slices.ContainsFunc(s.catalog.Members(), func(m shard.Member) bool { return m.Node == s.o.Node && !m.Learner }) {
		status := s.catalog.Status()
		return status.Applied >= status.Commit
	}
	return slices.Contains(leader.InSync, s.o.Node)
}

// Standing returns this node's readiness.
func (s *Set) Standing() Standing {
	out := Standing{Controller: s.Controller(), Leaving: s.leaving.Load() > 0 || s.stopped()}
	image := s.Catalog()
	if r, ok := image.Broker(s.o.Node); ok {
		out.Fenced = r.Fenced
	}
	for id, shard := range s.shards.Load().All {
		if listed, ok := image.Shard(uint64(id)); ok && listed.Partitions == 0 && id != 0 {
			continue
		}
		out.Shards++
		switch status := shard.Status(); {
		case status.Fence != 0: // its partitions go on elsewhere
			out.Shards--
			continue
		case status.Retired != "":
			out.Retired++
			continue
		}
		if leader, ok := s.Leader(uint64(id)); !ok || leader.Offline {
			out.Behind++
		} else if !s.follows(leader) {
			out.Behind++
			out.Lagging++
		}
	}
	return out
}
