package store_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
)

// TestShardsQuiesceAgain repeatedly wakes an idle cluster with one batch. The woken shard must get Raft ticks, so that
// it quiesces again soon and holds no election.
func TestShardsQuiesceAgain(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		if err := c.Drive(func(h host.Host) error { return quiesceRepeatedly(c, h) }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func quiesceRepeatedly(c *storetest.Cluster, h host.Host) error {
	topic, err := startSettled(c, h, 0, 3)
	if err != nil {
		return err
	}
	rest := func() bool { return holdsOnAll(c, func(_ int, s *store.Set) bool { return s.AllQuiesced() }) }
	if err := storetest.Until(h, 20*time.Second, "all shards quiesce", rest); err != nil {
		return err
	}
	terms := termsOf(c)
	for i := range 40 {
		// An idle leader quiesces within 16 ticks. The extra half second allows for the nodes' periodic tasks.
		const soon = 16*shard.TickEvery + 500*time.Millisecond
		node := i % 3
		if err := produceAt(c, node, topic); err != nil {
			return err
		}
		if err := storetest.Until(h, soon, fmt.Sprintf("all shards quiesce again after batch %d", i),
			rest); err != nil {
			return err
		}
		h.Clock.Sleep(time.Duration(h.Random.Uint64("pause") % uint64(100*time.Millisecond)))
	}
	for id, term := range termsOf(c) {
		if terms[id] != term {
			return fmt.Errorf("shard %d was in term %d and is in term %d, though nothing happened to its leader",
				id, terms[id], term)
		}
	}
	return checkQuiescedContact(c, h)
}

// checkQuiescedContact checks that the quorum reports recent contact with replicas that have been quiesced for ten
// seconds.
func checkQuiescedContact(c *storetest.Cluster, h host.Host) error {
	h.Clock.Sleep(10 * time.Second)
	s := c.Sets[c.Sets[0].Controller()-1]
	q, code := s.OwnQuorum()
	if code != wire.ErrNone || len(q.Voters) != 3 {
		return fmt.Errorf("got %d voters, %v; want 3", len(q.Voters), code)
	}
	for _, v := range q.Voters {
		if now := s.Moves.Host.Clock.Wall().UnixMilli(); v.LastContact < now-1000 || v.LastCaughtUp < now-1000 {
			return fmt.Errorf("quiesced node %d: got contact %d ms ago, caught up %d ms ago; want both within 1 s",
				v.Node, now-v.LastContact, now-v.LastCaughtUp)
		}
	}
	return nil
}

// produceAt sends a batch to a partition that a node leads, in a task of that node.
func produceAt(c *storetest.Cluster, node int, topic *catalog.Topic) error {
	done := host.NewFuture[error](c.Hosts[node].Tasks)
	c.Nodes[node].Go("produce", func() {
		for p := range topic.Partitions {
			if topic.Partitions[p].Replicas[0] == int32(node+1) {
				done.Set(c.Produce(c.Hosts[node], c.Sets[node], topic, p, "a batch"))
				return
			}
		}
		done.Set(nil)
	})
	return c.Wait(node, done)
}

// termsOf are the terms of all shards, as the first node knows them.
func termsOf(c *storetest.Cluster) map[uint64]uint64 {
	terms := map[uint64]uint64{}
	for id, shard := range c.Sets[0].Moves.Shards.Load().All {
		terms[uint64(id)] = shard.Status().Term
	}
	return terms
}
