package store

import (
	"testing"
	"time"

	"millrace/internal/base/level"
)

func TestLastMemberRestarts(t *testing.T) {
	for seed := range seedCount(10, 4) {
		if err := runLastMemberRestart(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runLastMemberRestart cuts a broker's power before a checkpoint covers the removal of the catalog's last other member.
func runLastMemberRestart(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		s.write(s.create(1, 1, 2, 3), "before")
		s.h.Clock.Sleep(time.Second)
		s.cut(1, 2, 3, 4, 5)
		s.recoverOn(1)
		s.acceptLosses(2, 3, 4, 5)
		s.await("the other members have left", func() bool { return len(s.sets[0].catalog.Members()) == 1 })
		t := s.create(2, 1) // makes the commit of the removal durable
		s.cut(1)
		s.start(1)
		s.write(t, "after")
	})
}
