package store

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/host"
)

func TestStrandedBeforeItsFence(t *testing.T) {
	for seed := range seedCount(4, 1) {
		if err := runUnrepeatedFence(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runUnrepeatedFence adopts a shard of which one member is lost, and another has never had its replica. It must count
// as stranded from the moment that it is listed, although a majority of its brokers is present.
func runUnrepeatedFence(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2, 3, 1)
		s.create(2, 1, 2, 3, 5) // its rescue waits for absent brokers
		s.write(t, "old")
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.move(t, 4, 1, 2)
		s.write(t, "newer")
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		s.awaitFenced(2, 3, 5)
		s.start(4)
		s.do(func() error {
			return s.on(s.h, 0, func(h host.Host, set *Set) error {
				adopted := newest(set, t).Partitions[0].Shard
				for range 200 {
					found := set.FindStranded([]int32{2, 3, 5}, deadline(h))
					if !slices.ContainsFunc(found, func(at Judged) bool { return at.Shard == adopted }) {
						return fmt.Errorf("got the stranded shards %+v, want shard %d among them", found, adopted)
					}
					h.Clock.Sleep(10 * time.Millisecond)
				}
				return nil
			})
		})
	})
}
