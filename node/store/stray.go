package store

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"millrace/node/catalog"
	"millrace/node/legacytext"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
)

// A catalog that RecoverCatalog rebuilt from one replica may lack the latest moves. A partition's records may then be
// in a shard that the catalog does not name as its owner, or does not know at all. Such a partition is a stray. The
// shard's leader reclaims it: it asks the catalog for a move to a new shard on the same nodes, which copies from the
// stray. Until then the shard is kept, and the partition is not recreated.

// hasStrays reports whether a shard has a partition that fully arrived by a lost move. It may be the only copy of those
// records.
func (s *Set) hasStrays(image *catalog.Image, local *shard.Shard) bool {
	for id, place := range local.Places() {
		if s.isOvertaken(catalogID(id), place) {
			continue
		}
		if place.Stage != shard.Incoming && recovery.ArrivedByLostMove(image, catalogID(id), local.ID(), place) {
			return true
		}
	}
	return false
}

// origin returns the shard to copy a moving partition from: a local shard in which it is a stray, or else the move's
// source. Searching locally suffices, because a stray is moved to a shard on the same nodes.
func (s *Set) origin(image *catalog.Image, m *catalog.Move) uint64 {
	if !image.WasRecovered() {
		return m.From
	}
	for id, local := range s.shards.Load().All {
		if place, held := local.Held(partitionOf(m.ID)); held && uint64(id) != m.To && uint64(id) != m.From {
			outbound := !place.Comes() && place.Stage != shard.Open && place.Number == m.Number
			if recovery.IsStray(image, m.ID, uint64(id), place) || outbound {
				return uint64(id)
			}
		}
	}
	return m.From
}

// nodesWith returns the nodes of a shard: from the catalog or, if that does not list the shard, from the local replica.
func (s *Set) nodesWith(image *catalog.Image, id uint64) []int32 {
	if listed, ok := image.Shard(id); ok {
		return catalog.NodesOf(listed.Members)
	}
	var nodes []int32
	if local, hosted := s.shards.Load().Get(ordered.Int(id)); hosted {
		for _, m := range local.Members() {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// reclaim asks the catalog to move this shard's strays to a new shard on the same nodes. It skips those that are
// already being reclaimed by a preferred leader that has them. Any other move is replaced, since it may never find the stray.
func (m *mover) reclaim(image *catalog.Image, all []moveStep) bool {
	now := m.set.host.Clock.Now()
	tooSoon := m.lastReclaim != 0 && now < m.lastReclaim.Add(renewEvery)
	if len(all) == 0 || tooSoon {
		return false
	}
	m.lastReclaim = now
	c := catalog.MovePartitions{
		Begun: m.set.host.Clock.Wall().UnixMilli(), Reason: legacytext.ReclaimReason, Reclaims: true,
	}
	// A node that was offline may never have started this shard, which the catalog may not list. The new shard's leader
	// must find the stray locally, so in-sync nodes come first in the assignment.
	inSync := m.to.Status().InSync
	if len(inSync) <= len(m.to.Members())/2 {
		return false
	}
	nodes := slices.DeleteFunc(m.set.nodesWith(image, m.to.ID()), func(n int32) bool {
		_, ok := image.Broker(n)
		return !ok
	})
	slices.SortStableFunc(nodes, func(a, b int32) int {
		return cmp.Compare(slices.Index(inSync, b), slices.Index(inSync, a))
	})
	for _, e := range all[:min(len(all), renewAtOnce)] {
		_, p, _ := image.Partition(e.id)
		alreadyMoving := e.move != nil && e.move.Reclaims && slices.Contains(inSync, e.move.Replicas[0])
		if alreadyMoving || len(nodes) == 0 || m.set.ownerMayHaveResumed(p, e.id, e.place.Home, e.place.Number) {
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
	if !m.set.tasks.NewToken(c.Token[:]) {
		return false
	}
	m.set.host.Log.Warn("found partitions whose reassignment was lost in a metadata recovery; reassigning them again",
		"shard", m.to.ID(), "partitions", len(c.Moves))
	return m.change(c)
}

// ownerMayHaveResumed reports whether the shard that the catalog names as the owner has reopened a partition, or cannot be
// asked. A reopened copy takes precedence over the stray with the given home and last move, which is then overtaken.
func (s *Set) ownerMayHaveResumed(p *catalog.Partition, id catalog.PartitionID, home, move uint64) bool {
	leader, known := s.Leader(p.Shard)
	if !known || leader.Offline {
		return false
	}
	resumed, err := s.askResumed(leader.Node, p, catalog.Numbered{ID: id, Number: move})
	if resumed {
		// If a concurrent update overwrites this one, the owner is asked again.
		overtaken := maps.Clone(*s.overtaken.Load())
		overtaken[catalog.Numbered{ID: id, Number: home}] = true
		s.overtaken.Store(&overtaken)
		s.changes.Wake()
	}
	return resumed || err != nil
}

func (s *Set) askResumed(leader int32, p *catalog.Partition, lost catalog.Numbered) (bool, error) {
	if s.Catalog().Level() >= level.Ten {
		live, err := s.askLiveLog(leader, p.Shard, catalog.Numbered{ID: lost.ID, Number: p.Moved})
		return live != nil, err
	}
	response, err := s.peers.Call(leader, peercall.Progress, encodeMoveQueries(p.Shard, []moveQuery{{Numbered: lost}}),
		s.peers.Deadline(moveCallTimeout))
	if err != nil {
		return false, err
	}
	defer response.Release()
	b := response.Bytes()
	return len(b) > 0 && shard.Stage(b[0]) == shard.Open, nil
}

// isOvertaken reports whether a stray's partition has resumed from an older copy, so that it can only be set aside.
func (s *Set) isOvertaken(id catalog.PartitionID, place *shard.Place) bool {
	return (*s.overtaken.Peek())[catalog.Numbered{ID: id, Number: place.Home}]
}

// InspectRecovered examines a partition after a metadata recovery. missing reports that this node should lead it but cannot
// serve it, because its reassignment or deletion was lost. end is the log end of a local replica that a lost
// reassignment left, or nil.
func (s *Set) InspectRecovered(id catalog.PartitionID) (missing bool, end *int64) {
	image := s.Catalog()
	_, p, ok := image.Partition(id)
	if !ok || !recovery.MayBeElsewhere(image, p) {
		return false, nil
	}
	for at, local := range s.shards.Load().All {
		place, held := local.Held(partitionOf(id))
		switch {
		case uint64(at) == p.Shard:
			missing = cannotServe(image, id, p, local)
		case held && recovery.IsStray(image, id, uint64(at), place):
			end = new(place.Log.View().End)
		}
	}
	return missing, end
}

// cannotServe reports whether the local replica leads a partition's shard, but lacks the partition or has sealed it for a lost move.
func cannotServe(image *catalog.Image, id catalog.PartitionID, p *catalog.Partition, owner *shard.Shard) bool {
	if p.Moved == 0 || !owner.Status().Serving {
		return false
	}
	place, held := owner.Held(partitionOf(id))
	return !held || recovery.SealedForLostMove(image, p, place.Passage)
}

// LostPartitions names the partitions that this node should lead according to a recovered catalog, but cannot serve,
// because their move or deletion was lost in the recovery.
func (s *Set) LostPartitions(image *catalog.Image) (names []string) {
	if !image.WasRecovered() {
		return nil
	}
	shards := s.shards.Load()
	for _, t := range s.LocalTopics(image).Topics.All {
		for i, p := range t.Partitions {
			local, hosted := shards.Get(ordered.Int(p.Shard))
			if hosted && cannotServe(image, catalog.PartitionID{Topic: t.ID, Index: int32(i)}, p, local) {
				names = append(names, fmt.Sprintf("%s-%d", t.Name, i))
			}
		}
	}
	return names
}

func (r *reconciler) logLost(image *catalog.Image) {
	if names := r.set.LostPartitions(image); len(names) > 0 {
		r.set.host.Log.Warn("partitions have no leader because their reassignment or deletion was lost in a metadata recovery: "+
			"see `millrace move explain`", "partitions", len(names), "among them", strings.Join(names[:min(len(names), maxNamed)], ", "))
	}
}
