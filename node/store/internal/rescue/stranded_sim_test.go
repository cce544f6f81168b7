package rescue_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
)

func TestStrandedBeforeItsFence(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		if err := runUnrepeatedFence(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runUnrepeatedFence adopts a shard of which one member is lost, and another has never had its replica. It must count
// as stranded from the moment that it is listed, although a majority of its brokers is present.
func runUnrepeatedFence(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 3, 1)
		s.Create(2, 1, 2, 3, 5) // its rescue waits for absent brokers
		s.Write(t, "old")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Move(t, 4, 1, 2)
		s.Write(t, "newer")
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		s.AwaitFenced(2, 3, 5)
		s.Start(4)
		s.Do(func() error {
			return s.On(s.Host, 0, func(h host.Host, set *store.Set) error {
				adopted := storetest.Newest(set, t).Partitions[0].Shard
				for range 200 {
					found := set.FindStranded([]int32{2, 3, 5}, storetest.Deadline(h))
					if !slices.ContainsFunc(found, func(at store.Judged) bool { return at.Shard == adopted }) {
						return fmt.Errorf("got the stranded shards %+v, want shard %d among them", found, adopted)
					}
					h.Clock.Sleep(10 * time.Millisecond)
				}
				return nil
			})
		})
	})
}
