package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// fewInodes is a cluster in which one node's disk has a limit on its inodes.
type fewInodes struct {
	*clusterWorld
	// acknowledged counts the values of each partition of the test's topic.
	acknowledged map[int32]int
}

func withFewInodes(seed uint64, nodes int, limit int64, script func(*fewInodes, host.Host) error) error {
	c := &fewInodes{clusterWorld: newClusterWorld(seed, nodes, clusterLimit), acknowledged: map[int32]int{}}
	c.nodes[nodes-1].SetInodes(limit)
	c.options = func(_ int, o *Options) {
		o.ReserveHigh, o.ReserveLow, o.CheckpointEvery = 0, 0, 5*time.Second
		o.WAL.MaxBytes = 2 << 20
		if nodes == 1 {
			o.Peers = nil
		}
	}
	return c.drive(func(h host.Host) error {
		if err := c.up(h, []int{0, 1, 2}[:nodes]...); err != nil {
			return err
		}
		return script(c, h)
	})
}

// burst sends values to all partitions of a single node at once. Each but the first of a partition starts a segment.
func (c *fewInodes) burst(h host.Host, s *Set, topic *catalog.Topic, each, bytes int) error {
	partitions := len(topic.Partitions)
	var sent []*shard.Pending
	for i := range each * partitions {
		p, err := send(s, topic, int32(i%partitions), -1, partitiontest.Producer{}, strings.Repeat("x", bytes))
		if err != nil {
			return err
		}
		sent = append(sent, p)
	}
	for i, p := range sent {
		switch r, ok := p.GetUntil(deadline(h)); {
		case !ok:
			return fmt.Errorf("got no response (%v), want one", s.tasks.Reason())
		case r.Error == wire.ErrNone:
			c.acknowledged[int32(i%partitions)]++
		case r.Error != wire.ErrKafkaStorageError || !strings.Contains(r.Message, "inodes"):
			return fmt.Errorf("got %+v, want success, or KAFKA_STORAGE_ERROR for the inodes", r)
		}
	}
	return nil
}

// restartAndCompare cuts the power of a single node, and checks that it has exactly the acknowledged values.
func (c *fewInodes) restartAndCompare(h host.Host) error {
	c.crash(0, sim.Power)
	if err := c.up(h, 0); err != nil {
		return err
	}
	return c.on(h, 0, func(_ host.Host, s *Set) error {
		topic, _ := s.Catalog().Topic("t")
		for i := range int32(len(topic.Partitions)) {
			if got, err := values(s, topic, i); err != nil || len(got) != c.acknowledged[i] {
				return fmt.Errorf("partition %d: got %d values and %v, want %d", i, len(got), err, c.acknowledged[i])
			}
		}
		return nil
	})
}

// deleteAndRecover deletes the topic. The last node must then accept writes again, and expect no more files.
func (c *fewInodes) deleteAndRecover(h host.Host) error {
	err := c.on(h, 0, func(h host.Host, s *Set) error {
		if r := s.Change(catalog.DeleteTopic{Name: "t"}, deadline(h)); r.Error != wire.ErrNone {
			return fmt.Errorf("deleting the topic: got %+v, want success", r)
		}
		return nil
	})
	if err != nil {
		return err
	}
	s := c.sets[len(c.sets)-1]
	return until(h, time.Minute, "writes are accepted, and no files are pending", func() bool {
		return s.Space().Produce && s.Volumes()[0].PendingFiles == 0 && !s.tasks.StoppedOrFailed()
	})
}

func rollUntilInodesRunOut(seed uint64) error {
	return withFewInodes(seed, 1, 250, func(c *fewInodes, h host.Host) error {
		err := c.on(h, 0, func(h host.Host, s *Set) error {
			if _, err := makeTopic(h, s, "wide", 100); err == nil || !strings.Contains(err.Error(), "need 300 inodes") {
				return fmt.Errorf("creating 100 partitions: got %v, want a refusal for their 300 inodes", err)
			}
			topic, err := makeTopic(h, s, "t", 30)
			for round := 0; err == nil && s.Space().Produce; round++ {
				if round == 100 {
					return fmt.Errorf("got %d used inodes, want produce requests to be refused by now", c.nodes[0].UsedInodes())
				}
				err = c.burst(h, s, topic, 8, 5000)
				h.Clock.Sleep(time.Second)
			}
			h.Clock.Sleep(15 * time.Second)
			if err == nil && (s.tasks.StoppedOrFailed() || c.nodes[0].UsedInodes() < 150) {
				return fmt.Errorf("got %d used inodes and %q, want a running node that has used most", c.nodes[0].UsedInodes(), s.tasks.Reason())
			}
			return err
		})
		if err == nil {
			err = c.restartAndCompare(h)
		}
		if err != nil {
			return err
		}
		return c.deleteAndRecover(h)
	})
}

// overcommitFollower creates more partitions than one follower has inodes for. The others know nothing of that limit.
func overcommitFollower(seed uint64) error {
	return withFewInodes(seed, 3, 100, func(c *fewInodes, h host.Host) error {
		topic, err := c.newTopic(0, "t", 120)
		if err != nil {
			return err
		}
		h.Clock.Sleep(2 * time.Second)
		for p := range topic.Partitions {
			if err := c.produce(h, c.sets[0], topic, p, "x"); err != nil {
				return err
			}
		}
		h.Clock.Sleep(15 * time.Second)
		if s := c.sets[2]; s.tasks.StoppedOrFailed() || !s.Space().InodesFull {
			return fmt.Errorf("got %+v and %q, want a running follower that lacks inodes", s.Space(), s.tasks.Reason())
		}
		c.crash(2, sim.Power)
		if err := c.up(h, 2); err != nil {
			return err
		}
		if seed%2 == 0 {
			return c.deleteAndRecover(h)
		}
		c.nodes[2].SetInodes(1000)
		return until(h, 2*time.Minute, "the follower has a segment of each partition", func() bool {
			return strings.Count(strings.Join(c.nodes[2].Files(), " "), ".log") >= len(topic.Partitions)
		})
	})
}

// loseInodesToOthers lets another program take all inodes: first between two runs, and then before a checkpoint.
func loseInodesToOthers(seed uint64) error {
	return withFewInodes(seed, 1, 250, func(c *fewInodes, h host.Host) error {
		n := c.nodes[0]
		h.Clock.Sleep(2 * time.Second)
		c.crash(0, sim.Kill)
		n.SetInodes(n.UsedInodes())
		if err := c.up(h, 0); err != nil {
			return fmt.Errorf("starting without a free inode: %w", err)
		}
		n.SetInodes(250)
		h.Clock.Sleep(2 * time.Second)
		err := c.on(h, 0, func(h host.Host, s *Set) error {
			topic, err := makeTopic(h, s, "t", 30)
			if err != nil {
				return err
			}
			n.SetInodes(n.UsedInodes())
			if err := c.burst(h, s, topic, 1, 1); err != nil {
				return err
			}
			if err, _ := s.Failed().GetUntil(deadline(h)); !errors.Is(err, host.ErrNoInodes) || !strings.Contains(err.Error(), "df -i") {
				return fmt.Errorf("got the fatal error %v, want one with the remedy for inodes", err)
			}
			return nil
		})
		if err != nil {
			return err
		}
		n.SetInodes(250)
		return c.restartAndCompare(h)
	})
}

func TestInodesRunOut(t *testing.T) {
	for name, run := range map[string]func(uint64) error{
		"rolls": rollUntilInodesRunOut, "follower": overcommitFollower, "other program": loseInodesToOthers,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range seedCount(4, 2) {
				if err := run(seed); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		})
	}
}
