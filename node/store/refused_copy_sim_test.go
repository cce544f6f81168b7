package store

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/sim"
)

// refusedEarlier is part of the error of a start on a directory that is marked as a copy.
const refusedEarlier = "refused this data directory at an earlier start"

// withOldCopy runs script after node 3 was stopped and given a copy of its disk that is age starts old.
func withOldCopy(seed uint64, age int, script func(*clusterWorld, host.Host) error) error {
	c := newClusterWorld(seed, 3, clusterLimit)
	return c.drive(func(h host.Host) error {
		if err := c.up(h, 0, 1, 2); err != nil {
			return err
		}
		c.crash(2, sim.Kill)
		old := c.nodes[2].CopyDisk()
		for range age {
			if err := c.up(h, 2); err != nil {
				return err
			}
			h.Clock.Sleep(time.Second)
			c.crash(2, sim.Kill)
		}
		c.nodes[2].RestoreDisk(old)
		h.Clock.Sleep(time.Second)
		return script(c, h)
	})
}

// staysRefused starts node 3 several times on an old copy. The power fails right after the first refusal.
func (c *clusterWorld) staysRefused(h host.Host) error {
	c.boot(2, nil)
	if err := until(h, time.Minute, "the first start fails", func() bool { return c.errs[2] != nil }); err != nil {
		return err
	}
	c.crash(2, sim.Power)
	for _, text := range []string{refusedEarlier, "millrace broker replace 3", datadir.RefusedCopyName} {
		if err := c.refusedStart(h, 2, text); err != nil {
			return err
		}
	}
	return nil
}

func TestOldCopyStaysRefused(t *testing.T) {
	for seed := range seedCount(12, 2) {
		if err := withOldCopy(seed, 1+int(seed%3), (*clusterWorld).staysRefused); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// TestOldCopyRefusedByOnePeer restarts a copy that keeps waiting, because no majority is running to reject it.
func TestOldCopyRefusedByOnePeer(t *testing.T) {
	err := withOldCopy(1, 1, func(c *clusterWorld, h host.Host) error {
		c.crash(1, sim.Kill)
		c.boot(2, nil)
		h.Clock.Sleep(5 * time.Second)
		c.crash(2, sim.Power)
		return c.refusedStart(h, 2, refusedEarlier)
	})
	if err != nil {
		t.Error(err)
	}
}

// TestCatalogRecoveryAcceptsRefusedCopy recovers a cluster of which only a refused copy is left.
func TestCatalogRecoveryAcceptsRefusedCopy(t *testing.T) {
	err := withOldCopy(1, 1, func(c *clusterWorld, h host.Host) error {
		if err := c.staysRefused(h); err != nil {
			return err
		}
		c.crash(0, sim.Power)
		c.crash(1, sim.Power)
		if _, err := c.recoverCatalog(h, 2, true); err != nil {
			return err
		}
		return c.up(h, 2)
	})
	if err != nil {
		t.Error(err)
	}
}

// TestOriginalStartsOnceUnmarked starts a copy by mistake, so that the cluster refuses the original.
func TestOriginalStartsOnceUnmarked(t *testing.T) {
	c := newClusterWorld(1, 3, clusterLimit)
	err := c.drive(func(h host.Host) error {
		if err := c.up(h, 0, 1, 2); err != nil {
			return err
		}
		h.Clock.Sleep(5 * time.Second)
		c.crash(2, sim.Kill)
		original := c.nodes[2].CopyDisk()
		c.boot(2, nil)
		h.Clock.Sleep(5 * time.Second)
		c.crash(2, sim.Kill)
		c.nodes[2].RestoreDisk(original)
		if err := c.staysRefused(h); err != nil {
			return err
		}
		removal := errors.New("the marker was not removed")
		c.nodes[2].Boot(func(h host.Host) { removal = h.Disk.Remove(datadir.RefusedCopyName) })
		h.Clock.Sleep(time.Second)
		c.crash(2, sim.Kill)
		return errors.Join(removal, c.up(h, 2))
	})
	if err != nil {
		t.Error(err)
	}
}

// TestRegistrationDecidesTheMarker checks that the catalog's verdict on a start overrules one peer that has met a clone.
func TestRegistrationDecidesTheMarker(t *testing.T) {
	reject := func(_ host.Host, s *Set) error {
		handler{s}.Refused(peer.Refusal{By: peer.Hello{Node: 1}, Reason: "a clone", Code: peer.RefusedCopy})
		return nil
	}
	registerClone := func(_ host.Host, s *Set) error {
		id := s.Identity()
		if s.Register(catalog.RegisterBroker{Node: id.Node, Directory: id.Directory, Boots: id.Boots}) == nil {
			return errors.New("got a registration with another incarnation, want a rejection")
		}
		return nil
	}
	c := newClusterWorld(1, 3, clusterLimit)
	err := c.drive(func(h host.Host) error {
		c.boot(2, nil)
		if err := c.up(h, 0, 1); err != nil {
			return err
		}
		h.Clock.Sleep(5 * time.Second)
		for i, step := range []struct {
			do     func(host.Host, *Set) error
			marked bool
		}{{reject, true}, {register, false}, {reject, false}, {registerClone, true}} {
			if err := c.on(h, 2, step.do); err != nil {
				return fmt.Errorf("step %d: %w", i, err)
			}
			h.Clock.Sleep(2 * announceEvery)
			if got := slices.Contains(c.nodes[2].Files(), datadir.RefusedCopyName); got != step.marked {
				return fmt.Errorf("step %d: got marked %v, want %v", i, got, step.marked)
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestOlderReleasesRecognizeTheRejectionOfAClone(t *testing.T) {
	err := checkBootCount(&catalog.Broker{Boots: 1, Incarnation: catalog.ID{1}}, peer.Hello{Boots: 1})
	if peer.CodeOf(err) != peer.RefusedCopy {
		t.Errorf("got %v with code %d, want the code and the phrase of a copy", err, peer.CodeOf(err))
	}
}
