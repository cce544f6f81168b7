package store

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/node/shard"
	"millrace/sim"
)

// returnedCluster is a cluster of three that returns to snapshots. That of node 3 is the newest, and it starts last.
type returnedCluster struct {
	*clusterWorld
	h     host.Host
	topic *catalog.Topic
}

// runReturn calls lose between the snapshots, and check once nodes 1 and 2 have elected their leaders.
func runReturn(seed uint64, lose, check func(*returnedCluster) error) error {
	c := &returnedCluster{clusterWorld: newClusterWorld(seed, 3, clusterLimit)}
	c.options = func(i int, o *Options) {
		shortTimeouts(i, o)
		o.CheckpointEvery = time.Hour // a checkpoint stores the commit index too
	}
	return c.drive(func(h host.Host) (err error) {
		c.h = h
		if err := c.up(h, 0, 1, 2); err != nil {
			return err
		}
		if c.topic, err = c.createAndWrite("kept", 1, 2, 3); err != nil {
			return err
		}
		h.Clock.Sleep(2 * shard.SaveCommitEvery)
		older := []*sim.Image{c.nodes[0].CopyDisk(), c.nodes[1].CopyDisk()}
		if err := lose(c); err != nil {
			return err
		}
		h.Clock.Sleep(2 * shard.SaveCommitEvery)
		for i := range c.nodes {
			c.crash(i, sim.Power)
		}
		for i, disk := range older {
			c.nodes[i].RestoreDisk(disk)
		}
		if err := c.up(h, 0, 1); err != nil {
			return err
		}
		h.Clock.Sleep(5 * time.Second)
		return check(c)
	})
}

func (c *returnedCluster) createAndWrite(name string, replicas ...int32) (*catalog.Topic, error) {
	r, err := c.change(c.h, 0, catalog.CreateTopic{ID: catalog.ID{name[0]}, Name: name, Assignments: [][]int32{replicas}})
	if err != nil || !succeeded(r) {
		return nil, fmt.Errorf("create the topic: got %v, %w; want success", r, err)
	}
	return r.Topic, c.produce(c.h, c.sets[0], r.Topic, 0, "first")
}

// diverged runs node 3 for a while, and returns what it has found to be from another history.
func (c *returnedCluster) diverged(discard bool) (found offline.Diverged, err error) {
	c.boot(2, nil)
	c.h.Clock.Sleep(2 * abandonAfter)
	c.crash(2, sim.Kill)
	done := false
	c.nodes[2].Boot(func(h host.Host) {
		found, err = offline.DiscardDiverged(h, smallOptions().WAL, discard)
		done = true
	})
	late := until(c.h, time.Minute, "the directory is read", func() bool { return done })
	c.crash(2, sim.Kill)
	return found, errors.Join(late, err)
}

// runLastRecord has a single record that only the newest snapshot has, so no later append stores its commit index.
func runLastRecord(seed uint64) error {
	lose := func(c *returnedCluster) error { return c.produce(c.h, c.sets[0], c.topic, 0, "lost") }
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

func errorOf[T any](_ T, err error) error { return err }

func TestNewestSnapshotIsReported(t *testing.T) {
	for name, run := range map[string]func(uint64) error{"its last record": runLastRecord, "a lost shard": runLostShard} {
		for seed := range seedCount(3, 1) {
			if err := run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", name, seed, err)
			}
		}
	}
}

// TestOldReplicasReturnAfterAcceptedLoss restarts a majority of a recovered shard. It has records at the offsets that the
// survivor has used again.
func TestOldReplicasReturnAfterAcceptedLoss(t *testing.T) {
	for seed := range seedCount(2, 1) {
		if err := runLost(seed, (*lostWorld).returnAfterLoss); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func (l *lostWorld) returnAfterLoss(h host.Host) error {
	if err := l.begin(h, "t"); err != nil {
		return err
	}
	h.Clock.Sleep(time.Second)
	l.crash(2, sim.Kill)
	if err := l.load(h, "lost", 3); err != nil {
		return err
	}
	l.crash(0, sim.Power)
	l.crash(1, sim.Power)
	if err := errors.Join(l.up(h, 2), l.lose(h)); err != nil {
		return err
	}
	if _, err := l.accept(h, catalog.LoseAnywhere); err != nil {
		return err
	}
	h.Clock.Sleep(20 * time.Second)
	if err := errors.Join(l.load(h, "kept", 5), l.up(h, 0, 1)); err != nil {
		return err
	}
	h.Clock.Sleep(time.Minute)
	topic := newest(l.sets[3], l.topics[0])
	for p, placed := range topic.Partitions {
		for _, node := range placed.Replicas {
			at, _ := l.sets[node-1].Follow(topic.ID, int32(p))
			if at.Log == nil {
				return fmt.Errorf("partition %d: got no replica on node %d, want one", p, node)
			}
			got, err := valuesOf(at.Log)
			if err != nil || len(got) != 25 || slices.Contains(got, "lost0") || got[24] != "kept4" {
				return fmt.Errorf("partition %d on node %d: got %v, %w; want the first 20 and the 5 kept values", p, node, got, err)
			}
		}
	}
	return nil
}
