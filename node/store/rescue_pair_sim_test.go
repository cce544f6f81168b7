package store

import (
	"testing"

	"millrace/node/level"
)

func TestLeaderOfTwoIsRescued(t *testing.T) {
	for seed := range seedCount(3, 1) {
		if err := runLeaderOfTwo(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runLeaderOfTwo stops the follower of two replicas below level 10, where there are no grants. The leader steps down but
// keeps running, so the controller rescues the partition only when the leader's announcement lapses.
func runLeaderOfTwo(seed uint64) error {
	return runStory(seed, level.Nine, func(s *story) {
		t := s.create(1, 4, 5)
		s.write(t, "before")
		s.cut(5)
		s.awaitFenced(5)
		s.write(t, "after")
		s.expectValues(4, t, "before", "after")
	})
}
