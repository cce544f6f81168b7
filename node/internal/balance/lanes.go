package balance

import (
	"encoding/binary"
	"slices"

	"millrace/node/catalog"
)

const (
	// maxLaneMoves limits the partitions that change lanes at a time.
	maxLaneMoves = 1000
	// laneTolerance is how many partitions a lane may have beyond its share once all lanes exist. It keeps the deletion of
	// a topic from causing reassignments.
	laneTolerance = 64
)

// AcceptsLaneMoves reports whether the broker responds and has disk space for the segments that cannot be hard-linked.
func (l Load) AcceptsLaneMoves() bool { return l.Silent == 0 && left(l.Total, l.Free) >= 0 }

// SpreadLanes returns the partitions that should move to another lane of their leader, for catalog.SpreadPartitions. ready
// reports whether a broker can take part. Nothing is planned during other reassignments, whose partitions count in two shards.
func SpreadLanes(image *catalog.Image, ready func(node int32) bool) []catalog.LaneMove {
	if image.Moves.Len() > 0 {
		return nil
	}
	unready := unreadyMember(image, ready)
	quotas, planned := map[uint64]*laneQuota{}, 0
	for _, lanes := range laneGroups(image) {
		share, excess := laneExcess(image, lanes)
		// A group that does not fit waits for a plan of its own: after a partial one, laneTolerance would apply to it.
		if excess == 0 || (planned > 0 && planned+excess > maxLaneMoves) || slices.ContainsFunc(lanes[0].Members, unready) {
			continue
		}
		planned += excess
		for _, s := range lanes {
			if n := int(s.Partitions); n > share {
				quotas[s.ID] = &laneQuota{partitions: n, leaving: (n - share) * min(excess, maxLaneMoves) / excess}
			}
		}
	}
	if planned == 0 {
		return nil
	}
	var moves []catalog.LaneMove
	for t := range image.StoredTopics {
		for index, p := range t.Partitions {
			if q := quotas[p.Shard]; q != nil && q.selectsNext() && !p.Unborn {
				moves = append(moves, catalog.LaneMove{ID: catalog.PartitionID{Topic: t.ID, Index: int32(index)}, From: p.Shard})
			}
		}
	}
	return moves
}

// unreadyMember returns the test for a member that keeps its shard's partitions from changing lanes.
func unreadyMember(image *catalog.Image, ready func(node int32) bool) func(catalog.Member) bool {
	return func(m catalog.Member) bool {
		b, _ := image.Broker(m.Node)
		return b.Fenced || catalog.Draining(image, m.Node) || !ready(m.Node)
	}
}

// Reroute returns partitions whose shards have another route than their topics ask for, for catalog.SpreadPartitions.
// ready is as for SpreadLanes.
func Reroute(image *catalog.Image, ready func(node int32) bool) (moves []catalog.LaneMove) {
	unready, room := unreadyMember(image, ready), maxLaneMoves
	for _, m := range image.Moves.All {
		if m.Origin == catalog.OriginLanes {
			room--
		}
	}
	for _, t := range image.Topics.All {
		for index, p := range t.Partitions {
			if len(moves) >= room || p.Unborn || !catalog.Misrouted(image, t, p) {
				continue
			}
			id := catalog.PartitionID{Topic: t.ID, Index: int32(index)}
			_, moving := image.Moves.Get(id)
			s, _ := image.Shard(p.Shard)
			if !moving && catalog.Current(image, s.ID) && !slices.ContainsFunc(s.Members, unready) {
				moves = append(moves, catalog.LaneMove{ID: id, From: p.Shard})
			}
		}
	}
	return moves
}

// laneQuota selects the partitions that leave a shard at even intervals, so that each topic spreads in proportion.
type laneQuota struct{ partitions, leaving, credit int }

func (q *laneQuota) selectsNext() bool {
	q.credit += q.leaving
	if q.credit < q.partitions {
		return false
	}
	q.credit -= q.partitions
	return true
}

// laneGroups groups the current shards by their route, preferred leader and members.
func laneGroups(image *catalog.Image) [][]*catalog.Shard {
	var groups [][]*catalog.Shard
	var key []byte
	positions := map[string]int{}
	for _, s := range image.Shards.All {
		if !catalog.Current(image, s.ID) {
			continue
		}
		key = binary.AppendVarint(append(key[:0], byte(s.Route)), int64(s.Preferred))
		for _, m := range s.Members {
			key = binary.AppendVarint(key, int64(m.Node))
		}
		at, ok := positions[string(key)]
		if !ok {
			at = len(groups)
			positions[string(key)], groups = at, append(groups, nil)
		}
		groups[at] = append(groups[at], s)
	}
	return groups
}

// laneExcess returns the most partitions that a lane of a group should have, and how many must move for that.
func laneExcess(image *catalog.Image, lanes []*catalog.Shard) (share, excess int) {
	leader, _ := image.Broker(lanes[0].Preferred)
	wanted := max(int(leader.Lanes), len(lanes))
	total, largest := 0, 0
	for _, s := range lanes {
		total += int(s.Partitions)
		largest = max(largest, int(s.Partitions))
	}
	share = (total + wanted - 1) / wanted
	if len(lanes) == wanted && largest <= share+laneTolerance {
		return share, 0
	}
	for _, s := range lanes {
		excess += max(int(s.Partitions)-share, 0)
	}
	return share, excess
}
