package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

// holdsOnAll reports whether a condition holds on every running node.
func holdsOnAll(c *storetest.Cluster, holds func(i int, s *store.Set) bool) bool {
	for i, s := range c.Sets {
		if s != nil && !holds(i, s) {
			return false
		}
	}
	return true
}

// settledAt reports whether every running node knows the actual leaders and epochs of a topic. With preferred, they
// must be the preferred leaders, with a full ISR.
func settledAt(c *storetest.Cluster, topic *catalog.Topic, preferred bool) bool {
	return holdsOnAll(c, func(_ int, s *store.Set) bool {
		for p := range topic.Partitions {
			node, epoch, isr, ok := s.PartitionLeader(storetest.Newest(s, topic), p)
			if !ok || c.Sets[node-1] == nil ||
				(preferred && (node != topic.Partitions[p].Replicas[0] || len(isr) < 3)) {
				return false
			}
			at, code := c.Sets[node-1].Lookup(topic.ID, int32(p))
			if code != wire.ErrNone || at.LeaderEpoch != epoch {
				return false
			}
		}
		return true
	})
}

// isFenced reports whether a broker's Fenced flag equals want in the image of every running node.
func isFenced(c *storetest.Cluster, node int32, want bool) bool {
	return holdsOnAll(c, func(_ int, s *store.Set) bool {
		b, ok := s.Catalog().Broker(node)
		return ok && b.Fenced == want
	})
}

// TestFailover kills and restarts the active controller, and then shuts another node down gracefully.
func TestFailover(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 8, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		c.Options = storetest.ShortTimeouts
		if err := c.Drive(func(h host.Host) error { return failover(c, h) }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// startSettled starts three nodes, creates a topic through node i, and waits until its preferred leaders lead.
func startSettled(c *storetest.Cluster, h host.Host, i int, partitions int32) (*catalog.Topic, error) {
	if err := c.Up(h, 0, 1, 2); err != nil {
		return nil, err
	}
	topic, err := c.NewTopic(i, "events", partitions)
	if err != nil {
		return nil, err
	}
	return topic, storetest.Until(h, 20*time.Second, "preferred leaders lead", func() bool {
		return settledAt(c, topic, true)
	})
}

func failover(c *storetest.Cluster, h host.Host) error {
	topic, err := startSettled(c, h, 2, 6)
	if err != nil {
		return err
	}
	preferred := func() bool { return settledAt(c, topic, true) }
	dead := int(c.Sets[0].Controller()) - 1
	other := (dead + 1) % 3
	c.Crash(dead, []sim.End{sim.Kill, sim.Power}[h.Random.Uint64("how")%2])
	died, alive := h.Clock.Now(), true
	if err := storetest.Until(h, 3*time.Second, "other leaders", func() bool {
		alive = alive && isFenced(c, int32(other+1), false)
		return settledAt(c, topic, false)
	}); err != nil {
		return err
	}
	if _, err := c.NewTopic(other, "more", 3); err != nil {
		return err
	}
	for p := range topic.Partitions {
		if err := c.Produce(h, c.Sets[other], topic, p, "after"); err != nil {
			return err
		}
	}
	if err := storetest.Until(h, 6*time.Second, "the dead node is fenced", func() bool {
		alive = alive && isFenced(c, int32(other+1), false) && isFenced(c, int32(3-dead-other+1), false)
		return isFenced(c, int32(dead+1), true)
	}); err != nil {
		return err
	}
	if !alive {
		return errors.New("a broker that is alive is fenced")
	}
	if after := h.Clock.Now().Sub(died); after < 3*time.Second {
		return fmt.Errorf("got a broker fenced after %v, want at least 3s", after)
	}
	if err := c.Up(h, dead); err != nil {
		return err
	}
	if err := storetest.Until(h, 3*time.Second, "the node is unfenced", func() bool {
		return isFenced(c, int32(dead+1), false)
	}); err != nil {
		return err
	}
	if err := storetest.Until(h, 20*time.Second, "leadership goes back", preferred); err != nil {
		return err
	}
	return stepDown(c, h, other, topic)
}

// stepDown shuts a node down gracefully, and checks that it stays fenced and leads nothing after StepDown.
func stepDown(c *storetest.Cluster, h host.Host, i int, topic *catalog.Topic) error {
	s, done := c.Sets[i], host.NewFuture[error](c.Hosts[i].Tasks)
	c.Nodes[i].Go("stop", func() {
		s.StepDown(storetest.Deadline(c.Hosts[i]))
		done.Set(nil)
	})
	if err := c.Wait(i, done); err != nil {
		return err
	}
	for end := h.Clock.Now().Add(5 * time.Second); h.Clock.Now() < end; h.Clock.Sleep(50 * time.Millisecond) {
		for id, shard := range s.Moves.Shards.Load().All {
			if shard.Status().Serving {
				return fmt.Errorf("shard %d is led by the node that has stepped down", id)
			}
		}
		if b, _ := s.Catalog().Broker(int32(i + 1)); !b.Fenced {
			return errors.New("a node that has stepped down is not fenced")
		}
	}
	if !settledAt(c, topic, false) {
		return errors.New("the leaders are not known")
	}
	stopped := host.NewFuture[error](c.Hosts[i].Tasks)
	c.Nodes[i].Go("close", func() { stopped.Set(s.Close()) })
	return c.Wait(i, stopped)
}
