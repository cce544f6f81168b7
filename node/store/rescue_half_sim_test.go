package store

import (
	"testing"

	"millrace/internal/base/level"
)

func TestLeaderOfFourIsRescued(t *testing.T) {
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
	return runLeaderOfFour(seed, func(s *story) { s.cut(4, 5) })
}

// runStalledFollower needs the follower to stop responding to heartbeats, or the leader would never step down.
func runStalledFollower(seed uint64) error {
	return runLeaderOfFour(seed, func(s *story) {
		s.nodes[3].HangDisk(writesAndSyncs)
		s.nodes[4].HangDisk(writesAndSyncs)
	})
}

// runLeaderOfFour fails the brokers 4 and 5, two followers of four replicas. Writes resume only after a rescue.
func runLeaderOfFour(seed uint64, fail func(*story)) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2, 3, 4, 5)
		s.write(t, "before")
		fail(s)
		s.awaitFenced(4, 5)
		s.write(t, "after")
		s.expectValues(2, t, "before", "after")
	})
}
