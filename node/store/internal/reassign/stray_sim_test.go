package reassign_test

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/internal/storetest"
)

func TestRepeatedLostMove(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		if err := runRepeatedLostMove(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runRepeatedLostMove has an operator repeat a lost reassignment, into the listed shard that already has the stray.
func runRepeatedLostMove(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2)
		s.CreateBeside(s.Create(2, 5, 4)) // every shard of these brokers is now listed
		s.Write(t, "old")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Move(t, 5, 4)
		s.Write(t, "newer")
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: []int32{5, 4}}}
		s.Must(catalog.MovePartitions{Token: catalog.ID{9}, Moves: moves})
		s.Start(4, 5)
		s.Await("the move ends", func() bool { return s.Any().Catalog().Moves.Len() == 0 })
		s.Write(t, "resumed")
		s.Await("broker 5 serves all records", func() bool {
			got, _ := storetest.Values(s.Sets[4], t, 0)
			return slices.Equal(slices.Compact(got), []string{"old", "newer", "resumed"})
		})
	})
}
