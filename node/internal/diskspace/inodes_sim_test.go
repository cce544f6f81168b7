package diskspace_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// fewInodes is a cluster in which one node's disk has a limit on its inodes.
type fewInodes struct {
	*storetest.Cluster
	// acknowledged counts the values of each partition of the test's topic.
	acknowledged map[int32]int
}

func withFewInodes(seed uint64, nodes int, limit int64, script func(*fewInodes, host.Host) error) error {
	c := &fewInodes{Cluster: storetest.NewCluster(seed, nodes, storetest.Limit), acknowledged: map[int32]int{}}
	c.Nodes[nodes-1].SetInodes(limit)
	c.Options = func(_ int, o *store.Options) {
		o.ReserveHigh, o.ReserveLow, o.CheckpointEvery = 0, 0, 5*time.Second
		o.WAL.MaxBytes = 2 << 20
		if nodes == 1 {
			o.Peers = nil
		}
	}
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, []int{0, 1, 2}[:nodes]...); err != nil {
			return err
		}
		return script(c, h)
	})
}

// burst sends values to all partitions of a single node at once. Each but the first of a partition starts a segment.
func (c *fewInodes) burst(h host.Host, s *store.Set, topic *catalog.Topic, each, bytes int) error {
	partitions := len(topic.Partitions)
	var sent []*shard.Pending
	for i := range each * partitions {
		p, err := storetest.Send(s, topic, int32(i%partitions), -1, partitiontest.Producer{},
			strings.Repeat("x", bytes))
		if err != nil {
			return err
		}
		sent = append(sent, p)
	}
	for i, p := range sent {
		switch r, ok := p.GetUntil(storetest.Deadline(h)); {
		case !ok:
			return fmt.Errorf("got no response (%v), want one", s.Moves.Tasks.Reason())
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
	c.Crash(0, sim.Power)
	if err := c.Up(h, 0); err != nil {
		return err
	}
	return c.On(h, 0, func(_ host.Host, s *store.Set) error {
		topic, _ := s.Catalog().Topic("t")
		for i := range int32(len(topic.Partitions)) {
			if got, err := storetest.Values(s, topic, i); err != nil || len(got) != c.acknowledged[i] {
				return fmt.Errorf("partition %d: got %d values and %v, want %d", i, len(got), err, c.acknowledged[i])
			}
		}
		return nil
	})
}

// deleteAndRecover deletes the topic. The last node must then accept writes again, and expect no more files.
func (c *fewInodes) deleteAndRecover(h host.Host) error {
	err := c.On(h, 0, func(h host.Host, s *store.Set) error {
		if r := s.Change(catalog.DeleteTopic{Name: "t"}, storetest.Deadline(h)); r.Error != wire.ErrNone {
			return fmt.Errorf("deleting the topic: got %+v, want success", r)
		}
		return nil
	})
	if err != nil {
		return err
	}
	s := c.Sets[len(c.Sets)-1]
	return storetest.Until(h, time.Minute, "writes are accepted, and no files are pending", func() bool {
		return s.Space().Produce && s.Volumes()[0].PendingFiles == 0 && !s.Moves.Tasks.StoppedOrFailed()
	})
}

func rollUntilInodesRunOut(seed uint64) error {
	return withFewInodes(seed, 1, 250, func(c *fewInodes, h host.Host) error {
		err := c.On(h, 0, func(h host.Host, s *store.Set) error {
			if _, err := storetest.MakeTopic(h, s, "wide", 100); err == nil ||
				!strings.Contains(err.Error(), "need 300 inodes") {
				return fmt.Errorf("creating 100 partitions: got %v, want a refusal for their 300 inodes", err)
			}
			topic, err := storetest.MakeTopic(h, s, "t", 30)
			for round := 0; err == nil && s.Space().Produce; round++ {
				if round == 100 {
					return fmt.Errorf("got %d used inodes, want produce requests to be refused by now",
						c.Nodes[0].UsedInodes())
				}
				err = c.burst(h, s, topic, 8, 5000)
				h.Clock.Sleep(time.Second)
			}
			h.Clock.Sleep(15 * time.Second)
			if err == nil && (s.Moves.Tasks.StoppedOrFailed() || c.Nodes[0].UsedInodes() < 150) {
				return fmt.Errorf("got %d used inodes and %q, want a running node that has used most",
					c.Nodes[0].UsedInodes(), s.Moves.Tasks.Reason())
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
		topic, err := c.NewTopic(0, "t", 120)
		if err != nil {
			return err
		}
		h.Clock.Sleep(2 * time.Second)
		for p := range topic.Partitions {
			if err := c.Produce(h, c.Sets[0], topic, p, "x"); err != nil {
				return err
			}
		}
		h.Clock.Sleep(15 * time.Second)
		if s := c.Sets[2]; s.Moves.Tasks.StoppedOrFailed() || !s.Space().InodesFull {
			return fmt.Errorf("got %+v and %q, want a running follower that lacks inodes", s.Space(),
				s.Moves.Tasks.Reason())
		}
		c.Crash(2, sim.Power)
		if err := c.Up(h, 2); err != nil {
			return err
		}
		if seed%2 == 0 {
			return c.deleteAndRecover(h)
		}
		c.Nodes[2].SetInodes(1000)
		return storetest.Until(h, 2*time.Minute, "the follower has a segment of each partition", func() bool {
			return strings.Count(strings.Join(c.Nodes[2].Files(), " "), ".log") >= len(topic.Partitions)
		})
	})
}

// loseInodesToOthers lets another program take all inodes: first between two runs, and then before a checkpoint.
func loseInodesToOthers(seed uint64) error {
	return withFewInodes(seed, 1, 250, func(c *fewInodes, h host.Host) error {
		n := c.Nodes[0]
		h.Clock.Sleep(2 * time.Second)
		c.Crash(0, sim.Kill)
		n.SetInodes(n.UsedInodes())
		if err := c.Up(h, 0); err != nil {
			return fmt.Errorf("starting without a free inode: %w", err)
		}
		n.SetInodes(250)
		h.Clock.Sleep(2 * time.Second)
		err := c.On(h, 0, func(h host.Host, s *store.Set) error {
			topic, err := storetest.MakeTopic(h, s, "t", 30)
			if err != nil {
				return err
			}
			n.SetInodes(n.UsedInodes())
			if err := c.burst(h, s, topic, 1, 1); err != nil {
				return err
			}
			if err, _ := s.Failed().GetUntil(storetest.Deadline(h)); !errors.Is(err, host.ErrNoInodes) ||
				!strings.Contains(err.Error(), "df -i") {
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
			for seed := range storetest.SeedCount(testing.Short(), 4, 2) {
				if err := run(seed); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		})
	}
}
