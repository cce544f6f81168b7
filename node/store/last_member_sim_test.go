package store_test

import (
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/internal/storetest"
)

func TestLastMemberRestarts(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 10, 4) {
		if err := runLastMemberRestart(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runLastMemberRestart cuts a broker's power before a checkpoint covers the removal of the catalog's last other member.
func runLastMemberRestart(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		s.Write(s.Create(1, 1, 2, 3), "before")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1, 2, 3, 4, 5)
		s.RecoverOn(1)
		s.AcceptLosses(2, 3, 4, 5)
		s.Await("the other members have left", func() bool { return len(s.Sets[0].CatalogShard().Members()) == 1 })
		t := s.Create(2, 1) // makes the commit of the removal durable
		s.Cut(1)
		s.Start(1)
		s.Write(t, "after")
	})
}
