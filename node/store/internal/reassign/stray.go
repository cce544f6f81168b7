package reassign

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"millrace/internal/base/legacytext"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
)

// A catalog that RecoverCatalog rebuilt from one replica may lack the latest moves. A partition's records may then be
// in a shard that the catalog does not name as its owner, or does not know at all. Such a partition is a stray. The
// shard's leader reclaims it: it asks the catalog for a move to a new shard on the same nodes, which copies from the
// stray. Until then the shard is kept, and the partition is not recreated.

const (
	// reclaimEvery is the least time between two reclaims of a shard's strays.
	reclaimEvery = time.Second
	// maxReclaimed limits the strays of one command.
	maxReclaimed = 1000
)

// HasStrays reports whether a shard has a partition that fully arrived by a lost move. It may be the only copy of those
// records.
func (s *Manager) HasStrays(image *catalog.Image, local *shard.Shard) bool {
	for id, place := range local.Places() {
		if s.isOvertaken(CatalogID(id), place) {
			continue
		}
		if place.Stage != shard.Incoming && recovery.ArrivedByLostMove(image, CatalogID(id), local.ID(), place) {
			return true
		}
	}
	return false
}

// Origin returns the shard to copy a moving partition from: a local shard in which it is a stray, or else the move's
// source. Searching locally suffices, because a stray is moved to a shard on the same nodes.
func (s *Manager) Origin(image *catalog.Image, m *catalog.Move) uint64 {
	if !image.WasRecovered() {
		return m.From
	}
	for id, local := range s.Shards.Load().All {
		if place, held := local.Held(partitionOf(m.ID)); held && uint64(id) != m.To && uint64(id) != m.From {
			outbound := !place.Comes() && place.Stage != shard.Open && place.Number == m.Number
			if recovery.IsStray(image, m.ID, uint64(id), place) || outbound {
				return uint64(id)
			}
		}
	}
	return m.From
}

// NodesWith returns the nodes of a shard: from the catalog or, if that does not list the shard, from the local replica.
func (s *Manager) NodesWith(image *catalog.Image, id uint64) []int32 {
	if listed, ok := image.Shard(id); ok {
		return catalog.NodesOf(listed.Members)
	}
	var nodes []int32
	if local, hosted := s.Shards.Load().Get(ordered.Int(id)); hosted {
		for _, m := range local.Members() {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// reclaim asks the catalog to move this shard's strays to a new shard on the same nodes. It skips those that are
// already being reclaimed by a preferred leader that has them. Any other move is replaced, since it may never find the stray.
func (m *mover) reclaim(image *catalog.Image, all []moveStep) bool {
	now := m.Host.Clock.Now()
	tooSoon := m.lastReclaim != 0 && now < m.lastReclaim.Add(reclaimEvery)
	if len(all) == 0 || tooSoon {
		return false
	}
	m.lastReclaim = now
	c := catalog.MovePartitions{
		Begun: m.Host.Clock.Wall().UnixMilli(), Reason: legacytext.ReclaimReason, Reclaims: true,
	}
	// A node that was offline may never have started this shard, which the catalog may not list. The new shard's leader
	// must find the stray locally, so in-sync nodes come first in the assignment.
	inSync := m.to.Status().InSync
	if len(inSync) <= len(m.to.Members())/2 {
		return false
	}
	nodes := slices.DeleteFunc(m.NodesWith(image, m.to.ID()), func(n int32) bool {
		_, ok := image.Broker(n)
		return !ok
	})
	slices.SortStableFunc(nodes, func(a, b int32) int {
		return cmp.Compare(slices.Index(inSync, b), slices.Index(inSync, a))
	})
	for _, e := range all[:min(len(all), maxReclaimed)] {
		_, p, _ := image.Partition(e.id)
		alreadyMoving := e.move != nil && e.move.Reclaims && slices.Contains(inSync, e.move.Replicas[0])
		if alreadyMoving || len(nodes) == 0 || m.ownerMayHaveResumed(p, e.id, e.place.Home, e.place.Number) {
			continue
		}
		replicas := slices.Clone(nodes)
		if len(replicas) > 1 && replicas[0] == p.Replicas[0] {
			// Change the order, because the catalog starts no move for an unchanged assignment.
			replicas[0], replicas[1] = replicas[1], replicas[0]
		}
		c.Moves = append(c.Moves, catalog.Reassignment{ID: e.id, Replicas: replicas})
	}
	if len(c.Moves) == 0 {
		return false
	}
	if !m.Tasks.NewToken(c.Token[:]) {
		return false
	}
	m.Host.Log.Warn("found partitions whose reassignment was lost in a metadata recovery; reassigning them again",
		"shard", m.to.ID(), "partitions", len(c.Moves))
	return m.change(c)
}

// ownerMayHaveResumed reports whether the shard that the catalog names as the owner has reopened a partition, or cannot be
// asked. A reopened copy takes precedence over the stray with the given home and last move, which is then overtaken.
func (s *Manager) ownerMayHaveResumed(p *catalog.Partition, id catalog.PartitionID, home, move uint64) bool {
	leader, known := s.Node.Leader(p.Shard)
	if !known || leader.Offline {
		return false
	}
	resumed, err := s.askResumed(leader.Node, p, catalog.Numbered{ID: id, Number: move})
	if resumed {
		// If a concurrent update overwrites this one, the owner is asked again.
		overtaken := maps.Clone(*s.overtaken.Load())
		overtaken[catalog.Numbered{ID: id, Number: home}] = true
		s.overtaken.Store(&overtaken)
		s.Changes.Wake()
	}
	return resumed || err != nil
}

func (s *Manager) askResumed(leader int32, p *catalog.Partition, lost catalog.Numbered) (bool, error) {
	live, err := s.Node.AskLiveLog(leader, p.Shard, catalog.Numbered{ID: lost.ID, Number: p.Moved})
	return live != nil, err
}

// isOvertaken reports whether a stray's partition has resumed from an older copy, so that it can only be set aside.
func (s *Manager) isOvertaken(id catalog.PartitionID, place *shard.Place) bool {
	return (*s.overtaken.Peek())[catalog.Numbered{ID: id, Number: place.Home}]
}

// InspectRecovered examines a partition after a metadata recovery. missing reports that this node should lead it but cannot
// serve it, because its reassignment or deletion was lost. end is the log end of a local replica that a lost
// reassignment left, or nil.
func (s *Manager) InspectRecovered(id catalog.PartitionID) (missing bool, end *int64) {
	image := s.Node.Catalog()
	_, p, ok := image.Partition(id)
	if !ok || !recovery.MayBeElsewhere(image, p) {
		return false, nil
	}
	for at, local := range s.Shards.Load().All {
		place, held := local.Held(partitionOf(id))
		switch {
		case uint64(at) == p.Shard:
			missing = CannotServe(image, id, p, local)
		case held && recovery.IsStray(image, id, uint64(at), place):
			end = new(place.Log.View().End)
		}
	}
	return missing, end
}

// CannotServe reports whether the local replica leads a partition's shard, but lacks the partition or has sealed it for a lost move.
func CannotServe(image *catalog.Image, id catalog.PartitionID, p *catalog.Partition, owner *shard.Shard) bool {
	if p.Moved == 0 || !owner.Status().Serving {
		return false
	}
	place, held := owner.Held(partitionOf(id))
	return !held || recovery.SealedForLostMove(image, p, place.Passage)
}
