package rescue_test

import (
	"flag"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

// countTakeovers counts the shards with the holder of a grant in the image of a running node.
func countTakeovers(f *storetest.FencedWorld) (n int) {
	for _, listed := range f.Any().Catalog().Shards.All {
		if listed.Grant.Holder != 0 {
			n++
		}
	}
	return n
}

// TestMovesAndTakeovers reassigns partitions while brokers are down for longer than the session timeout, so that shards
// are taken over before, during and after moves. No acknowledged record may be lost.
func TestMovesAndTakeovers(t *testing.T) {
	seeds := storetest.SeedCount(testing.Short(), *fenceSeeds, 1)
	takeovers := uint64(0)
	// A short run continues until a seed has had a takeover.
	for seed := *fenceFirst; seed < *fenceFirst+seeds || (takeovers == 0 && seed < *fenceFirst+*fenceSeeds); seed++ {
		f := storetest.NewFencedWorld(seed, 3)
		f.Options = func(_ int, o *store.Options) { o.SessionTimeout = 700 * time.Millisecond }
		if err := f.Drive(func(h host.Host) error { return moveDuringOutages(f, h, &takeovers) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
	if takeovers == 0 {
		t.Error("got no takeover, want at least one")
	}
}

var (
	fenceFirst = flag.Uint64("fence.first", 0, "the first seed of TestMovesAndTakeovers")
	fenceSeeds = flag.Uint64("fence.seeds", 60, "the number of seeds of TestMovesAndTakeovers")
)

func moveDuringOutages(f *storetest.FencedWorld, h host.Host, takeovers *uint64) error {
	if err := f.Begin(h, []int32{1, 2}, []int32{3, 2}, []int32{1, 3}); err != nil {
		return err
	}
	for n := range 10 {
		away := int(f.Draws.Uint64() % 3)
		f.Crash(away, []sim.End{sim.Kill, sim.Power}[f.Draws.Uint64()%2])
		for range f.Draws.Uint64() % 3 {
			h.Clock.Sleep(time.Duration(f.Draws.Uint64()%1500) * time.Millisecond)
			id := catalog.PartitionID{Topic: f.Topic.ID, Index: int32(f.Draws.Uint64() % 3)}
			replicas := [][]int32{{1, 2}, {2, 3}, {3, 1}, {2, 1}, {1, 2, 3}, {3}}[f.Draws.Uint64()%6]
			c := catalog.MovePartitions{
				Token: catalog.ID{byte(n + 1), byte(f.Draws.Uint64())}, Reason: "a test",
				Moves: []catalog.Reassignment{{ID: id, Replicas: replicas}},
			}
			if _, err := f.Change(h, c); err != nil {
				return err
			}
		}
		h.Clock.Sleep(time.Duration(f.Draws.Uint64()%2500) * time.Millisecond)
		*takeovers += uint64(countTakeovers(f))
		if err := f.Up(h, away); err != nil {
			return err
		}
		h.Clock.Sleep(time.Duration(f.Draws.Uint64()%1500) * time.Millisecond)
	}
	return f.End(h)
}
