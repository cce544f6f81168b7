package store_test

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
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

func indexesOf(c *storetest.Cluster) (indexes []int) {
	for i := range c.Nodes {
		indexes = append(indexes, i)
	}
	return indexes
}

func setNameFaults(c *storetest.Cluster, f sim.NameFaults) {
	for _, n := range c.Nodes {
		n.SetNameFaults(f)
	}
}

// exited returns the errors with which nodes have failed or could not start.
func exited(c *storetest.Cluster) error {
	all := slices.Clone(c.Errs)
	for i, s := range c.Sets {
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
func connects(c *storetest.Cluster, h host.Host, limit time.Duration) error {
	incomplete := func(s *store.Set) bool {
		return s == nil || slices.ContainsFunc(c.Peers(), func(p peer.Address) bool { return !s.Alive(p.Node) })
	}
	err := storetest.Until(h, limit, "all nodes reach each other", func() bool {
		return !slices.ContainsFunc(c.Sets, incomplete)
	})
	return errors.Join(exited(c), err)
}

// recordWarnings makes the nodes write their warnings and errors to the result.
func recordWarnings(c *storetest.Cluster) *strings.Builder {
	out := new(strings.Builder)
	c.Options = func(i int, _ *store.Options) {
		c.Hosts[i].Log = slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: slog.LevelWarn})).With("node",
			i+1)
	}
	return out
}

// shutDown stops a node as SIGTERM does.
func shutDown(c *storetest.Cluster, h host.Host, i int) error {
	defer c.Crash(i, sim.Kill)
	return c.On(h, i, func(h host.Host, s *store.Set) error {
		s.StepDown(storetest.Deadline(h))
		return s.Close()
	})
}

func TestSwappedAddressesStopNoBroker(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		if err := runSwappedAddresses(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runSwappedAddresses(seed uint64) error {
	c := storetest.NewCluster(seed, 3+2*int(seed%2), storetest.Limit)
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, indexesOf(c)...); err != nil {
			return err
		}
		setNameFaults(c, sim.NameFaults{Stale: true})
		c.World.SwapAddresses(c.Nodes[1], c.Nodes[2])
		for _, i := range []int{1, 2} {
			c.Crash(i, sim.Kill)
			c.Boot(i, nil)
		}
		h.Clock.Sleep(30 * time.Second)
		setNameFaults(c, sim.NameFaults{})
		return connects(c, h, 5*time.Second)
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
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	other := &storetest.Cluster{World: c.World, Sets: make([]*store.Set, 3), Hosts: make([]host.Host, 3),
		Errs: make([]error, 3)}
	other.Nodes = []*sim.Node{c.World.AddNode("m1"), c.World.AddNode("m2"), c.World.AddNode("m3")}
	other.Options = func(_ int, o *store.Options) { o.Secret = []byte(secret) }
	both := []*storetest.Cluster{c, other}
	return c.Drive(func(h host.Host) error {
		for _, x := range both {
			if err := x.Up(h, indexesOf(x)...); err != nil {
				return err
			}
			setNameFaults(x, sim.NameFaults{Stale: true})
		}
		for _, i := range []int{1, 2} {
			c.World.SwapAddresses(c.Nodes[i], other.Nodes[i])
			for _, x := range both {
				x.Crash(i, sim.Kill)
				x.Boot(i, nil)
			}
		}
		h.Clock.Sleep(10 * time.Second)
		c.Crash(0, sim.Kill)
		c.Boot(0, nil)
		h.Clock.Sleep(2 * store.RejectionGrace)
		setNameFaults(c, sim.NameFaults{})
		setNameFaults(other, sim.NameFaults{})
		return errors.Join(connects(c, h, 5*time.Second), connects(other, h, 5*time.Second))
	})
}

func TestEmptyBrokersFormAClusterDespiteSwappedNames(t *testing.T) {
	c := storetest.NewCluster(1, 3, storetest.Limit)
	setNameFaults(c, sim.NameFaults{Stale: true})
	c.World.SwapAddresses(c.Nodes[1], c.Nodes[2])
	c.World.After(20*time.Second, func() { setNameFaults(c, sim.NameFaults{}) })
	if err := c.Drive(func(h host.Host) error { return c.Up(h, indexesOf(c)...) }); err != nil {
		t.Error(err)
	}
}

// TestJoinPassesOverAnotherCluster has a second cluster answer at the address of the first contact.
func TestJoinPassesOverAnotherCluster(t *testing.T) {
	c := storetest.NewCluster(1, 3, storetest.Limit)
	err := c.Drive(func(h host.Host) error {
		if err := c.Up(h, indexesOf(c)...); err != nil {
			return err
		}
		stranger := &growingCluster{&storetest.Cluster{
			World: c.World, Nodes: []*sim.Node{c.World.AddNode("m1")}, Sets: make([]*store.Set, 1),
			Hosts: make([]host.Host, 1), Errs: make([]error, 1),
		}, []int32{1}}
		if err := stranger.restart(h, 0, listenOn(19100)); err != nil {
			return err
		}
		contacts := c.Peers()
		contacts[0].Addr = "m1:19100"
		joined := errors.New("the join has not ended")
		c.World.AddNode("n4").Boot(func(h host.Host) {
			_, joined = store.Join(h, store.JoinOptions{
				Node: 4, ClusterID: c.Sets[0].Identity().ClusterID, Listen: "n4:19100", Secret: []byte("secret"),
				Through: func() ([]peer.Address, error) { return contacts, nil },
			})
		})
		h.Clock.Sleep(10 * time.Second)
		if n := stranger.Sets[0].Catalog().Brokers.Len(); n != 1 {
			return fmt.Errorf("the other cluster has %d brokers, want 1", n)
		}
		return errors.Join(joined, exited(stranger.Cluster))
	})
	if err != nil {
		t.Error(err)
	}
}

func TestOnlyAStartingBrokerExitsForItsSecret(t *testing.T) {
	c := storetest.NewCluster(1, 3, storetest.Limit)
	err := c.Drive(func(h host.Host) error {
		if err := c.Up(h, indexesOf(c)...); err != nil {
			return err
		}
		h.Clock.Sleep(time.Second)
		c.Options = func(i int, o *store.Options) {
			if i > 0 {
				o.Secret = []byte("another")
			}
		}
		c.Crash(1, sim.Kill)
		c.Crash(2, sim.Kill)
		if err := c.Up(h, 1, 2); err != nil {
			return err
		}
		h.Clock.Sleep(time.Minute)
		if err := exited(c); err != nil {
			return err
		}
		c.Crash(0, sim.Kill)
		return refusedStart(c, h, 0, "secrets of the two nodes differ")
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
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	warnings := recordWarnings(c)
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, indexesOf(c)...); err != nil {
			return err
		}
		setNameFaults(c, sim.NameFaults{Delay: lookup})
		for i, n := range c.Nodes {
			h.Clock.Sleep(5 * time.Second)
			if err := shutDown(c, h, i); err != nil {
				return err
			}
			c.World.MoveAddress(n)
			began := h.Clock.Now()
			if err := errors.Join(c.Up(h, i), connects(c, h, 10*time.Second)); err != nil {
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
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	return c.Drive(func(h host.Host) error {
		if err := errors.Join(c.Up(h, indexesOf(c)...), connects(c, h, time.Second)); err != nil {
			return err
		}
		setNameFaults(c, sim.NameFaults{Fail: true})
		for range 3 {
			for i, n := range c.Nodes {
				c.World.ResetAll(n, c.Nodes[(i+1)%3])
			}
			h.Clock.Sleep(time.Second)
			if err := connects(c, h, 0); err != nil {
				return err
			}
		}
		return nil
	})
}
