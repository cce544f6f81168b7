package store

import (
	"slices"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/voters"
	"millrace/partition"
)

// Redundancy is the state of the replicas of a partition, or of the catalog's voters, as this node sees it.
type Redundancy struct {
	// Members is the number of replicas, including lost ones. A write needs a majority of them.
	Members int
	// Running are the reachable members that still have their replica's data directory. InSync are those of them that
	// are in the ISR and not fenced, stalled or shutting down; it is empty without a leader.
	Running, InSync []int32
	// Led is set if the shard has a reachable leader and is not fenced.
	Led bool
	// OneSuffices is set if either of two in-sync replicas can continue alone.
	OneSuffices bool
}

// BrokerState is what this node knows about a broker.
type BrokerState struct {
	// Up means that the broker is reachable and not fenced, Stopping that it is shutting down, and Full that it rejects
	// produce requests for lack of disk space.
	Up, Stopping, Full bool
	Disk               DiskCondition
}

// BrokerState returns this node's view of a broker.
func (s *Set) BrokerState(b *catalog.Broker) BrokerState {
	state := BrokerState{Up: !b.Fenced && s.Alive(b.Node), Disk: s.diskOf(b.Node)}
	if b.Node == s.o.Node {
		state.Stopping, state.Full = s.leaving.Load() > 0, !s.Space().Produce
	} else if s.cluster != nil {
		if p, ok := s.cluster.view.Load().alive.Get(ordered.Int(b.Node)); ok {
			state.Stopping, state.Full = p.leaving, p.full
		}
	}
	return state
}

// ShardRedundancy returns the state of a shard's replicas. For shard 0 it counts only the voters.
func (s *Set) ShardRedundancy(image *catalog.Image, id uint64) Redundancy {
	var members []catalog.Member
	leader, known := s.Leader(id)
	r := Redundancy{Led: known && !leader.Offline}
	if id == 0 {
		for _, m := range s.catalog.Members() {
			if !m.Learner {
				members = append(members, catalog.Member{Node: m.Node, Directory: m.Directory})
			}
		}
	} else if listed, ok := image.Shard(id); ok {
		members, r.Led = listed.Members, r.Led && listed.Fence == nil
		r.OneSuffices = image.UsesGrant(listed)
	}
	r.Members = len(members)
	for _, m := range members {
		b, ok := image.Broker(m.Node)
		if !ok || b.Directory != m.Directory || !s.Alive(m.Node) {
			continue
		}
		r.Running = append(r.Running, m.Node)
		state := s.BrokerState(b)
		if r.Led && state.Up && !state.Stopping && !state.Disk.Stalled && slices.Contains(leader.InSync, m.Node) {
			r.InSync = append(r.InSync, m.Node)
		}
	}
	return r
}

// VotersChanging reports whether the voters of the catalog are about to change, as after a broker has joined or was
// replaced.
func (s *Set) VotersChanging(image *catalog.Image) bool {
	change := s.pendingConfChange(image)
	return len(change.Promote) > 0
}

func (s *Set) pendingConfChange(image *catalog.Image) shard.ConfChange {
	if s.cluster == nil {
		return shard.ConfChange{}
	}
	change, _ := voters.NextChange(image, s.catalog.Members(), s.Controller(), s.Alive)
	return change
}

// Backlog is the catching up that this node has left to do, as after a join or a disk replacement.
type Backlog struct {
	// Partitions counts the partitions assigned to this node whose local copy is absent or incomplete. It omits those
	// without another replica to copy from.
	Partitions int
	// Vote is set if the node is yet to be promoted to a voter of the controller quorum.
	Vote bool
}

// Backlog returns what the image assigns to this node that it does not have yet. The cost is linear in the partitions of
// the local topics.
func (s *Set) Backlog(image *catalog.Image) Backlog {
	var out Backlog
	own, ok := image.Broker(s.o.Node)
	if !ok {
		return out
	}
	votes := s.pendingConfChange(image).Promote
	out.Vote = slices.ContainsFunc(s.catalog.Members(), func(m shard.Member) bool {
		return m.Node == own.Node && slices.Contains(votes, m.Replica)
	})
	for t := range s.LocalTopics(image).Stored {
		for i, p := range t.Partitions {
			assigned := len(p.Replicas) > 1 && !p.Unborn && slices.Contains(p.Replicas, own.Node)
			if assigned && s.lacks(image, own, catalog.PartitionID{Topic: t.ID, Index: int32(i)}, p) {
				out.Partitions++
			}
		}
	}
	return out
}

// lacks reports whether this node has yet to copy a partition that is assigned to it.
func (s *Set) lacks(image *catalog.Image, own *catalog.Broker, id catalog.PartitionID, p *catalog.Partition) bool {
	listed, ok := image.Shard(p.Shard)
	if !ok {
		return false
	}
	if listed.Fence != nil {
		return listed.Fence.Clean // a recovery that may lose records waits for an operator, not for this node
	}
	if _, member := listed.Member(own.Node, own.Directory); !member {
		return slices.ContainsFunc(listed.Members, func(m catalog.Member) bool { return !image.DeclaredLost(m.Directory) })
	}
	local, ok := s.shards.Load().Get(ordered.Int(p.Shard))
	if !ok || recovery.Refilling(image, id, own) {
		return true
	}
	place, ok := local.Held(partition.ID{Topic: id.Topic, Index: id.Index})
	return !ok || place.Comes() || !place.Complete()
}
