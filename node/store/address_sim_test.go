package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

func listenOn(port int) func(*store.Options) {
	return func(o *store.Options) { o.PeerListen = fmt.Sprintf("0.0.0.0:%d", port) }
}

// registerAddress registers a node with its peer address, as a broker does.
func registerAddress(c *storetest.Cluster, h host.Host, i int) error {
	id := c.Sets[i].Identity()
	r, err := c.Change(h, i, catalog.RegisterBroker{
		Node: id.Node, Directory: id.Directory, Incarnation: id.Incarnation, Boots: id.Boots, Lanes: 2,
		Peer: c.Sets[i].PeerAddress(),
	})
	if err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("register node %d: got %v, %v; want success", id.Node, r, err)
	}
	return nil
}

// restart starts a node, after stopping it cleanly if it runs, and waits until it has registered.
func (g *growingCluster) restart(h host.Host, i int, how func(*store.Options)) error {
	if g.Sets[i] != nil {
		if err := g.On(h, i, func(_ host.Host, s *store.Set) error { return s.Close() }); err != nil {
			return err
		}
		g.Crash(i, sim.Kill)
	}
	g.start(i, how)
	if err := g.started(h, i); err != nil {
		return err
	}
	return registerAddress(g.Cluster, h, i)
}

// grow starts all nodes in turn, with peer port 7000.
func (g *growingCluster) grow(h host.Host, at level.Level) error {
	for i := range g.Nodes {
		if err := g.restart(h, i, func(o *store.Options) {
			o.Knows = at
			listenOn(7000)(o)
		}); err != nil {
			return err
		}
	}
	if len(g.Nodes) == 2 {
		return g.voters(h, 1, 1)
	}
	return g.voters(h, len(g.Nodes), 0)
}

func TestEveryBrokerChangesItsPeerAddress(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 8, 2) {
		g := newGrowing(seed, 2+int(seed%2)) // in a cluster of two, node 1 is the only voter
		err := g.Drive(func(h host.Host) error {
			if err := g.grow(h, level.Newest); err != nil {
				return err
			}
			topic, err := g.topic(h, g.Sets[0], "t", int16(len(g.Nodes)))
			if err != nil {
				return err
			}
			for _, port := range []int{7001, 7000} {
				for i := range g.Nodes {
					if err := g.restart(h, i, listenOn(port)); err != nil {
						return fmt.Errorf("port %d: %w", port, err)
					}
					if err := g.fill(h, g.Sets[i], topic, 1); err != nil {
						return fmt.Errorf("node %d on port %d: %w", i+1, port, err)
					}
					// A write does not show that: one of two replicas may have continued alone.
					knows := func() bool {
						return g.Sets[(i+1)%len(g.Sets)].Catalog().Index >= g.Sets[i].Catalog().Index
					}
					if err := storetest.Until(h, time.Minute, "the next node knows the address", knows); err != nil {
						return err
					}
				}
			}
			return nil
		})
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func TestPeerAddressChangesWhileAPeerIsOffline(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		if err := runMovedWhileOffline(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runMovedWhileOffline changes the peer address of node 2 and restarts it twice while node 3 is offline. Node 1 then
// fails, so node 3 can learn the address only from node 2.
func runMovedWhileOffline(seed uint64) error {
	g := newGrowing(seed, 3)
	return g.Drive(func(h host.Host) error {
		if err := g.grow(h, level.Newest); err != nil {
			return err
		}
		g.Crash(2, sim.Power)
		for range 2 {
			if err := g.restart(h, 1, listenOn(7001)); err != nil {
				return err
			}
		}
		g.Crash(0, sim.Power)
		return g.restart(h, 2, listenOn(7000))
	})
}

func TestListedBrokerChangesItsPeerAddress(t *testing.T) {
	c := storetest.NewCluster(1, 3, storetest.Limit)
	err := c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		if err := errors.Join(registerAddress(c, h, 2), c.On(h, 2, func(_ host.Host, s *store.Set) error {
			return s.Close()
		})); err != nil {
			return err
		}
		c.Crash(2, sim.Kill)
		c.Options = func(_ int, o *store.Options) { o.Peers[2].Addr = "n3:7001" }
		if err := c.Up(h, 2); err != nil {
			return err
		}
		return storetest.Until(h, time.Minute, "node 1 asks for its list to be updated", func() bool {
			const warning = "a peer has changed its address; update the peer list before this node restarts"
			return c.Nodes[0].Said(warning) == 1
		})
	})
	if err != nil {
		t.Error(err)
	}
}

func TestBrokerThatCannotBeDialledSaysWhy(t *testing.T) {
	g := newGrowing(1, 3)
	err := g.Drive(func(h host.Host) error {
		if err := g.grow(h, level.Newest); err != nil {
			return err
		}
		g.Crash(2, sim.Kill)
		g.start(2, func(o *store.Options) { o.PeerListen, o.PeerAdvertise = "0.0.0.0:7001", "n3:7002" })
		h.Clock.Sleep(25 * time.Second)
		wrong := g.Nodes[2].Said("still waiting for the controller quorum; a majority of the voters must be running")
		if right := g.Nodes[2].Said(store.OneWayWarning); right == 0 || wrong > 0 {
			return fmt.Errorf("got the warning %d times and %d about a missing majority, want only the first",
				right, wrong)
		}
		g.Crash(2, sim.Kill)
		return g.restart(h, 2, listenOn(7000))
	})
	if err != nil {
		t.Error(err)
	}
}
