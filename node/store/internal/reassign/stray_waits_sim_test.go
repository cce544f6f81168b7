package reassign_test

import (
	"errors"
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
	for name, run := range map[string]func(uint64) error{
		"without a controller": runStrayWithoutController,
		"after a cancellation": runCancelledLostDecision,
		"after an evacuation":  runLostEvacuation,
		"after a further move": runLostEvacuationAndMove,
		"beside a fenced copy": runFencedSealedCopy,
	} {
		for seed := range storetest.SeedCount(testing.Short(), 3, 1) {
			if err := run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", name, seed, err)
			}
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

// followOneByOne starts nodes after a recovery. Together they could be a quorum of the old metadata.
func followOneByOne(c *storetest.Cluster, h host.Host, nodes ...int) error {
	for _, i := range nodes {
		if err := c.UpWithin(h, storetest.FollowLimit, i); err != nil {
			return fmt.Errorf("node %d comes back: %w", i+1, err)
		}
	}
	return nil
}

func moveTo(t *catalog.Topic, replicas ...int32) catalog.MovePartitions {
	moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: replicas}}
	return catalog.MovePartitions{Token: catalog.ID{1}, Reason: "a test", Moves: moves}
}

// moveAndKeepSealedCopies moves the partition to node index destination alone, and writes "moved" there. It pauses the
// former replicas before they delete their copies.
func moveAndKeepSealedCopies(c *storetest.Cluster, h host.Host, t *catalog.Topic, destination int) error {
	move := moveTo(t, int32(destination+1))
	c.Nodes[1].Go("move", func() {
		for c.Sets[1].Change(move, c.Hosts[1].Clock.Now().Add(time.Second)).Error != wire.ErrNone {
			c.Hosts[1].Clock.Sleep(time.Millisecond)
		}
	})
	for storetest.Newest(c.Sets[destination], t).Partitions[0].Moved == 0 {
		h.Clock.Sleep(time.Millisecond)
	}
	for _, node := range t.Partitions[0].Replicas {
		c.Nodes[node-1].Pause(time.Minute)
	}
	return c.Produce(h, c.Sets[destination], t, 0, "moved")
}

// expectToWaitForStray fails if the partition gets a leader before the given nodes return, or lacks a value afterwards.
func expectToWaitForStray(c *storetest.Cluster, h host.Host, t *catalog.Topic, returning ...int) error {
	h.Clock.Sleep(3 * reassign.StrayTimeout)
	if err := checkLostIsReported(c, t); err != nil {
		return err
	}
	if c.Produce(h, c.Sets[0], t, 0, "early") == nil {
		return errors.New("got an acknowledged write while the newest copy is down, want none")
	}
	if err := followOneByOne(c, h, returning...); err != nil {
		return err
	}
	h.Clock.Sleep(3 * reassign.StrayTimeout)
	return expectAllValues(c, h, t)
}

// runCancelledLostDecision recovers a catalog that has the start of a move but not its decision. An operator cancels
// the move while its destination is down, and the source must not reopen its sealed copy.
func runCancelledLostDecision(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = storetest.ShortTimeouts
	return c.Drive(func(h host.Host) error {
		t, err := createWithRecord(c, h, 2)
		if err != nil {
			return err
		}
		crashAtFirstMove(c, h)
		if err := moveAndKeepSealedCopies(c, h, t, 2); err != nil {
			return err
		}
		if err := recoverFromFirst(c, h); err != nil {
			return err
		}
		cancel := catalog.CancelMoves{Partitions: []catalog.PartitionID{{Topic: t.ID}}}
		if r, err := c.Change(h, 0, cancel); err != nil || r.Error != wire.ErrNone {
			return fmt.Errorf("cancel: got %v, %w; want success", r, err)
		}
		if err := c.UpWithin(h, storetest.FollowLimit, 1); err != nil {
			return err
		}
		return expectToWaitForStray(c, h, t, 2)
	})
}

// crashAtFirstMove kills node 1 as soon as its catalog has a move.
func crashAtFirstMove(c *storetest.Cluster, h host.Host) {
	one := c.Sets[0]
	h.Tasks.Go("crash", func() {
		for one.Catalog().Moves.Len() == 0 {
			h.Clock.Sleep(time.Millisecond)
		}
		c.Crash(0, sim.Kill)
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
		if err := moveAndKeepSealedCopies(c, h, t, destination); err != nil {
			return err
		}
		if err := recoverFromFirst(c, h); err != nil {
			return err
		}
		if err := followOneByOne(c, h, 1, 2, 3, 4, 5); err != nil {
			return err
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
		return expectToWaitForStray(c, h, t, 4, 5, destination)
	})
}

// runLostEvacuation lets two of four replicas continue in another shard, and recovers the catalog from one of the
// others. Those two are half of the old shard too, but must not fence it before the rest has returned.
func runLostEvacuation(seed uint64) error { return runEvacuationAndLoss(seed, false) }

// runLostEvacuationAndMove also moves the partition on to a fifth broker. All members of the old shard return before
// that one, two of them without a replica, and must neither elect a leader nor supply their outdated copy.
func runLostEvacuationAndMove(seed uint64) error { return runEvacuationAndLoss(seed, true) }

func runEvacuationAndLoss(seed uint64, movesOn bool) error {
	c := storetest.NewCluster(seed, 5, storetest.Limit)
	c.Options = storetest.ShortTimeouts
	return c.Drive(func(h host.Host) error {
		t, err := createWithRecord(c, h, 1, 2, 3, 4)
		if err != nil {
			return err
		}
		c.Crash(0, sim.Power)
		c.Crash(1, sim.Power)
		if err := storetest.Until(h, 5*time.Minute, "the partition leaves its fenced shard", func() bool {
			return storetest.Newest(c.Sets[2], t).Partitions[0].Moved != 0
		}); err != nil {
			return err
		}
		early, late := []int{1}, []int{2, 3}
		if movesOn {
			early, late = []int{1, 2, 3}, []int{4}
			h.Clock.Sleep(reassign.StrayTimeout)
			if r, err := c.Change(h, 2, moveTo(t, 5)); err != nil || r.Error != wire.ErrNone {
				return fmt.Errorf("move: got %v, %w; want success", r, err)
			}
			h.Clock.Sleep(3 * reassign.StrayTimeout)
		}
		if err := c.Produce(h, c.Sets[2], t, 0, "moved"); err != nil {
			return err
		}
		if err := recoverFromFirst(c, h); err != nil {
			return err
		}
		if err := followOneByOne(c, h, early...); err != nil {
			return err
		}
		return expectToWaitForStray(c, h, t, late...)
	})
}
