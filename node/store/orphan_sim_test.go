package store_test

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
	"millrace/sim"
)

// TestRemovedShardWithoutQuorumIsDeleted stops a broker permanently as soon as its last partition has moved away, which
// leaves the source shard without a quorum. The other member must still delete its old copy.
func TestRemovedShardWithoutQuorumIsDeleted(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 6, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		if err := c.Drive(func(h host.Host) error { return orphaned(c, h) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func orphaned(c *storetest.Cluster, h host.Host) error {
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	r, err := c.Change(h, 2, catalog.CreateTopic{ID: catalog.ID{7}, Name: "t", Assignments: [][]int32{{1, 2}}})
	if err != nil || r.Error != wire.ErrNone {
		return errors.Join(err, fmt.Errorf("create: %s", r.Message))
	}
	topic, old := r.Topic, r.Topic.Partitions[0].Shard
	if err := c.Produce(h, c.Sets[0], topic, 0, "before"); err != nil {
		return err
	}
	id := catalog.PartitionID{Topic: topic.ID}
	if r, err = c.Change(h, 2,
		catalog.MovePartitions{Moves: []catalog.Reassignment{{ID: id, Replicas: []int32{1, 3}}}}); err != nil ||
		r.Error != wire.ErrNone {
		return errors.Join(err, fmt.Errorf("move: %s", r.Message))
	}
	for slices.Contains(storetest.Newest(c.Sets[2], topic).Partitions[0].Replicas, 2) {
		h.Clock.Sleep(100 * time.Microsecond)
	}
	c.Crash(1, sim.Power)
	if err := storetest.Until(h, time.Minute, "the move is over", func() bool {
		return c.Sets[2].Catalog().Moves.Len() == 0
	}); err != nil {
		return err
	}
	if err := c.Produce(h, c.Sets[2], topic, 0, "after"); err != nil {
		return err
	}
	if r, err = c.Change(h, 2, catalog.RemoveShards{Shards: []uint64{old}}); err != nil || r.Error != wire.ErrNone {
		return errors.Join(err, fmt.Errorf("remove the shard: %s", r.Message))
	}
	if _, listed := c.Sets[2].Catalog().Shard(old); listed {
		return errors.New("got the empty shard in the catalog, want it removed")
	}
	return storetest.Until(h, 2*time.Minute, "the first node has one copy of the partition", func() bool {
		names, err := c.Hosts[0].Disk.List(shard.PartitionsDir)
		_, runs := c.Sets[0].Moves.Shards.Load().Get(ordered.Int(old))
		return err == nil && len(names) == 1 && !runs
	})
}

// TestShutdownDuringShardRemoval stops a node while a removed shard has left Set.shards and waits for a checkpoint.
func TestShutdownDuringShardRemoval(t *testing.T) {
	if err := runShutdownDuringRemoval(0); err != nil {
		t.Error(err)
	}
}

func runShutdownDuringRemoval(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		r, err := c.Change(h, 2, catalog.CreateTopic{ID: catalog.ID{7}, Name: "t", Assignments: [][]int32{{1}}})
		if err != nil || r.Error != wire.ErrNone {
			return errors.Join(err, fmt.Errorf("create: %s", r.Message))
		}
		s, old, stopped := c.Sets[0], r.Topic.Partitions[0].Shard, false
		if err := c.Produce(h, s, r.Topic, 0, "value"); err != nil {
			return err
		}
		var stopErr error
		c.Nodes[0].Go("stop", func() {
			w := s.Moves.Host.Tasks.NewWaiter()
			s.Watch(w)
			for runs := true; runs; _, runs = s.Moves.Shards.Load().Get(ordered.Int(old)) {
				w.Wait()
			}
			stopErr, stopped = s.ShutDown(), true
		})
		for _, command := range []catalog.Command{catalog.DeleteTopic{ID: r.Topic.ID}, catalog.RemoveShards{Shards: []uint64{old}}} {
			if r, err := c.Change(h, 2, command); err != nil || r.Error != wire.ErrNone {
				return errors.Join(err, fmt.Errorf("%T: %s", command, r.Message))
			}
		}
		if err := storetest.Until(h, time.Minute, "the shutdown", func() bool { return stopped }); err != nil {
			return err
		}
		if leaks := strings.Join(c.Nodes[0].Leaks(), ", "); strings.Contains(leaks, "task shard-") {
			return fmt.Errorf("got %s after the shutdown, want no shard", leaks)
		}
		return stopErr
	})
}
