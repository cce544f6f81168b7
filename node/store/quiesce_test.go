package store

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
)

// TestRestsAgain lets a cluster become idle again and again, and gives it one batch each time: its clocks turn then, so
// that it soon rests again, and nobody takes a leader for dead whose clock stands.
func TestRestsAgain(t *testing.T) {
	for seed := range seedCount(4, 1) {
		c := newClusterWorld(seed, 3, clusterLimit)
		if err := c.drive(func(h host.Host) error { return c.restAgain(h) }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func (c *clusterWorld) restAgain(h host.Host) error {
	topic, err := c.settled(h, 0, 3)
	if err != nil {
		return err
	}
	rest := func() bool { return c.all(func(_ int, s *Set) bool { return quiet(s.shards.Load()) }) }
	if err := until(h, 20*time.Second, "all shards rest", rest); err != nil {
		return err
	}
	terms := c.terms()
	for i := range 40 {
		// A leader that has nothing to do rests after some ticks, unless it learns that somebody does not; half a second more
		// is for what other tasks of the nodes do at their own times.
		const soon = 16*shard.TickEvery + 500*time.Millisecond
		node := i % 3
		if err := c.produceAt(node, topic); err != nil {
			return err
		}
		if err := until(h, soon, fmt.Sprintf("all shards rest again after batch %d", i), rest); err != nil {
			return err
		}
		h.Clock.Sleep(time.Duration(h.Random.Uint64("pause") % uint64(100*time.Millisecond)))
	}
	for id, term := range c.terms() {
		if terms[id] != term {
			return fmt.Errorf("shard %d was in term %d and is in term %d, though nothing happened to its leader", id, terms[id], term)
		}
	}
	return c.heardAtRest(h)
}

// heardAtRest asks about the replicas of the catalog when they have had nothing to tell each other for a while.
func (c *clusterWorld) heardAtRest(h host.Host) error {
	h.Clock.Sleep(10 * time.Second)
	s := c.sets[c.sets[0].Controller()-1]
	q, code := s.ownQuorum()
	if code != wire.ErrNone || len(q.Voters) != 3 {
		return fmt.Errorf("%d voters, %v", len(q.Voters), code)
	}
	for _, v := range q.Voters {
		if now := s.host.Clock.Wall().UnixMilli(); v.LastContact < now-1000 || v.LastCaughtUp < now-1000 {
			return fmt.Errorf("node %d rests: last heard of %d ms ago, last caught up %d ms ago", v.Node, now-v.LastContact, now-v.LastCaughtUp)
		}
	}
	return nil
}

// produceAt sends a batch to a partition that a node leads, in a task of that node.
func (c *clusterWorld) produceAt(node int, topic *catalog.Topic) error {
	done := host.NewFuture[error](c.hosts[node].Tasks)
	c.nodes[node].Go("produce", func() {
		for p := range topic.Partitions {
			if topic.Partitions[p].Replicas[0] == int32(node+1) {
				done.Set(c.produce(c.hosts[node], c.sets[node], topic, p, "a batch"))
				return
			}
		}
		done.Set(nil)
	})
	return c.wait(node, done)
}

// terms are the terms of all shards, as the first node knows them.
func (c *clusterWorld) terms() map[uint64]uint64 {
	terms := map[uint64]uint64{}
	for id, shard := range c.sets[0].shards.Load().All {
		terms[uint64(id)] = shard.Status().Term
	}
	return terms
}
