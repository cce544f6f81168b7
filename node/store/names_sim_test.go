package store

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/peer"
	"millrace/node/host"
	"millrace/sim"
)

func (c *clusterWorld) indexes() (indexes []int) {
	for i := range c.nodes {
		indexes = append(indexes, i)
	}
	return indexes
}

func (c *clusterWorld) setNameFaults(f sim.NameFaults) {
	for _, n := range c.nodes {
		n.SetNameFaults(f)
	}
}

// exited returns the errors with which nodes have failed or could not start.
func (c *clusterWorld) exited() error {
	all := slices.Clone(c.errs)
	for i, s := range c.sets {
		if s == nil {
			continue
		}
		if err, failed := s.Failed().Try(); failed {
			all[i] = fmt.Errorf("node %d has exited, want it running: %w", i+1, err)
		}
	}
	return errors.Join(all...)
}

// connects waits until all nodes run and reach each other.
func (c *clusterWorld) connects(h host.Host, limit time.Duration) error {
	incomplete := func(s *Set) bool {
		return s == nil || slices.ContainsFunc(c.peers(), func(p peer.Address) bool { return !s.Alive(p.Node) })
	}
	err := until(h, limit, "all nodes reach each other", func() bool { return !slices.ContainsFunc(c.sets, incomplete) })
	return errors.Join(c.exited(), err)
}

// recordWarnings makes the nodes write their warnings and errors to the result.
func (c *clusterWorld) recordWarnings() *strings.Builder {
	out := new(strings.Builder)
	c.options = func(i int, _ *Options) {
		c.hosts[i].Log = slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelWarn})).With("node", i+1)
	}
	return out
}

// shutDown stops a node as SIGTERM does.
func (c *clusterWorld) shutDown(h host.Host, i int) error {
	defer c.crash(i, sim.Kill)
	return c.on(h, i, func(h host.Host, s *Set) error {
		s.StepDown(deadline(h))
		return s.Close()
	})
}

func TestSwappedAddressesStopNoBroker(t *testing.T) {
	for seed := range seedCount(4, 1) {
		if err := runSwappedAddresses(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runSwappedAddresses(seed uint64) error {
	c := newClusterWorld(seed, 3+2*int(seed%2), clusterLimit)
	return c.drive(func(h host.Host) error {
		if err := c.up(h, c.indexes()...); err != nil {
			return err
		}
		c.setNameFaults(sim.NameFaults{Stale: true})
		c.world.SwapAddresses(c.nodes[1], c.nodes[2])
		for _, i := range []int{1, 2} {
			c.crash(i, sim.Kill)
			c.boot(i, nil)
		}
		h.Clock.Sleep(30 * time.Second)
		c.setNameFaults(sim.NameFaults{})
		return c.connects(h, 5*time.Second)
	})
}

// TestAnotherClusterAtTheAddressesStopsNoBroker gives a majority of the voters' addresses to the brokers with the same
// ids of another cluster. One broker of each cluster keeps running, and the others start meanwhile.
func TestAnotherClusterAtTheAddressesStopsNoBroker(t *testing.T) {
	for _, secret := range []string{"secret", "another"} {
		if err := runOtherCluster(1, secret); err != nil {
			t.Errorf("the other cluster's secret is %q: %v", secret, err)
		}
	}
}

func runOtherCluster(seed uint64, secret string) error {
	c := newClusterWorld(seed, 3, clusterLimit)
	other := &clusterWorld{world: c.world, sets: make([]*Set, 3), hosts: make([]host.Host, 3), errs: make([]error, 3)}
	other.nodes = []*sim.Node{c.world.AddNode("m1"), c.world.AddNode("m2"), c.world.AddNode("m3")}
	other.options = func(_ int, o *Options) { o.Secret = []byte(secret) }
	both := []*clusterWorld{c, other}
	return c.drive(func(h host.Host) error {
		for _, x := range both {
			if err := x.up(h, x.indexes()...); err != nil {
				return err
			}
			x.setNameFaults(sim.NameFaults{Stale: true})
		}
		for _, i := range []int{1, 2} {
			c.world.SwapAddresses(c.nodes[i], other.nodes[i])
			for _, x := range both {
				x.crash(i, sim.Kill)
				x.boot(i, nil)
			}
		}
		h.Clock.Sleep(10 * time.Second)
		c.crash(0, sim.Kill)
		c.boot(0, nil)
		h.Clock.Sleep(2 * rejectionGrace)
		c.setNameFaults(sim.NameFaults{})
		other.setNameFaults(sim.NameFaults{})
		return errors.Join(c.connects(h, 5*time.Second), other.connects(h, 5*time.Second))
	})
}

func TestEmptyBrokersFormAClusterDespiteSwappedNames(t *testing.T) {
	c := newClusterWorld(1, 3, clusterLimit)
	c.setNameFaults(sim.NameFaults{Stale: true})
	c.world.SwapAddresses(c.nodes[1], c.nodes[2])
	c.world.After(20*time.Second, func() { c.setNameFaults(sim.NameFaults{}) })
	if err := c.drive(func(h host.Host) error { return c.up(h, c.indexes()...) }); err != nil {
		t.Error(err)
	}
}

// TestJoinPassesOverAnotherCluster has a second cluster answer at the address of the first contact.
func TestJoinPassesOverAnotherCluster(t *testing.T) {
	c := newClusterWorld(1, 3, clusterLimit)
	err := c.drive(func(h host.Host) error {
		if err := c.up(h, c.indexes()...); err != nil {
			return err
		}
		stranger := &growingCluster{&clusterWorld{
			world: c.world, nodes: []*sim.Node{c.world.AddNode("m1")}, sets: make([]*Set, 1), hosts: make([]host.Host, 1), errs: make([]error, 1),
		}, []int32{1}}
		if err := stranger.restart(h, 0, listenOn(19100)); err != nil {
			return err
		}
		contacts := c.peers()
		contacts[0].Addr = "m1:19100"
		joined := errors.New("the join has not ended")
		c.world.AddNode("n4").Boot(func(h host.Host) {
			_, joined = Join(h, JoinOptions{
				Node: 4, ClusterID: c.sets[0].Identity().ClusterID, Listen: "n4:19100", Secret: []byte("secret"),
				Through: func() ([]peer.Address, error) { return contacts, nil },
			})
		})
		h.Clock.Sleep(10 * time.Second)
		if n := stranger.sets[0].Catalog().Brokers.Len(); n != 1 {
			return fmt.Errorf("the other cluster has %d brokers, want 1", n)
		}
		return errors.Join(joined, stranger.exited())
	})
	if err != nil {
		t.Error(err)
	}
}

func TestOnlyAStartingBrokerExitsForItsSecret(t *testing.T) {
	c := newClusterWorld(1, 3, clusterLimit)
	err := c.drive(func(h host.Host) error {
		if err := c.up(h, c.indexes()...); err != nil {
			return err
		}
		h.Clock.Sleep(time.Second)
		c.options = func(i int, o *Options) {
			if i > 0 {
				o.Secret = []byte("another")
			}
		}
		c.crash(1, sim.Kill)
		c.crash(2, sim.Kill)
		if err := c.up(h, 1, 2); err != nil {
			return err
		}
		h.Clock.Sleep(time.Minute)
		if err := c.exited(); err != nil {
			return err
		}
		c.crash(0, sim.Kill)
		return c.refusedStart(h, 0, "secrets of the two nodes differ")
	})
	if err != nil {
		t.Error(err)
	}
}

// TestRollingRestartAtNewAddresses also checks that it causes no warning while the name server is healthy.
func TestRollingRestartAtNewAddresses(t *testing.T) {
	for _, delay := range []time.Duration{0, 5 * time.Second} {
		if err := runRollingRestart(1, delay); err != nil {
			t.Errorf("look-ups take %v: %v", delay, err)
		}
	}
}

func runRollingRestart(seed uint64, lookup time.Duration) error {
	c := newClusterWorld(seed, 3, clusterLimit)
	warnings := c.recordWarnings()
	return c.drive(func(h host.Host) error {
		if err := c.up(h, c.indexes()...); err != nil {
			return err
		}
		c.setNameFaults(sim.NameFaults{Delay: lookup})
		for i, n := range c.nodes {
			h.Clock.Sleep(5 * time.Second)
			if err := c.shutDown(h, i); err != nil {
				return err
			}
			c.world.MoveAddress(n)
			began := h.Clock.Now()
			if err := errors.Join(c.up(h, i), c.connects(h, 10*time.Second)); err != nil {
				return err
			}
			if took, limit := h.Clock.Now().Sub(began), 2*lookup+4*time.Second; took > limit { // a look-up may have begun before the move
				return fmt.Errorf("the restart of node %d took %v, want at most %v", i+1, took, limit)
			}
		}
		if lookup == 0 && warnings.Len() > 0 {
			return fmt.Errorf("got warnings, want none:\n%s", warnings)
		}
		return nil
	})
}

func TestLinksReturnWithoutANameServer(t *testing.T) {
	if err := runWithoutNameServer(1); err != nil {
		t.Error(err)
	}
}

func runWithoutNameServer(seed uint64) error {
	c := newClusterWorld(seed, 3, clusterLimit)
	return c.drive(func(h host.Host) error {
		if err := errors.Join(c.up(h, c.indexes()...), c.connects(h, time.Second)); err != nil {
			return err
		}
		c.setNameFaults(sim.NameFaults{Fail: true})
		for range 3 {
			for i, n := range c.nodes {
				c.world.ResetAll(n, c.nodes[(i+1)%3])
			}
			h.Clock.Sleep(time.Second)
			if err := c.connects(h, 0); err != nil {
				return err
			}
		}
		return nil
	})
}
