package reassign_test

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/internal/storetest"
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
		for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
			err := storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
				t := s.Create(1, c.from...)
				for id := range byte(2) { // so that the destination's shard has partitions of its own to rescue
					s.Write(s.Create(2+id, c.to...), "beside")
				}
				s.Topics = append(s.Topics, t)
				s.Do(func() error { return s.Load(s.Host, "bulk", 20) })
				s.Slow = true
				id := catalog.PartitionID{Topic: t.ID}
				s.Must(catalog.MovePartitions{Token: catalog.ID{1},
					Moves: []catalog.Reassignment{{ID: id, Replicas: c.to}}})
				s.Host.Clock.Sleep(time.Second)
				if c.atSeal {
					s.Slow = false
					awaitSeal(s, 4, t)
				}
				s.Cut(c.down...)
				s.Host.Clock.Sleep(15 * time.Second)
				s.WriteWithin(time.Second, t, "during the outage")
				s.Slow = false
				s.Start(slices.Clone(c.down)...)
				s.Await("the reassignment ends", func() bool { return s.Any().Catalog().Moves.Len() == 0 })
				s.Expect("the replicas", func() any {
					return storetest.Newest(s.Any(), t).Partitions[0].Replicas
				}, c.to)
			})
			if err != nil {
				t.Errorf("%s, seed %d: %v", c.name, seed, err)
			}
		}
	}
}

// awaitSeal returns as soon as a broker's replica of a topic's first partition is sealed.
func awaitSeal(s *storetest.Story, broker int, t *catalog.Topic) {
	for s.Err == nil {
		source, _ := s.Sets[broker-1].Moves.Shards.Load().Get(ordered.Int(t.Partitions[0].Shard))
		place, _ := source.Held(storetest.PartitionOf(catalog.PartitionID{Topic: t.ID}))
		if place.Stage == shard.Sealed {
			return
		}
		s.Host.Clock.Sleep(50 * time.Microsecond)
	}
}
