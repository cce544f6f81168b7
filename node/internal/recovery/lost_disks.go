package recovery

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
)

// SwitchedToLostDisks returns the decided moves whose new replicas are all declared lost. No leader will finish them, and
// only their end makes the old brokers set aside and report the last copies.
func SwitchedToLostDisks(image *catalog.Image) (all []catalog.Numbered) {
	survives := func(m catalog.Member) bool { return !image.DeclaredLost(m.Directory) }
	for _, m := range image.Moves.All {
		to, listed := image.Shard(m.To)
		if m.Decided && listed && !slices.ContainsFunc(to.Members, survives) {
			all = append(all, catalog.Numbered{ID: m.ID, Number: m.Number})
		}
	}
	return all
}

// LostReplicas returns reassignments for the partitions with a replica in a lost directory whose broker has rejoined.
// It adds none beyond limit, counting the moves in progress. It is a pure function.
func LostReplicas(image *catalog.Image, limit int) []catalog.Reassignment {
	lost := map[uint64]bool{}
	for id, listed := range image.Shards.All {
		if listed.Fence != nil { // the rescuer handles fenced shards
			continue
		}
		var left []catalog.Member
		back := 0
		for _, m := range listed.Members {
			if !image.DeclaredLost(m.Directory) {
				left = append(left, m)
				continue
			}
			if b, ok := image.Broker(m.Node); ok && !b.Fenced && b.Directory != m.Directory {
				back++
			}
		}
		// An ordinary move needs a quorum in its source shard.
		if back > 0 && listed.Suffice(left) && listed.Partitions > 0 {
			lost[uint64(id)] = true
		}
	}
	limit -= image.Moves.Len()
	if len(lost) == 0 || limit <= 0 {
		return nil
	}
	var all []catalog.Reassignment
	for t := range image.StoredTopics {
		for p := range t.Partitions {
			id := catalog.PartitionID{Topic: t.ID, Index: int32(p)}
			if !lost[t.Partitions[p].Shard] || len(all) >= limit {
				continue
			}
			if _, moves := image.Moves.Get(id); moves {
				continue
			}
			all = append(all, catalog.Reassignment{ID: id, Replicas: t.Partitions[p].Replicas})
		}
	}
	return all
}

// Refilling reports whether a partition is moving because a broker has lost its disk. The ISR of the new shard can list
// that broker for a moment before it reports its holes, so the ISR is no evidence until the move has ended.
func Refilling(image *catalog.Image, id catalog.PartitionID, b *catalog.Broker) bool {
	m, ok := image.Moves.Get(id)
	if !ok {
		return false
	}
	from, ok := image.Shard(m.From)
	return ok && slices.ContainsFunc(from.Members, func(member catalog.Member) bool {
		return member.Node == b.Node && member.Directory != b.Directory
	})
}

// OwningShard is a shard that owns partitions, with the name of one for messages.
type OwningShard struct {
	*catalog.Shard
	Example string
}

// OwningShards returns the selected shards among those that own a partition, also one of a deleted topic that can still be
// restored. The other shard of a reassignment holds only a copy.
func OwningShards(image *catalog.Image, selected func(*catalog.Shard) bool) (all []OwningShard) {
	seen := map[uint64]bool{}
	for t := range image.StoredTopics {
		for i, p := range t.Partitions {
			if seen[p.Shard] {
				continue
			}
			seen[p.Shard] = true
			if listed, ok := image.Shard(p.Shard); ok && selected(listed) {
				all = append(all, OwningShard{listed, fmt.Sprintf("%s-%d", t.Name, i)})
			}
		}
	}
	return all
}

// ShardsOn returns the owning shards that have a replica in a broker's registered directory.
func ShardsOn(image *catalog.Image, b *catalog.Broker) []OwningShard {
	return OwningShards(image, func(s *catalog.Shard) bool {
		_, member := s.Member(b.Node, b.Directory)
		return member
	})
}

// HasLostDirectory reports whether a data directory of the node was declared lost.
func HasLostDirectory(image *catalog.Image, node int32) bool {
	for _, owner := range image.Gone.All {
		if owner == node {
			return true
		}
	}
	return false
}
