package reassign_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store/internal/reassign"
	"millrace/sim"
)

// These scenarios keep a stray from being adopted or reclaimed for longer than reassign.StrayTimeout, which the random
// ones hardly ever do.

func TestStraysOutlastEveryWait(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 6, 1) {
		if err := runStrayWithoutController(seed); err != nil {
			t.Errorf("without a controller, seed %d: %v", seed, err)
		}
		if err := runFencedSealedCopy(seed); err != nil {
			t.Errorf("beside a fenced copy, seed %d: %v", seed, err)
		}
	}
}

// createWithRecord starts all nodes, and writes "before" to a new partition.
func createWithRecord(c *storetest.Cluster, h host.Host, replicas ...int32) (*catalog.Topic, error) {
	var all []int
	for i := range c.Nodes {
		all = append(all, i)
	}
	if err := c.Up(h, all...); err != nil {
		return nil, err
	}
	r, err := c.Change(h, 0, catalog.CreateTopic{ID: catalog.ID{7}, Name: "t", Assignments: [][]int32{replicas}})
	if err != nil || r.Error != wire.ErrNone {
		return nil, fmt.Errorf("create: got %v, %w; want success", r, err)
	}
	if err := c.Produce(h, c.Sets[0], r.Topic, 0, "before"); err != nil {
		return nil, err
	}
	h.Clock.Sleep(time.Second)
	return r.Topic, nil
}

// recoverFromFirst cuts the power of all other nodes, and starts node 1 with recovered metadata.
func recoverFromFirst(c *storetest.Cluster, h host.Host) error {
	for i := 1; i < len(c.Nodes); i++ {
		c.Crash(i, sim.Power)
	}
	if _, err := c.RecoverCatalog(h, 0, true); err != nil {
		return err
	}
	return c.Up(h, 0)
}

// expectAllValues writes "after", and compares the partition's values.
func expectAllValues(c *storetest.Cluster, h host.Host, t *catalog.Topic) error {
	if err := c.Produce(h, c.Sets[0], t, 0, "after"); err != nil {
		return err
	}
	node, _, _, _ := c.Sets[0].PartitionLeader(storetest.Newest(c.Sets[0], t), 0)
	got, err := storetest.Values(c.Sets[node-1], t, 0)
	if err != nil || !slices.Equal(got, []string{"before", "moved", "after"}) {
		return fmt.Errorf("got values %v, %w; want before, moved, after", got, err)
	}
	return nil
}

// runStrayWithoutController stops the recovered controller each time that a broker with a stray has returned, before
// that can report the stray. The broker must keep the stray's shard, although the metadata does not list it.
func runStrayWithoutController(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = storetest.ShortTimeouts
	return c.Drive(func(h host.Host) error {
		t, err := createWithRecord(c, h, 2)
		if err != nil {
			return err
		}
		c.Crash(0, sim.Power)
		if err := moveWithout(c, h, t, []int32{3, 2}); err != nil {
			return err
		}
		if err := recoverFromFirst(c, h); err != nil {
			return err
		}
		for _, i := range []int{2, 1} {
			bootUntilSnapshot(c, h, i)
			h.Clock.Sleep(time.Second)
			c.Crash(0, sim.Kill)
			h.Clock.Sleep(2 * reassign.StrayTimeout)
			c.Crash(i, sim.Kill)
			if err := c.Up(h, 0); err != nil {
				return err
			}
		}
		if err := c.Up(h, 1, 2); err != nil {
			return err
		}
		h.Clock.Sleep(3 * reassign.StrayTimeout)
		return expectAllValues(c, h, t)
	})
}

// runFencedSealedCopy loses the move of a partition with four replicas, which still have their sealed copies. They
// return, and two fail again, so that their shard is fenced. Its copy must wait for the broker that has the stray.
func runFencedSealedCopy(seed uint64) error {
	const destination = 6
	c := storetest.NewCluster(seed, destination+1, storetest.Limit)
	c.Options = storetest.ShortTimeouts
	return c.Drive(func(h host.Host) error {
		t, err := createWithRecord(c, h, 3, 4, 5, 6)
		if err != nil {
			return err
		}
		c.Crash(0, sim.Power)
		move := catalog.MovePartitions{Token: catalog.ID{1}, Reason: "a test", Moves: []catalog.Reassignment{
			{ID: catalog.PartitionID{Topic: t.ID}, Replicas: []int32{destination + 1}},
		}}
		c.Nodes[1].Go("move", func() {
			for c.Sets[1].Change(move, c.Hosts[1].Clock.Now().Add(time.Second)).Error != wire.ErrNone {
				c.Hosts[1].Clock.Sleep(time.Millisecond)
			}
		})
		for storetest.Newest(c.Sets[destination], t).Partitions[0].Moved == 0 {
			h.Clock.Sleep(time.Millisecond)
		}
		for i := 2; i < destination; i++ {
			c.Nodes[i].Pause(time.Minute)
		}
		if err := c.Produce(h, c.Sets[destination], t, 0, "moved"); err != nil {
			return err
		}
		if err := recoverFromFirst(c, h); err != nil {
			return err
		}
		for i := 1; i < destination; i++ { // together they would be a quorum of the old metadata
			if err := c.UpWithin(h, storetest.FollowLimit, i); err != nil {
				return err
			}
		}
		h.Clock.Sleep(reassign.StrayTimeout)
		c.Crash(4, sim.Power)
		c.Crash(5, sim.Power)
		if err := storetest.Until(h, 5*time.Minute, "the shard is fenced", func() bool {
			listed, ok := c.Sets[0].Catalog().Shard(t.Partitions[0].Shard)
			return ok && listed.Fence != nil
		}); err != nil {
			return err
		}
		h.Clock.Sleep(3 * reassign.StrayTimeout)
		if node, _, _, led := c.Sets[0].PartitionLeader(storetest.Newest(c.Sets[0], t), 0); led {
			return fmt.Errorf("got the leader %d while the newest copy is down, want none", node)
		}
		if err := c.UpWithin(h, storetest.FollowLimit, 4, 5, destination); err != nil {
			return err
		}
		h.Clock.Sleep(3 * reassign.StrayTimeout)
		return expectAllValues(c, h, t)
	})
}
