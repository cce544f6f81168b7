package reassign_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/node/store/internal/reassign"
	"millrace/partition"
	"millrace/sim"
)

// TestRulesOfMoves scripts situations during a move that random simulations rarely reach.
func TestRulesOfMoves(t *testing.T) {
	for name, run := range map[string]func(uint64) error{
		"a leader with a late catalog": runLateLeader, "a tombstone under way": runTombstoneUnderWay,
		"many moves": runManyMoves,
	} {
		for seed := range storetest.SeedCount(testing.Short(), 3, 1) {
			if err := run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", name, seed, err)
			}
		}
	}
}

// moveCluster is a cluster with the topic "moving".
type moveCluster struct{ *storetest.Cluster }

// topicOn creates a topic whose partitions all have the given replicas, and produces one record to each.
func (c moveCluster) topicOn(h host.Host, partitions int, replicas ...int32) (*catalog.Topic, error) {
	r, err := c.Change(h, 0, catalog.CreateTopic{
		ID: catalog.ID{1}, Name: "moving", Assignments: slices.Repeat([][]int32{replicas}, partitions),
	})
	if err != nil || r.Error != wire.ErrNone {
		return nil, fmt.Errorf("create: got %v, %w; want success", r, err)
	}
	for p := 0; p < partitions && err == nil; p++ {
		err = c.Produce(h, c.Sets[0], r.Topic, p, "key-first=value")
	}
	return r.Topic, err
}

// moveFirst reassigns the first partitions of a topic to the node with index to.
func (c moveCluster) moveFirst(h host.Host, t *catalog.Topic, partitions, to int) error {
	move := catalog.MovePartitions{Token: catalog.ID{1}, Reason: "a test"}
	for p := range int32(partitions) {
		move.Moves = append(move.Moves, catalog.Reassignment{
			ID: catalog.PartitionID{Topic: t.ID, Index: p}, Replicas: []int32{int32(to + 1)},
		})
	}
	if r, err := c.Change(h, to, move); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("move: got %v, %w; want success", r, err)
	}
	return nil
}

func (c moveCluster) movesEnd(h host.Host, i int) error {
	return storetest.Until(h, 2*time.Minute, "all moves end", func() bool {
		return c.Sets[i].Catalog().Moves.Len() == 0
	})
}

// runLateLeader has a node lead a shard that a partition has left, while its catalog still lists the partition there.
func runLateLeader(seed uint64) error {
	c := moveCluster{storetest.NewCluster(seed, 3, storetest.Limit)}
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		controller := int(c.Sets[0].Controller()) - 1
		first, late := (controller+1)%3, (controller+2)%3
		t, err := c.topicOn(h, 4, int32(first+1), int32(late+1), int32(controller+1))
		if err != nil {
			return err
		}
		h.Clock.Sleep(time.Second)
		old, _ := c.Sets[late].Moves.Shards.Load().Get(ordered.Int(t.Partitions[0].Shard))
		left := func() bool {
			_, held := old.Held(partition.ID{Topic: t.ID})
			return !held
		}
		c.World.Cut(c.Nodes[controller], c.Nodes[late])
		if err := errors.Join(c.moveFirst(h, t, 1, controller),
			storetest.Until(h, time.Minute, "the partition leaves", left)); err != nil {
			return err
		}
		oldLeader, _ := c.Sets[first].Moves.Shards.Load().Get(ordered.Int(old.ID()))
		oldLeader.Transfer(int32(late + 1))
		if err := storetest.Until(h, time.Minute, "the late node leads", func() bool {
			return old.Status().Serving
		}); err != nil {
			return err
		}
		if storetest.Newest(c.Sets[late], t).Partitions[0].Shard != old.ID() {
			return errors.New("got the move in the partitioned node's image, want a stale image")
		}
		h.Clock.Sleep(time.Second)
		if !left() {
			return errors.New("got the partition in two shards, want it only in the destination")
		}
		return nil
	})
}

// runTombstoneUnderWay deletes a key whose value the destination has already copied, and lets the source compact during
// the rest of the copy. The key must stay deleted.
func runTombstoneUnderWay(seed uint64) error {
	c := moveCluster{storetest.NewCluster(seed, 3, 10*time.Minute)}
	c.Options = func(_ int, o *store.Options) {
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 { return 8 << 10 }
		o.Cleaning = func(*catalog.Image) store.CompactionOptions {
			return store.CompactionOptions{Every: 300 * time.Millisecond, Threads: 1}
		}
		o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings {
			s := shard.DefaultSettings()
			s.Roll.SegmentBytes, s.Retention.RetentionMs = 8<<10, -1
			s.Compaction = &partition.CompactionConfig{MinDirtyRatio: 0.01, SegmentBytes: 8 << 10}
			return s
		}
	}
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		t, err := c.topicOn(h, 1, 1)
		keys := 0
		others := func(n int) {
			for ; n > 0 && err == nil; n-- {
				keys++
				err = c.Produce(h, c.Sets[0], t, 0, fmt.Sprintf("key-%d=%s", keys, strings.Repeat("x", 3000)))
			}
			h.Clock.Sleep(3 * time.Second)
		}
		others(50)
		if err != nil {
			return err
		}
		err = c.moveFirst(h, t, 1, 1)
		others(0)
		err = errors.Join(err, c.Produce(h, c.Sets[0], t, 0, "key-first="))
		others(5)
		others(5)
		if err = errors.Join(err, c.movesEnd(h, 1)); err != nil {
			return err
		}
		got := map[string]string{}
		err = c.On(h, 1, func(host.Host, *store.Set) error {
			return storetest.ReadKeys(c.LogOf(1, t, 0), map[int64]string{}, got)
		})
		if _, back := got["key-first"]; err == nil && (back || len(got) != keys) {
			err = fmt.Errorf("got %d keys, want %d; the deleted key is present: %v", len(got), keys, back)
		}
		return err
	})
}

// runManyMoves starts enough moves to be rate-limited, and cuts the power of their destination node.
func runManyMoves(seed uint64) error {
	const partitions = 4 * reassign.MaxUnpacedMoves
	c := moveCluster{storetest.NewCluster(seed, 3, 10*time.Minute)}
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		t, err := c.topicOn(h, partitions, 1)
		if err == nil {
			err = c.moveFirst(h, t, partitions, 1)
		}
		if err != nil {
			return err
		}
		h.Clock.Sleep(partitions * reassign.BeginEvery / 4)
		begun := 0
		for _, s := range c.Sets[1].Moves.Shards.Load().All {
			for id := range s.Places() {
				if id.Topic == t.ID {
					begun++
				}
			}
		}
		if begun == 0 || begun > partitions*3/4 {
			return fmt.Errorf("got %d of %d moves started in a quarter of their time, want some but at most 3/4",
				begun, partitions)
		}
		c.Crash(1, sim.Power)
		if err = c.Up(h, 1); err == nil {
			err = c.checkpointsAreShared(h)
		}
		if err != nil {
			return err
		}
		c.Crash(1, sim.Power) // the checkpoint of the partitions is newer than the catalog's
		if err = c.Up(h, 1); err == nil {
			err = c.movesEnd(h, 1)
		}
		for p := 0; p < partitions && err == nil; p++ {
			if l := c.LogOf(1, t, p); !l.Whole() || l.View().End != 1 {
				err = fmt.Errorf("partition %d has not got its record", p)
			}
		}
		return err
	})
}

// checkpointsAreShared waits until node 2 has copied many partitions, and fails if that took more than two checkpoints.
func (c moveCluster) checkpointsAreShared(h host.Host) error {
	whole := func() (n int) {
		for _, s := range c.Sets[1].Moves.Shards.Load().All {
			for _, place := range s.Places() {
				if place.Log.Whole() {
					n++
				}
			}
		}
		return n
	}
	checkpoints := func() (n int64) {
		for _, some := range c.Sets[1].Metrics().Checkpoints.Load().Buckets {
			n += some
		}
		return n
	}
	before, taken := whole(), checkpoints()
	if err := storetest.Until(h, time.Minute, "partitions are filled", func() bool {
		return whole() >= before+reassign.MaxUnpacedMoves
	}); err != nil {
		return err
	}
	taken = checkpoints() - taken
	if taken > 2 {
		return fmt.Errorf("got %d checkpoints for %d partitions, want at most 2", taken, whole()-before)
	}
	return nil
}
