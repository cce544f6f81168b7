package diskhealth_test

import (
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/sim"
)

func TestSharedStallFencesNoBroker(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		if err := runSharedStall(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runSharedStall hangs all disks. They neither stop nor resume in the same instant.
func runSharedStall(seed uint64) error {
	return storetest.WithPairs(seed, 3+2*int(seed%2), func(f *storetest.FencedWorld, h host.Host) error {
		for _, hang := range []sim.DiskOperations{storetest.WritesAndSyncs, 0} {
			for i := range f.Nodes {
				f.Nodes[(i+int(seed))%len(f.Nodes)].HangDisk(hang)
				h.Clock.Sleep(250 * time.Millisecond)
			}
			h.Clock.Sleep(storetest.LongerThanASession + 2*time.Second)
		}
		return f.NeverLogged(storetest.LogWithdrawal, storetest.LogFenceDisk, storetest.LogFenceSession,
			storetest.LogSlowDemotion, storetest.LogRescue)
	})
}
