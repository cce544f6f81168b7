package store

import (
	"errors"
	"flag"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/sim"
)

// fencedWorld is a cluster whose shards lose their majority while values are written.
type fencedWorld struct{ movingWorld }

func newFencedWorld(seed uint64, nodes int) *fencedWorld {
	f := &fencedWorld{movingWorld{clusterWorld: newClusterWorld(seed, nodes, clusterLimit), crashes: true}}
	f.draws = f.world.Draws("fences")
	return f
}

// begin starts the nodes, creates a topic, and starts a writer for each partition.
func (f *fencedWorld) begin(h host.Host, assignments ...[]int32) error {
	var all []int
	for i := range f.nodes {
		all = append(all, i)
	}
	if err := f.up(h, all...); err != nil {
		return err
	}
	r, err := f.change(h, catalog.CreateTopic{ID: catalog.ID{1}, Name: "fenced", Assignments: assignments})
	if r.Error != wire.ErrNone || err != nil {
		return fmt.Errorf("create: got %v, %w; want success", r, err)
	}
	f.topic, f.written = r.Topic, make([][]string, len(assignments))
	for p := range f.written {
		f.writers++
		h.Tasks.Go("writer", func() {
			if err := f.write(h, p); err != nil {
				f.world.Fail(err)
			}
			f.writers--
		})
	}
	h.Clock.Sleep(time.Duration(500+f.draws.Uint64()%2000) * time.Millisecond)
	return nil
}

// end stops the writers, and checks that all acknowledged values are present.
func (f *fencedWorld) end(h host.Host) error {
	f.ended = true
	return errors.Join(until(h, time.Minute, "the writers end", func() bool { return f.writers == 0 }), f.settle(h))
}

// takeovers counts the shards with the holder of a grant in the image of a running node.
func (f *fencedWorld) takeovers() (n int) {
	for _, listed := range f.any().Catalog().Shards.All {
		if listed.Grant.Holder != 0 {
			n++
		}
	}
	return n
}

// TestMovesAndTakeovers reassigns partitions while brokers are down for longer than the session timeout, so that shards
// are taken over before, during and after moves. No acknowledged record may be lost.
func TestMovesAndTakeovers(t *testing.T) {
	seeds := seedCount(*fenceSeeds, 1)
	takeovers := uint64(0)
	// A short run continues until a seed has had a takeover.
	for seed := *fenceFirst; seed < *fenceFirst+seeds || (takeovers == 0 && seed < *fenceFirst+*fenceSeeds); seed++ {
		f := newFencedWorld(seed, 3)
		f.options = func(_ int, o *Options) { o.SessionTimeout = 700 * time.Millisecond }
		if err := f.drive(func(h host.Host) error { return f.storm(h, &takeovers) }); err != nil {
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

func (f *fencedWorld) storm(h host.Host, takeovers *uint64) error {
	if err := f.begin(h, []int32{1, 2}, []int32{3, 2}, []int32{1, 3}); err != nil {
		return err
	}
	for n := range 10 {
		away := int(f.draws.Uint64() % 3)
		f.crash(away, []sim.End{sim.Kill, sim.Power}[f.draws.Uint64()%2])
		for range f.draws.Uint64() % 3 {
			h.Clock.Sleep(time.Duration(f.draws.Uint64()%1500) * time.Millisecond)
			id := catalog.PartitionID{Topic: f.topic.ID, Index: int32(f.draws.Uint64() % 3)}
			replicas := [][]int32{{1, 2}, {2, 3}, {3, 1}, {2, 1}, {1, 2, 3}, {3}}[f.draws.Uint64()%6]
			c := catalog.MovePartitions{
				Token: catalog.ID{byte(n + 1), byte(f.draws.Uint64())}, Reason: "a test",
				Moves: []catalog.Reassignment{{ID: id, Replicas: replicas}},
			}
			if _, err := f.change(h, c); err != nil {
				return err
			}
		}
		h.Clock.Sleep(time.Duration(f.draws.Uint64()%2500) * time.Millisecond)
		*takeovers += uint64(f.takeovers())
		if err := f.up(h, away); err != nil {
			return err
		}
		h.Clock.Sleep(time.Duration(f.draws.Uint64()%1500) * time.Millisecond)
	}
	return f.end(h)
}
