package store

import (
	"testing"

	"millrace/internal/base/level"
)

func TestLeaderOfTwoIsRescued(t *testing.T) {
	for seed := range seedCount(3, 1) {
		if err := runStoppedFollower(seed); err != nil {
			t.Errorf("stopped follower, seed %d: %v", seed, err)
		}
		if err := runStalledFollower(seed); err != nil {
			t.Errorf("stalled follower, seed %d: %v", seed, err)
		}
	}
}

// runStoppedFollower needs the leader's announcement to lapse, because the leader steps down but keeps running.
func runStoppedFollower(seed uint64) error {
	return runLeaderOfTwo(seed, func(s *story) { s.cut(5) })
}

// runStalledFollower needs the follower to stop responding to heartbeats, or the leader would never step down.
func runStalledFollower(seed uint64) error {
	return runLeaderOfTwo(seed, func(s *story) { s.nodes[4].HangDisk(writesAndSyncs) })
}

// runLeaderOfTwo fails broker 5, the follower of two replicas. Below level 10 there are no grants, so writes resume
// only after a rescue.
func runLeaderOfTwo(seed uint64, fail func(*story)) error {
	return runStory(seed, level.Nine, func(s *story) {
		t := s.create(1, 4, 5)
		s.write(t, "before")
		fail(s)
		s.awaitFenced(5)
		s.write(t, "after")
		s.expectValues(4, t, "before", "after")
	})
}
