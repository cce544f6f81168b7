package store

import (
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
)

// Stranded is a shard with partitions that has lost its quorum.
type Stranded struct {
	Shard      uint64
	Partitions []catalog.PartitionID
	// Missing are the brokers that it lacks. Best is the one whose records count, -1 when none of them is left.
	Missing []int32
	Best    int32
	// Clean says that Best has everything that was acknowledged. Otherwise Lost says what may be missing.
	Clean bool
	Lost  string
}

// FindStranded lists the shards that lack a quorum without the unreachable brokers and those in lost.
func (s *Set) FindStranded(lost []int32, deadline host.Instant) []Stranded {
	image := s.Catalog()
	byShard := map[uint64]int{}
	var all []Stranded
	for _, made := range image.Shards.All {
		there := slices.DeleteFunc(image.Present(made), func(m catalog.Member) bool { return slices.Contains(lost, m.Node) })
		if few, _ := quorumLost(len(made.Members), len(there)); made.Partitions == 0 || !few {
			continue
		}
		at := Stranded{Shard: made.ID, Best: -1}
		for _, m := range made.Members {
			if !slices.Contains(there, m) {
				at.Missing = append(at.Missing, m.Node)
			}
		}
		left, _ := s.remnants(made.ID, there, deadline)
		fence := uint64(1)
		for i := range left { // as if all of them had promised
			left[i].fence = fence
		}
		if best, clean := bestRemnant(len(made.Members), fence, left); best.replica != 0 {
			at.Best, at.Clean = best.node, clean
			if !clean {
				at.Lost = s.describeLoss(image, at.Missing, made.ID, best)
			}
		}
		byShard[made.ID] = len(all)
		all = append(all, at)
	}
	if len(all) == 0 {
		return nil
	}
	for t := range image.StoredTopics {
		for p := range t.Partitions {
			if i, ok := byShard[t.Partitions[p].Shard]; ok {
				all[i].Partitions = append(all[i].Partitions, catalog.PartitionID{Topic: t.ID, Index: int32(p)})
			}
		}
	}
	return slices.DeleteFunc(all, func(at Stranded) bool { return len(at.Partitions) == 0 })
}

// AcceptLoss returns the command that recovers the partitions of a shard without the records that only lost brokers had.
func (s *Set) AcceptLoss(shard uint64, allows catalog.Loss, who string) catalog.FenceShard {
	image := s.Catalog()
	reason := who
	if made, ok := image.Shard(shard); ok {
		reason = lossReason(image, made, who)
	}
	return catalog.FenceShard{Shard: shard, Begun: s.host.Clock.Wall().UnixMilli(), Allows: allows, Reason: reason}
}
