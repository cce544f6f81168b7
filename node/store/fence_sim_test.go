package store

import (
	"errors"
	"flag"
	"fmt"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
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

// fences counts the fenced shards in the image of a running node.
func (f *fencedWorld) fences() (n int) {
	for _, listed := range f.any().Catalog().Shards.All {
		if listed.Fence != nil {
			n++
		}
	}
	return n
}

// TestTwoReplicasSurviveTheLossOfOne kills one of two replicas. After the session timeout the other continues alone,
// with all acknowledged records. The killed node then returns to a fenced shard.
func TestTwoReplicasSurviveTheLossOfOne(t *testing.T) {
	for seed := range seedCount(20, 1) {
		f := newFencedWorld(seed, 3)
		f.options = func(_ int, o *Options) { o.Knows = level.Nine } // later levels need no fence for that
		if err := f.drive(f.loseOneOfTwo); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func (f *fencedWorld) loseOneOfTwo(h host.Host) error {
	if err := f.begin(h, []int32{1, 2}, []int32{2, 1}, []int32{2, 3}); err != nil {
		return err
	}
	f.crash(1, []sim.End{sim.Kill, sim.Power}[f.draws.Uint64()%2])
	had := [3]int{len(f.written[0]), len(f.written[1]), len(f.written[2])}
	err := until(h, 25*time.Second, "every partition takes records again", func() bool {
		for p, n := range had {
			if len(f.written[p]) < n+5 {
				return false
			}
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("%w%s", err, f.describe(0))
	}
	for p := range had {
		if current := newest(f.any(), f.topic).Partitions[p]; len(current.Replicas) != 1 || current.Wants != 2 {
			return fmt.Errorf("partition %d: got %+v, want one replica and Wants 2", p, current)
		}
	}
	if f.draws.Uint64()%2 == 0 { // the promise to obey the fence must survive a restart
		f.crash(0, sim.Power)
		f.crash(2, sim.Kill)
		if err := f.up(h, 0, 2); err != nil {
			return err
		}
	}
	if err := f.up(h, 1); err != nil {
		return err
	}
	h.Clock.Sleep(time.Second)
	if err := until(h, time.Minute, "fenced shards go", func() bool { return f.fences() == 0 }); err != nil {
		return err
	}
	return f.end(h)
}

// TestMovesAndFences reassigns partitions while brokers are down for longer than the session timeout, so that shards
// are fenced, or from level 10 on taken over, before, during and after moves. No acknowledged record may be lost.
func TestMovesAndFences(t *testing.T) {
	seeds := seedCount(*fenceSeeds, 1)
	fenced := uint64(0)
	// Only one seed in four fences a shard, so a short run continues until one has.
	for seed := *fenceFirst; seed < *fenceFirst+seeds || (fenced == 0 && seed < *fenceFirst+*fenceSeeds); seed++ {
		f := newFencedWorld(seed, 3)
		f.options = func(_ int, o *Options) { o.SessionTimeout, o.Knows = 700*time.Millisecond, levelOf(seed) }
		if err := f.drive(func(h host.Host) error { return f.storm(h, &fenced) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
	if fenced == 0 {
		t.Error("got no fenced shard, want at least one")
	}
}

var (
	fenceFirst = flag.Uint64("fence.first", 0, "the first seed of TestMovesAndFences")
	fenceSeeds = flag.Uint64("fence.seeds", 60, "the number of seeds of TestMovesAndFences")
)

func (f *fencedWorld) storm(h host.Host, fenced *uint64) error {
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
		*fenced += uint64(f.fences())
		if err := f.up(h, away); err != nil {
			return err
		}
		h.Clock.Sleep(time.Duration(f.draws.Uint64()%1500) * time.Millisecond)
	}
	return f.end(h)
}

// TestMinInSyncHoldsAfterFence loses one of two replicas of a topic with min.insync.replicas=2. The survivor leads, but
// must reject writes until there is a second replica again.
func TestMinInSyncHoldsAfterFence(t *testing.T) {
	f := newFencedWorld(1, 3)
	f.options = func(i int, o *Options) {
		shortTimeouts(i, o)
		o.Knows = level.Nine
		settings := o.Settings
		o.Settings = func(image *catalog.Image, t *catalog.Topic) shard.Settings {
			s := settings(image, t)
			s.MinInSync = 2
			return s
		}
	}
	err := f.drive(func(h host.Host) error {
		if err := f.begin(h, []int32{1, 2}); err != nil {
			return err
		}
		f.crash(1, sim.Kill)
		if err := until(h, 20*time.Second, "the other replica leads alone", func() bool {
			_, code := f.sets[0].Lookup(f.topic.ID, 0)
			return code == wire.ErrNone && len(newest(f.sets[0], f.topic).Partitions[0].Replicas) == 1
		}); err != nil {
			return err
		}
		h.Clock.Sleep(time.Second)
		had := len(f.written[0])
		h.Clock.Sleep(5 * time.Second)
		if len(f.written[0]) != had {
			return errors.New("got acknowledged writes with one replica, want none")
		}
		c := catalog.MovePartitions{
			Token: catalog.ID{9}, Moves: []catalog.Reassignment{{ID: catalog.PartitionID{Topic: f.topic.ID},
				Replicas: []int32{1, 3}}},
		}
		if r, err := f.change(h, c); err != nil || r.Error != wire.ErrNone {
			return fmt.Errorf("move: got %v, %w; want success", r, err)
		}
		return until(h, 20*time.Second, "the partition takes records with two copies", func() bool {
			return len(f.written[0]) > had
		})
	})
	if err != nil {
		t.Error(err)
	}
}
