package store

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/node/catalog"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

// A catalog that was made anew from one replica may lack the last moves: see RecoverCatalog. The shard in which a partition lives may be one
// that it never had. There the partition is a stray. Its leader has the catalog move it: to new shards on the same nodes, which take it from
// where it is. Until then the shard stays, and nobody makes the partition anew.

// reclaimed is the reason of those moves.
const reclaimed = "it had moved there before the metadata was recovered without that move"

// unheard says that a partition has come to a shard by a move that is newer than what the catalog has of it. That is so only when the move
// is lost.
func unheard(image *catalog.Image, id catalog.PartitionID, own uint64, place *shard.Place) bool {
	_, p, exists := image.Partition(id)
	return exists && image.Generation > 1 && p.Shard != own && place.Number > p.Moved
}

// stray says that such a partition lives in the shard, or did until it was to leave.
func stray(image *catalog.Image, id catalog.PartitionID, own uint64, place *shard.Place) bool {
	return !place.Comes() && unheard(image, id, own, place)
}

// hasStrays says that a shard may be the only one with the records of some partition.
func hasStrays(image *catalog.Image, s *shard.Shard) bool {
	for id, place := range s.Places() {
		if place.Stage != shard.Incoming && unheard(image, catalogID(id), s.ID(), place) {
			return true
		}
	}
	return false
}

// remembered says that the catalog has heard of a move: it is not one of those that are lost.
func remembered(image *catalog.Image, number uint64) bool {
	_, ok := image.Reasons.Get(ordered.Int(number))
	return ok
}

// doubtful says that a partition was sealed for a move that is lost. Nobody knows whether it has gone.
func doubtful(image *catalog.Image, p *catalog.Partition, place *shard.Place) bool {
	return image.Generation > 1 && place.Stage == shard.Sealed && place.Number > p.Moved && !remembered(image, place.Number)
}

// origin is the shard from which a partition moves: the one that the catalog names, or one in which it is a stray. The new shard is on the same
// nodes then, so that each of them finds it.
func (s *Set) origin(image *catalog.Image, m *catalog.Move) uint64 {
	if image.Generation <= 1 {
		return m.From
	}
	for id, local := range s.shards.Load().All {
		if place, held := local.Held(partitionOf(m.ID)); held && uint64(id) != m.To && uint64(id) != m.From {
			if stray(image, m.ID, uint64(id), place) || !place.Comes() && place.Stage != shard.Open && place.Number == m.Number {
				return uint64(id)
			}
		}
	}
	return m.From
}

// mayHave says that partitions are on their way to a shard that may be there already: that they have arrived may be lost. The end of the shard
// would end those moves, so somebody has to ask for it.
func mayHave(image *catalog.Image, made *catalog.Shard) bool {
	if image.Generation > 1 {
		for _, m := range image.Moves.All {
			if m.To == made.ID && !m.Decided {
				return true
			}
		}
	}
	return false
}

// nodesWith are the nodes of a shard, which the catalog may not have.
func (s *Set) nodesWith(image *catalog.Image, id uint64) []int32 {
	if made, ok := image.Shard(id); ok {
		return nodesOf(made.Members)
	}
	var nodes []int32
	if local, here := s.shards.Load().Get(ordered.Int(id)); here {
		for _, m := range local.Members() {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// reclaim has the catalog move strays of this shard, unless they move already to where they are found.
func (m *mover) reclaim(image *catalog.Image, all []moveStep) bool {
	now := m.set.host.Clock.Now()
	if len(all) == 0 || m.reclaimed != 0 && now < m.reclaimed.Add(renewEvery) {
		return false
	}
	m.reclaimed = now
	c := catalog.MovePartitions{Begun: m.set.host.Clock.Wall().UnixMilli(), Reason: reclaimed}
	// A node that was away has no replica of this shard, which the catalog may not have. So another one is to lead the new shard.
	there := m.to.Status().InSync
	if len(there) <= len(m.to.Members())/2 {
		return false
	}
	nodes := slices.DeleteFunc(m.set.nodesWith(image, m.to.ID()), func(n int32) bool { _, ok := image.Broker(n); return !ok })
	slices.SortStableFunc(nodes, func(a, b int32) int { return cmp.Compare(slices.Index(there, b), slices.Index(there, a)) })
	for _, e := range all[:min(len(all), renewAtOnce)] {
		_, p, _ := image.Partition(e.id)
		if e.move != nil && slices.Contains(there, e.move.Replicas[0]) || len(nodes) == 0 || m.livesOn(p.Shard, e) {
			continue
		}
		replicas := slices.Clone(nodes)
		if len(replicas) > 1 && replicas[0] == p.Replicas[0] { // the same in the same order would be no move
			replicas[0], replicas[1] = replicas[1], replicas[0]
		}
		c.Moves = append(c.Moves, catalog.Reassignment{ID: e.id, Replicas: replicas})
	}
	if len(c.Moves) == 0 {
		return false
	}
	if !m.set.newToken(c.Token[:]) {
		return false
	}
	m.set.host.Log.Warn("found partitions whose reassignment was lost in a metadata recovery; reassigning them again", "shard", m.to.ID(), "partitions", len(c.Moves))
	return m.change(c)
}

// livesOn says that the shard that the catalog names has gone on with a partition: what is there counts.
func (m *mover) livesOn(owner uint64, e moveStep) bool {
	leader, known := m.set.Leader(owner)
	if !known || leader.Offline {
		return false
	}
	q := source{Numbered: catalog.Numbered{ID: e.id, Number: e.place.Number}}
	answer, err := m.set.callAny(leader.Node, callHeld, encodeSources(owner, []source{q}), m.set.host.Clock.Now().Add(moveCall))
	if err != nil {
		return true // it is asked again
	}
	defer answer.Release()
	b := answer.Bytes()
	return len(b) > 0 && shard.Stage(b[0]) == shard.Open
}

// complete says that all brokers have been here for a while, but for those whose disks were given up: who has a partition has said so.
func (m *mover) complete(image *catalog.Image) bool {
	now := m.set.host.Clock.Now()
	for _, b := range image.Brokers.All {
		if _, gone := image.Gone.Get(b.Directory); !gone && (b.Fenced || !m.set.Alive(b.Node)) {
			m.together = 0
			return false
		}
	}
	if m.together == 0 {
		m.together = now
	}
	return now.Sub(m.together) >= abandonAfter
}

// LeftOf examines a partition after a metadata recovery. missing reports that this node should lead it but does not have it,
// because its reassignment or deletion was lost. end is the log end of a local replica that a lost reassignment left, or nil.
func (s *Set) LeftOf(id catalog.PartitionID) (missing bool, end *int64) {
	image := s.Catalog()
	_, p, ok := image.Partition(id)
	if !ok || image.Generation <= 1 || p.Moved == 0 {
		return false, nil
	}
	for at, local := range s.shards.Load().All {
		place, held := local.Held(partitionOf(id))
		switch {
		case uint64(at) == p.Shard:
			missing = !held && local.Status().Serving
		case held && stray(image, id, uint64(at), place):
			end = new(place.Log.View().End)
		}
	}
	return missing, end
}

// logLost names partitions that the catalog has in shards that are led from here, and that are not there. They have moved or were deleted in
// changes that are lost.
func (r *reconciler) logLost(image *catalog.Image) {
	if image.Generation <= 1 {
		return
	}
	var names []string
	lost := 0
	for t := range image.StoredTopics {
		r.each(t, func(s *shard.Shard, id partition.ID, p *catalog.Partition) {
			_, held := s.Held(id)
			if _, leads := r.led[ordered.Int(s.ID())]; held || !leads || p.Moved == 0 {
				return
			}
			if lost++; lost <= maxNamed {
				names = append(names, fmt.Sprintf("%s-%d", t.Name, id.Index))
			}
		})
	}
	if lost > 0 {
		r.set.host.Log.Warn("partitions have no leader because their reassignment or deletion was lost in a metadata recovery: see `millrace move explain`",
			"partitions", lost, "among them", strings.Join(names, ", "))
	}
}
