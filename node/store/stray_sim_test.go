package store

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
)

func TestRepeatedLostMove(t *testing.T) {
	for seed := range seedCount(4, 1) {
		if err := runRepeatedLostMove(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runRepeatedLostMove has an operator repeat a lost reassignment, into the listed shard that already has the stray.
func runRepeatedLostMove(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2)
		s.createBeside(s.create(2, 5, 4)) // every shard of these brokers is now listed
		s.write(t, "old")
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.move(t, 5, 4)
		s.write(t, "newer")
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: []int32{5, 4}}}
		s.must(catalog.MovePartitions{Token: catalog.ID{9}, Moves: moves})
		s.start(4, 5)
		s.await("the move ends", func() bool { return s.any().Catalog().Moves.Len() == 0 })
		s.write(t, "resumed")
		s.await("broker 5 serves all records", func() bool {
			got, _ := values(s.sets[4], t, 0)
			return slices.Equal(slices.Compact(got), []string{"old", "newer", "resumed"})
		})
	})
}
