package store_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/offline"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/node/store/internal/reassign"
	"millrace/sim"
)

// returnedCluster is a cluster of three that returns to snapshots. That of node 3 is the newest, and it starts last.
type returnedCluster struct {
	*storetest.Cluster
	h     host.Host
	topic *catalog.Topic
}

// runReturn calls lose between the snapshots, and check once nodes 1 and 2 have elected their leaders.
func runReturn(seed uint64, lose, check func(*returnedCluster) error) error {
	c := &returnedCluster{Cluster: storetest.NewCluster(seed, 3, storetest.Limit)}
	c.Options = func(i int, o *store.Options) {
		storetest.ShortTimeouts(i, o)
		o.CheckpointEvery = time.Hour // a checkpoint stores the commit index too
	}
	return c.Drive(func(h host.Host) (err error) {
		c.h = h
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		if c.topic, err = c.createAndWrite("kept", 1, 2, 3); err != nil {
			return err
		}
		h.Clock.Sleep(2 * shard.SaveCommitEvery)
		older := []*sim.Image{c.Nodes[0].CopyDisk(), c.Nodes[1].CopyDisk()}
		if err := lose(c); err != nil {
			return err
		}
		h.Clock.Sleep(2 * shard.SaveCommitEvery)
		for i := range c.Nodes {
			c.Crash(i, sim.Power)
		}
		for i, disk := range older {
			c.Nodes[i].RestoreDisk(disk)
		}
		if err := c.Up(h, 0, 1); err != nil {
			return err
		}
		h.Clock.Sleep(5 * time.Second)
		return check(c)
	})
}

func (c *returnedCluster) createAndWrite(name string, replicas ...int32) (*catalog.Topic, error) {
	r, err := c.Change(c.h, 0, catalog.CreateTopic{ID: catalog.ID{name[0]}, Name: name,
		Assignments: [][]int32{replicas}})
	if err != nil || !storetest.Succeeded(r) {
		return nil, fmt.Errorf("create the topic: got %v, %w; want success", r, err)
	}
	return r.Topic, c.Produce(c.h, c.Sets[0], r.Topic, 0, "first")
}

// diverged runs node 3 for a while, and returns what it has found to be from another history.
func (c *returnedCluster) diverged(discard bool) (found offline.Diverged, err error) {
	c.Boot(2, nil)
	c.h.Clock.Sleep(2 * reassign.StrayTimeout)
	c.Crash(2, sim.Kill)
	done := false
	c.Nodes[2].Boot(func(h host.Host) {
		found, err = offline.DiscardDiverged(h, storetest.SmallOptions().WAL, discard)
		done = true
	})
	late := storetest.Until(c.h, time.Minute, "the directory is read", func() bool { return done })
	c.Crash(2, sim.Kill)
	return found, errors.Join(late, err)
}

// runLastRecord has a single record that only the newest snapshot has, so no later append stores its commit index.
func runLastRecord(seed uint64) error {
	lose := func(c *returnedCluster) error { return c.Produce(c.h, c.Sets[0], c.topic, 0, "lost") }
	return runReturn(seed, lose, func(c *returnedCluster) error {
		found, err := c.diverged(false)
		if want := []string{"kept-0"}; err != nil || !slices.Equal(found.Partitions, want) {
			return fmt.Errorf("got %+v, %w; want the partitions %v", found, err, want)
		}
		return nil
	})
}

// runLostShard has a shard that only the metadata of the newest snapshot knows.
func runLostShard(seed uint64) error {
	lose := func(c *returnedCluster) error { return errorOf(c.createAndWrite("lost", 3)) }
	return runReturn(seed, lose, func(c *returnedCluster) error {
		if found, err := c.diverged(true); err != nil || !found.Metadata {
			return fmt.Errorf("the first round: got %+v, %w; want the metadata", found, err)
		}
		if found, err := c.diverged(true); err != nil || found.Metadata || len(found.Partitions) != 1 {
			return fmt.Errorf("the second round: got %+v, %w; want the partition of the lost topic", found, err)
		}
		if found, err := c.diverged(false); err != nil || found.Metadata || found.Shards > 0 {
			return fmt.Errorf("the third round: got %+v, %w; want nothing", found, err)
		}
		return nil
	})
}

// runBothAtOnce discards the metadata together with a shard, so that the next start knows none of the shard's topics.
func runBothAtOnce(seed uint64) error {
	lose := func(c *returnedCluster) error {
		if err := c.Produce(c.h, c.Sets[0], c.topic, 0, "lost"); err != nil {
			return err
		}
		return errorOf(c.createAndWrite("lost", 1, 2, 3))
	}
	return runReturn(seed, lose, func(c *returnedCluster) error {
		if found, err := c.diverged(true); err != nil || !found.Metadata || found.Shards == 0 {
			return fmt.Errorf("got %+v, %w; want the metadata and a shard", found, err)
		}
		if err := c.Up(c.h, 2); err != nil {
			return err
		}
		if got := c.Sets[2].Keeper.UnknownDirectories(); len(got) > 0 {
			return fmt.Errorf("got the unknown directories %q, want those of the discarded replicas deleted", got)
		}
		return nil
	})
}

func errorOf[T any](_ T, err error) error { return err }

func TestNewestSnapshotIsReported(t *testing.T) {
	for name, run := range map[string]func(uint64) error{
		"its last record": runLastRecord, "a lost shard": runLostShard, "the metadata and a shard": runBothAtOnce,
	} {
		for seed := range storetest.SeedCount(testing.Short(), 3, 1) {
			if err := run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", name, seed, err)
			}
		}
	}
}
