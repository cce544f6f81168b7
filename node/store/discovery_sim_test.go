package store_test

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
	"millrace/node/shard"
	"millrace/sim"
)

// TestUnknownControllerIsDiscovered adds brokers while node 3 is offline, and makes one of them the active controller.
// Node 3 must catch up, although it does not know that controller.
func TestUnknownControllerIsDiscovered(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 12, 2) {
		if err := runUnknownController(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func runUnknownController(seed uint64) error {
	g := newGrowing(seed, 5)
	return g.Drive(func(h host.Host) error { return g.unknownController(h, seed%2 > 0) })
}

func (g *growingCluster) unknownController(h host.Host, runs bool) error {
	// With runs, node 3 is partitioned from the others instead of crashed.
	for i := range 3 {
		g.start(i, nil)
		if err := g.started(h, i); err != nil {
			return err
		}
	}
	if err := g.voters(h, 3, 0); err != nil {
		return err
	}
	away := g.Sets[2]
	if runs {
		g.Sets[2] = nil
		g.cut(true)
	} else {
		g.Crash(2, sim.Power)
	}
	g.start(3, nil)
	g.start(4, nil)
	if err := errors.Join(g.started(h, 3, 4), g.voters(h, 5, 0)); err != nil {
		return err
	}
	for g.Sets[0].Controller() != g.ids[4] {
		for i, s := range g.Sets {
			if s != nil {
				g.Nodes[i].Go("transfer", func() { s.Transfer(0, g.ids[4]) })
			}
		}
		h.Clock.Sleep(100 * time.Millisecond)
	}
	// A wildcard listener makes the cluster refuse new brokers. Join requests of existing members must still succeed.
	first := g.Sets[0].Identity()
	wildcard := catalog.RegisterBroker{
		Node: 1, Directory: first.Directory, Incarnation: first.Incarnation, Boots: first.Boots, Lanes: 2, Rack: "r1",
		Listeners: []catalog.Listener{{Host: "0.0.0.0", Port: 9092}},
	}
	if r, err := g.Change(h, 0, wildcard); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("register node 1 once more: %v %w", r, err)
	}
	if runs {
		g.cut(false)
		g.Sets[2] = away
	} else {
		g.start(2, nil)
	}
	if err := g.started(h, 2); err != nil {
		return err
	}
	if err := g.voters(h, 5, 0); err != nil {
		return fmt.Errorf("node 3 did not discover the new brokers: %w", err)
	}
	if leader := g.Sets[0].Controller(); leader != g.ids[4] {
		return fmt.Errorf("got controller %d, want the last node that joined", leader)
	}
	topic, err := g.topic(h, g.Sets[2], "after", 3)
	if err != nil {
		return err
	}
	return g.fill(h, g.Sets[2], topic, 1)
}

// cut partitions node 3 from all others, or heals that partition.
func (g *growingCluster) cut(off bool) {
	for i, n := range g.Nodes {
		if i == 2 {
			continue
		}
		do := g.World.Heal
		if off {
			do = g.World.Cut
		}
		do(n, g.Nodes[2])
		do(g.Nodes[2], n)
	}
}

// TestAllOthersAreReplaced replaces the disks of all other brokers while one is offline. It must rejoin, although it
// knows only their addresses and none of their directories.
func TestAllOthersAreReplaced(t *testing.T) {
	c := storetest.NewCluster(1, 5, storetest.Limit)
	c.Options = storetest.ShortTimeouts
	if err := c.Drive(func(h host.Host) error { return replaceOthers(c, h) }); err != nil {
		t.Fatal(err)
	}
}

func replaceOthers(c *storetest.Cluster, h host.Host) error {
	if err := c.Up(h, 0, 1, 2, 3, 4); err != nil {
		return err
	}
	const away = 2
	c.Crash(away, sim.Power)
	for i := range c.Nodes {
		if i == away {
			continue
		}
		through := (i + 1) % len(c.Nodes)
		if through == away {
			through++
		}
		if err := replaceDisk(c, h, i, through); err != nil {
			return fmt.Errorf("replace node %d: %w", i+1, err)
		}
	}
	return c.Up(h, away)
}

// replaceDisk gives a node an empty disk, and waits until the new directory has replaced the old one as a voter.
func replaceDisk(c *storetest.Cluster, h host.Host, i, through int) error {
	node, previous := int32(i+1), c.Sets[i].Identity().Directory
	c.Crash(i, sim.Power)
	c.Nodes[i].ReplaceDisk()
	if err := storetest.Until(h, time.Minute, "the lost broker is fenced", func() bool {
		b, ok := c.Sets[through].Catalog().Broker(node)
		return ok && b.Fenced
	}); err != nil {
		return err
	}
	if r, err := c.Change(h, through, catalog.LoseDirectory{Node: node, Directory: previous}); err != nil ||
		r.Error != wire.ErrNone {
		return fmt.Errorf("declare the directory lost: got %v, %w; want success", r, err)
	}
	if err := c.Up(h, i); err != nil {
		return err
	}
	return storetest.Until(h, time.Minute, "the vote is that of the new directory", func() bool {
		members := c.Sets[through].CatalogShard().Members()
		return len(members) == 5 && !slices.ContainsFunc(members, func(m shard.Member) bool {
			return m.Learner || m.Directory == previous
		})
	})
}
