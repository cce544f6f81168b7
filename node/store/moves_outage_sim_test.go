package store

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/shard"
)

func TestReassignmentsOutlastOutages(t *testing.T) {
	for _, c := range []struct {
		name     string
		from, to []int32
		down     []int
		// atSeal delays the outage until the source has stopped taking writes.
		atSeal bool
	}{
		{name: "one of two sources", from: []int32{1, 2}, to: []int32{2, 3}, down: []int{1}},
		{name: "one of two destinations", from: []int32{1, 2}, to: []int32{1, 3}, down: []int{3}},
		{name: "two of four sources", from: []int32{1, 2, 4, 5}, to: []int32{3}, down: []int{1, 2}},
		{name: "two of four destinations", from: []int32{4}, to: []int32{1, 2, 3, 4}, down: []int{1, 2}},
		{name: "a destination at the seal", from: []int32{4}, to: []int32{1, 3}, down: []int{3}, atSeal: true},
	} {
		for seed := range seedCount(4, 1) {
			err := runStory(seed, level.Newest, func(s *story) {
				t := s.create(1, c.from...)
				for id := range byte(2) { // so that the destination's shard has partitions of its own to rescue
					s.write(s.create(2+id, c.to...), "beside")
				}
				s.topics = append(s.topics, t)
				s.do(func() error { return s.load(s.h, "bulk", 20) })
				s.slow = true
				id := catalog.PartitionID{Topic: t.ID}
				s.must(catalog.MovePartitions{Token: catalog.ID{1}, Moves: []catalog.Reassignment{{ID: id, Replicas: c.to}}})
				s.h.Clock.Sleep(time.Second)
				if c.atSeal {
					s.slow = false
					s.awaitSeal(4, t)
				}
				s.cut(c.down...)
				s.h.Clock.Sleep(15 * time.Second)
				s.writeWithin(time.Second, t, "during the outage")
				s.slow = false
				s.start(slices.Clone(c.down)...)
				s.await("the reassignment ends", func() bool { return s.any().Catalog().Moves.Len() == 0 })
				s.expect("the replicas", func() any { return newest(s.any(), t).Partitions[0].Replicas }, c.to)
			})
			if err != nil {
				t.Errorf("%s, seed %d: %v", c.name, seed, err)
			}
		}
	}
}

// awaitSeal returns as soon as a broker's replica of a topic's first partition is sealed.
func (s *story) awaitSeal(broker int, t *catalog.Topic) {
	for s.err == nil {
		source, _ := s.sets[broker-1].shards.Load().Get(ordered.Int(t.Partitions[0].Shard))
		if place, _ := source.Held(partitionOf(catalog.PartitionID{Topic: t.ID})); place.Stage == shard.Sealed {
			return
		}
		s.h.Clock.Sleep(50 * time.Microsecond)
	}
}
