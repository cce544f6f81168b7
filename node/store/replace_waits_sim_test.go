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
	"millrace/node/host"
	"millrace/sim"
)

// TestAReplacedBrokerWaitsForTheCatalog starts a broker with an empty disk in the place of one that was given up, while the catalog has no
// leader. Nobody can take it in then, and nobody has refused it.
func TestAReplacedBrokerWaitsForTheCatalog(t *testing.T) {
	for seed := range seedCount(4, 1) {
		c := newWorldOfFour(seed)
		if err := c.drive(func(h host.Host) error { return c.replaceLeaderless(h, seed%2 > 0) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// replaceLeaderless does so; with forgets, the new directory loses what it was told when it was taken in, and asks again after the others
// have written its name down.
func (c *clusterWorld) replaceLeaderless(h host.Host, forgets bool) error {
	if err := c.giveThirdUp(h); err != nil {
		return err
	}
	if err := until(h, time.Minute, "the vote of the lost disk is with the fourth", func() bool { return votes(c.sets[0], 1, 2, 4) }); err != nil {
		return err
	}
	c.crash(1, sim.Kill)
	c.crash(3, sim.Kill)
	c.boot(2, nil)
	h.Clock.Sleep(30 * time.Second)
	if c.errs[2] != nil || c.sets[2] != nil {
		return fmt.Errorf("without a leader of the catalog the start ends: %w", c.errs[2])
	}
	asking := c.nodes[2].CopyDisk()
	if err := c.up(h, 1, 3); err != nil {
		return err
	}
	if err := until(h, time.Minute, "the new directory is taken in", func() bool { return c.errs[2] != nil || c.sets[2] != nil }); err != nil || c.errs[2] != nil {
		return errors.Join(err, c.errs[2])
	}
	if forgets {
		if err := until(h, time.Minute, "everybody has written down who has the catalog", func() bool { return c.wroteDown(3, c.sets[2].Identity().Directory) }); err != nil {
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
			return fmt.Errorf("taken in once more: %w", err)
		}
	}
	c.crash(2, sim.Kill)
	if err := c.up(h, 2); err != nil {
		return fmt.Errorf("the next start: %w", err)
	}
	return nil
}

// TestAReplacedBrokerMeetsOneThatHasNotHeard starts a broker with an empty disk where only one can be reached that was cut off when the old
// disk was given up. That one says that the disk is missed, and the others are there a moment later.
func TestAReplacedBrokerMeetsOneThatHasNotHeard(t *testing.T) {
	for seed := range seedCount(4, 1) {
		c := newClusterWorld(seed, 5, clusterLimit)
		c.options = soon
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
	was := c.sets[lost].Identity().Directory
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
	if err := until(h, time.Minute, "another one leads the catalog", func() bool { return c.sets[0].Controller() > 0 && c.sets[0].Controller() <= cut }); err != nil {
		return err
	}
	if r, err := c.change(h, 0, catalog.LoseDirectory{Node: lost + 1, Directory: was}); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("give the directory up: %v %w", r, err)
	}
	between(c.world.Cut, lost)
	c.boot(lost, nil)
	h.Clock.Sleep(2 * time.Second)
	between(c.world.Heal, lost)
	err := until(h, time.Minute, "the new directory is taken in", func() bool { return c.errs[lost] != nil || c.sets[lost] != nil })
	return errors.Join(err, c.errs[lost])
}

// votes says whether the catalog's voters are those nodes.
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

// wroteDown says that the files "meta" of the other nodes name a directory of a node.
func (c *clusterWorld) wroteDown(node int32, directory catalog.ID) bool {
	for i := range c.nodes {
		identity, err := readMeta(c.hosts[i].Disk)
		if is, ok := identity.controller(node); int32(i+1) != node && (err != nil || !ok || is.Directory != directory) {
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
			Node: 4, Through: func() ([]peer.Address, error) { return c.peers()[:3], nil }, Listen: "n4:19100", Secret: []byte("secret"),
		})
		done = true
	})
	if late := until(h, time.Minute, "the fourth joins", func() bool { return done }); late != nil || err != nil {
		return errors.Join(late, err)
	}
	c.crash(3, sim.Kill)
	return c.up(h, 3)
}

// TestALostFounderIsNotTakenIn takes the disk of a founder that has not heard yet that there is a cluster. It comes back while another one
// has not heard so either, and lets it in. The catalog has nobody's word that the old disk is gone for good.
func TestALostFounderIsNotTakenIn(t *testing.T) {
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
		identity, err := readMeta(c.hosts[0].Disk)
		formed = err == nil && identity.formed()
	}
	c.crash(0, sim.Kill)
	if identity, err := readMeta(c.hosts[1].Disk); err != nil || identity.formed() {
		return fmt.Errorf("node 2 has heard already: %w", err)
	}
	c.crash(2, sim.Kill)
	c.nodes[2].ReplaceDisk()
	h.Clock.Sleep(100 * time.Millisecond) // until node 2 has seen its end
	c.world.Cut(c.nodes[0], c.nodes[2])
	c.world.Cut(c.nodes[2], c.nodes[0])
	c.boot(2, nil)
	h.Clock.Sleep(time.Second) // until node 2 has let it in
	c.boot(0, nil)
	if err := until(h, time.Minute, "an answer", func() bool { return c.errs[2] != nil || c.sets[2] != nil }); err != nil {
		return err
	}
	if c.errs[2] == nil || !strings.Contains(c.errs[2].Error(), "millrace broker replace 3") {
		return fmt.Errorf("a lost disk of a founder is not missed: %w", c.errs[2])
	}
	return nil
}
