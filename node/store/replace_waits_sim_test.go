package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

// TestAReplacedBrokerWaitsForTheCatalog starts a replaced broker on an empty disk while there is no active controller.
// It can be neither admitted nor rejected, so it must wait.
func TestAReplacedBrokerWaitsForTheCatalog(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		c := newWorldOfFour(seed)
		if err := c.Drive(func(h host.Host) error { return replaceLeaderless(c, h, seed%2 > 0) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// replaceLeaderless readmits node 3 after an outage of the controller quorum. With forgets, the node then loses the
// join response, and repeats its request after the peers have recorded its new directory.
func replaceLeaderless(c *storetest.Cluster, h host.Host, forgets bool) error {
	if err := loseThirdDisk(c, h); err != nil {
		return err
	}
	if err := storetest.Until(h, time.Minute, "the vote of the lost disk is with the fourth", func() bool {
		return votes(c.Sets[0], 1, 2, 4)
	}); err != nil {
		return err
	}
	c.Crash(1, sim.Kill)
	c.Crash(3, sim.Kill)
	c.Boot(2, nil)
	h.Clock.Sleep(30 * time.Second)
	if c.Errs[2] != nil || c.Sets[2] != nil {
		return fmt.Errorf("without a controller: got %w, want the start to keep waiting", c.Errs[2])
	}
	asking := c.Nodes[2].CopyDisk()
	if err := c.Up(h, 1, 3); err != nil {
		return err
	}
	if err := storetest.Until(h, time.Minute, "the new directory is admitted",
		func() bool { return c.Errs[2] != nil || c.Sets[2] != nil }); err != nil || c.Errs[2] != nil {
		return errors.Join(err, c.Errs[2])
	}
	if forgets {
		if err := storetest.Until(h, time.Minute, "all meta files list the new directory", func() bool {
			return metaLists(c, 3, c.Sets[2].Identity().Directory)
		}); err != nil {
			return err
		}
		for i := range c.Nodes {
			c.Crash(i, sim.Kill)
		}
		c.Nodes[2].RestoreDisk(asking)
		if err := c.Up(h, 0, 1, 3); err != nil {
			return err
		}
		if err := c.Up(h, 2); err != nil {
			return fmt.Errorf("second admission: %w", err)
		}
	}
	c.Crash(2, sim.Kill)
	if err := c.Up(h, 2); err != nil {
		return fmt.Errorf("the next start: %w", err)
	}
	return nil
}

// TestReplacedBrokerToleratesStalePeer starts a replaced broker on an empty disk. At first it reaches only a peer that
// does not know of the replacement and rejects it. It must keep trying until it reaches the others.
func TestReplacedBrokerToleratesStalePeer(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		c := storetest.NewCluster(seed, 5, storetest.Limit)
		c.Options = storetest.ShortTimeouts
		if err := c.Drive(func(h host.Host) error { return replaceUnheard(c, h) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func replaceUnheard(c *storetest.Cluster, h host.Host) error {
	const lost, cut = 4, 3
	if err := c.Up(h, 0, 1, 2, 3, 4); err != nil {
		return err
	}
	previous := c.Sets[lost].Identity().Directory
	c.Crash(lost, sim.Kill)
	c.Nodes[lost].ReplaceDisk()
	if err := storetest.Until(h, time.Minute, "the lost broker is fenced", func() bool {
		b, ok := c.Sets[cut].Catalog().Broker(lost + 1)
		return ok && b.Fenced
	}); err != nil {
		return err
	}
	between := func(do func(from, to *sim.Node), i int) {
		for _, n := range c.Nodes[:cut] {
			do(n, c.Nodes[i])
			do(c.Nodes[i], n)
		}
	}
	between(c.World.Cut, cut)
	if err := storetest.Until(h, time.Minute, "another one leads the catalog", func() bool {
		return c.Sets[0].Controller() > 0 && c.Sets[0].Controller() <= cut
	}); err != nil {
		return err
	}
	if r, err := c.Change(h, 0, catalog.LoseDirectory{Node: lost + 1, Directory: previous}); err != nil ||
		r.Error != wire.ErrNone {
		return fmt.Errorf("declare the directory lost: got %v, %w; want success", r, err)
	}
	between(c.World.Cut, lost)
	c.Boot(lost, nil)
	h.Clock.Sleep(2 * time.Second)
	between(c.World.Heal, lost)
	err := storetest.Until(h, time.Minute, "the new directory is admitted", func() bool {
		return c.Errs[lost] != nil || c.Sets[lost] != nil
	})
	return errors.Join(err, c.Errs[lost])
}

// votes reports whether exactly the given nodes are the voters of the controller quorum.
func votes(s *store.Set, nodes ...int32) bool {
	have := s.VotingNodes()
	for _, n := range nodes {
		found := false
		for _, v := range have {
			found = found || v == n
		}
		if !found {
			return false
		}
	}
	return len(have) == len(nodes)
}

// metaLists reports whether the meta files of all other nodes list node with the given directory.
func metaLists(c *storetest.Cluster, node int32, directory catalog.ID) bool {
	for i := range c.Nodes {
		identity, err := datadir.ReadMeta(c.Hosts[i].Disk)
		if current, ok := identity.Controller(node); int32(i+1) != node &&
			(err != nil || !ok || current.Directory != directory) {
			return false
		}
	}
	return true
}

// joinFourth has a fourth node join the three that were formed together.
func joinFourth(c *storetest.Cluster, h host.Host) error {
	err, done := error(nil), false
	c.Nodes[3].Boot(func(h host.Host) {
		_, err = store.Join(h, store.JoinOptions{
			Node: 4, Through: func() ([]peer.Address, error) {
				return c.Peers()[:3], nil
			}, Listen: "n4:19100", Secret: []byte("secret"),
		})
		done = true
	})
	if late := storetest.Until(h, time.Minute, "the fourth joins", func() bool {
		return done
	}); late != nil || err != nil {
		return errors.Join(late, err)
	}
	c.Crash(3, sim.Kill)
	return c.Up(h, 3)
}

// TestWipedInitialMemberIsRejected wipes node 3 just after node 1 has created the cluster. Node 2 does not know of the
// cluster yet, and accepts its connection. Node 3 must still be rejected, because its old directory was never declared
// lost.
func TestWipedInitialMemberIsRejected(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		if err := c.Drive(func(h host.Host) error { return loseFounder(c, h) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func loseFounder(c *storetest.Cluster, h host.Host) error {
	for i := range c.Nodes {
		c.Boot(i, nil)
	}
	for formed := false; !formed; {
		h.Clock.Sleep(100 * time.Microsecond)
		identity, err := datadir.ReadMeta(c.Hosts[0].Disk)
		formed = err == nil && identity.Formed()
	}
	c.Crash(0, sim.Kill)
	if identity, err := datadir.ReadMeta(c.Hosts[1].Disk); err != nil || identity.Formed() {
		return fmt.Errorf("got a cluster on node 2 (error: %w), want none yet", err)
	}
	c.Crash(2, sim.Kill)
	c.Nodes[2].ReplaceDisk()
	h.Clock.Sleep(100 * time.Millisecond) // let node 2 notice the crash
	c.World.Cut(c.Nodes[0], c.Nodes[2])
	c.World.Cut(c.Nodes[2], c.Nodes[0])
	c.Boot(2, nil)
	h.Clock.Sleep(time.Second) // let node 2 accept the connection
	c.Boot(0, nil)
	if err := storetest.Until(h, time.Minute, "an answer", func() bool {
		return c.Errs[2] != nil || c.Sets[2] != nil
	}); err != nil {
		return err
	}
	if c.Errs[2] == nil || !strings.Contains(c.Errs[2].Error(), "millrace broker replace 3") {
		return fmt.Errorf("wiped initial member: got %w, want a rejection that names broker replace", c.Errs[2])
	}
	return nil
}
