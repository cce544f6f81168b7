package rescue_test

import (
	"testing"

	"millrace/internal/base/level"
	"millrace/node/internal/storetest"
)

func TestLeaderOfFourIsRescued(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 3, 1) {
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
	return runLeaderOfFour(seed, func(s *storetest.Story) { s.Cut(4, 5) })
}

// runStalledFollower needs the follower to stop responding to heartbeats, or the leader would never step down.
func runStalledFollower(seed uint64) error {
	return runLeaderOfFour(seed, func(s *storetest.Story) {
		s.Nodes[3].HangDisk(storetest.WritesAndSyncs)
		s.Nodes[4].HangDisk(storetest.WritesAndSyncs)
	})
}

// runLeaderOfFour fails the brokers 4 and 5, two followers of four replicas. Writes resume only after a rescue.
func runLeaderOfFour(seed uint64, fail func(*storetest.Story)) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 3, 4, 5)
		s.Write(t, "before")
		fail(s)
		s.AwaitFenced(4, 5)
		s.Write(t, "after")
		s.ExpectValues(2, t, "before", "after")
	})
}
