package store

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
	"millrace/sim"
)

// TestAReplacedBrokerWaitsForTheCatalog starts a replaced broker on an empty disk while there is no active controller.
// It can be neither admitted nor rejected, so it must wait.
func TestAReplacedBrokerWaitsForTheCatalog(t *testing.T) {
	for seed := range seedCount(4, 1) {
		c := newWorldOfFour(seed)
		if err := c.drive(func(h host.Host) error { return c.replaceLeaderless(h, seed%2 > 0) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// replaceLeaderless readmits node 3 after an outage of the controller quorum. With forgets, the node then loses the
// join response, and repeats its request after the peers have recorded its new directory.
func (c *clusterWorld) replaceLeaderless(h host.Host, forgets bool) error {
	if err := c.loseThirdDisk(h); err != nil {
		return err
	}
	if err := until(h, time.Minute, "the vote of the lost disk is with the fourth", func() bool {
		return votes(c.sets[0], 1, 2, 4)
	}); err != nil {
		return err
	}
	c.crash(1, sim.Kill)
	c.crash(3, sim.Kill)
	c.boot(2, nil)
	h.Clock.Sleep(30 * time.Second)
	if c.errs[2] != nil || c.sets[2] != nil {
		return fmt.Errorf("without a controller: got %w, want the start to keep waiting", c.errs[2])
	}
	asking := c.nodes[2].CopyDisk()
	if err := c.up(h, 1, 3); err != nil {
		return err
	}
	if err := until(h, time.Minute, "the new directory is admitted",
		func() bool { return c.errs[2] != nil || c.sets[2] != nil }); err != nil || c.errs[2] != nil {
		return errors.Join(err, c.errs[2])
	}
	if forgets {
		if err := until(h, time.Minute, "all meta files list the new directory", func() bool {
			return c.metaLists(3, c.sets[2].Identity().Directory)
		}); err != nil {
			return err
		}
		for i := range c.nodes {
			c.crash(i, sim.Kill)
		}
		c.nodes[2].RestoreDisk(asking)
		if err := c.up(h, 0, 1, 3); err != nil {
			return err
		}
		if err := c.up(h, 2); err != nil {
			return fmt.Errorf("second admission: %w", err)
		}
	}
	c.crash(2, sim.Kill)
	if err := c.up(h, 2); err != nil {
		return fmt.Errorf("the next start: %w", err)
	}
	return nil
}

// TestReplacedBrokerToleratesStalePeer starts a replaced broker on an empty disk. At first it reaches only a peer that
// does not know of the replacement and rejects it. It must keep trying until it reaches the others.
func TestReplacedBrokerToleratesStalePeer(t *testing.T) {
	for seed := range seedCount(4, 1) {
		c := newClusterWorld(seed, 5, clusterLimit)
		c.options = shortTimeouts
		if err := c.drive(c.replaceUnheard); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func (c *clusterWorld) replaceUnheard(h host.Host) error {
	const lost, cut = 4, 3
	if err := c.up(h, 0, 1, 2, 3, 4); err != nil {
		return err
	}
	previous := c.sets[lost].Identity().Directory
	c.crash(lost, sim.Kill)
	c.nodes[lost].ReplaceDisk()
	if err := until(h, time.Minute, "the lost broker is fenced", func() bool {
		b, ok := c.sets[cut].Catalog().Broker(lost + 1)
		return ok && b.Fenced
	}); err != nil {
		return err
	}
	between := func(do func(from, to *sim.Node), i int) {
		for _, n := range c.nodes[:cut] {
			do(n, c.nodes[i])
			do(c.nodes[i], n)
		}
	}
	between(c.world.Cut, cut)
	if err := until(h, time.Minute, "another one leads the catalog", func() bool {
		return c.sets[0].Controller() > 0 && c.sets[0].Controller() <= cut
	}); err != nil {
		return err
	}
	if r, err := c.change(h, 0, catalog.LoseDirectory{Node: lost + 1, Directory: previous}); err != nil ||
		r.Error != wire.ErrNone {
		return fmt.Errorf("declare the directory lost: got %v, %w; want success", r, err)
	}
	between(c.world.Cut, lost)
	c.boot(lost, nil)
	h.Clock.Sleep(2 * time.Second)
	between(c.world.Heal, lost)
	err := until(h, time.Minute, "the new directory is admitted", func() bool {
		return c.errs[lost] != nil || c.sets[lost] != nil
	})
	return errors.Join(err, c.errs[lost])
}

// votes reports whether exactly the given nodes are the voters of the controller quorum.
func votes(s *Set, nodes ...int32) bool {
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
func (c *clusterWorld) metaLists(node int32, directory catalog.ID) bool {
	for i := range c.nodes {
		identity, err := datadir.ReadMeta(c.hosts[i].Disk)
		if current, ok := identity.Controller(node); int32(i+1) != node &&
			(err != nil || !ok || current.Directory != directory) {
			return false
		}
	}
	return true
}

// joinFourth has a fourth node join the three that were formed together.
func (c *clusterWorld) joinFourth(h host.Host) error {
	err, done := error(nil), false
	c.nodes[3].Boot(func(h host.Host) {
		_, err = Join(h, JoinOptions{
			Node: 4, Through: func() ([]peer.Address, error) {
				return c.peers()[:3], nil
			}, Listen: "n4:19100", Secret: []byte("secret"),
		})
		done = true
	})
	if late := until(h, time.Minute, "the fourth joins", func() bool { return done }); late != nil || err != nil {
		return errors.Join(late, err)
	}
	c.crash(3, sim.Kill)
	return c.up(h, 3)
}

// TestWipedInitialMemberIsRejected wipes node 3 just after node 1 has created the cluster. Node 2 does not know of the
// cluster yet, and accepts its connection. Node 3 must still be rejected, because its old directory was never declared
// lost.
func TestWipedInitialMemberIsRejected(t *testing.T) {
	for seed := range seedCount(4, 1) {
		c := newClusterWorld(seed, 3, clusterLimit)
		if err := c.drive(c.loseFounder); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func (c *clusterWorld) loseFounder(h host.Host) error {
	for i := range c.nodes {
		c.boot(i, nil)
	}
	for formed := false; !formed; {
		h.Clock.Sleep(100 * time.Microsecond)
		identity, err := datadir.ReadMeta(c.hosts[0].Disk)
		formed = err == nil && identity.Formed()
	}
	c.crash(0, sim.Kill)
	if identity, err := datadir.ReadMeta(c.hosts[1].Disk); err != nil || identity.Formed() {
		return fmt.Errorf("got a cluster on node 2 (error: %w), want none yet", err)
	}
	c.crash(2, sim.Kill)
	c.nodes[2].ReplaceDisk()
	h.Clock.Sleep(100 * time.Millisecond) // let node 2 notice the crash
	c.world.Cut(c.nodes[0], c.nodes[2])
	c.world.Cut(c.nodes[2], c.nodes[0])
	c.boot(2, nil)
	h.Clock.Sleep(time.Second) // let node 2 accept the connection
	c.boot(0, nil)
	if err := until(h, time.Minute, "an answer", func() bool { return c.errs[2] != nil || c.sets[2] != nil }); err != nil {
		return err
	}
	if c.errs[2] == nil || !strings.Contains(c.errs[2].Error(), "millrace broker replace 3") {
		return fmt.Errorf("wiped initial member: got %w, want a rejection that names broker replace", c.errs[2])
	}
	return nil
}
