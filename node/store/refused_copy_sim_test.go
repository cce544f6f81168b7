package store_test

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
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

// refusedEarlier is part of the error of a start on a directory that is marked as a copy.
const refusedEarlier = "refused this data directory at an earlier start"

// withOldCopy runs script after node 3 was stopped and given a copy of its disk that is age starts old.
func withOldCopy(seed uint64, age int, script func(*storetest.Cluster, host.Host) error) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		c.Crash(2, sim.Kill)
		old := c.Nodes[2].CopyDisk()
		for range age {
			if err := c.Up(h, 2); err != nil {
				return err
			}
			h.Clock.Sleep(time.Second)
			c.Crash(2, sim.Kill)
		}
		c.Nodes[2].RestoreDisk(old)
		h.Clock.Sleep(time.Second)
		return script(c, h)
	})
}

// staysRefused starts node 3 several times on an old copy. The power fails right after the first refusal.
func staysRefused(c *storetest.Cluster, h host.Host) error {
	c.Boot(2, nil)
	if err := storetest.Until(h, time.Minute, "the first start fails", func() bool {
		return c.Errs[2] != nil
	}); err != nil {
		return err
	}
	c.Crash(2, sim.Power)
	for _, text := range []string{refusedEarlier, "millrace broker replace 3", datadir.RefusedCopyName} {
		if err := refusedStart(c, h, 2, text); err != nil {
			return err
		}
	}
	return nil
}

func TestOldCopyStaysRefused(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 12, 2) {
		if err := withOldCopy(seed, 1+int(seed%3), staysRefused); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// TestOldCopyRefusedByOnePeer restarts a copy that keeps waiting, because no majority is running to reject it.
func TestOldCopyRefusedByOnePeer(t *testing.T) {
	err := withOldCopy(1, 1, func(c *storetest.Cluster, h host.Host) error {
		c.Crash(1, sim.Kill)
		c.Boot(2, nil)
		h.Clock.Sleep(5 * time.Second)
		c.Crash(2, sim.Power)
		return refusedStart(c, h, 2, refusedEarlier)
	})
	if err != nil {
		t.Error(err)
	}
}

// TestCatalogRecoveryAcceptsRefusedCopy recovers a cluster of which only a refused copy is left.
func TestCatalogRecoveryAcceptsRefusedCopy(t *testing.T) {
	err := withOldCopy(1, 1, func(c *storetest.Cluster, h host.Host) error {
		if err := staysRefused(c, h); err != nil {
			return err
		}
		c.Crash(0, sim.Power)
		c.Crash(1, sim.Power)
		if _, err := c.RecoverCatalog(h, 2, true); err != nil {
			return err
		}
		return c.Up(h, 2)
	})
	if err != nil {
		t.Error(err)
	}
}

// TestOriginalStartsOnceUnmarked starts a copy by mistake, so that the cluster refuses the original.
func TestOriginalStartsOnceUnmarked(t *testing.T) {
	c := storetest.NewCluster(1, 3, storetest.Limit)
	err := c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		h.Clock.Sleep(5 * time.Second)
		c.Crash(2, sim.Kill)
		original := c.Nodes[2].CopyDisk()
		c.Boot(2, nil)
		h.Clock.Sleep(5 * time.Second)
		c.Crash(2, sim.Kill)
		c.Nodes[2].RestoreDisk(original)
		if err := staysRefused(c, h); err != nil {
			return err
		}
		removal := errors.New("the marker was not removed")
		c.Nodes[2].Boot(func(h host.Host) { removal = h.Disk.Remove(datadir.RefusedCopyName) })
		h.Clock.Sleep(time.Second)
		c.Crash(2, sim.Kill)
		return errors.Join(removal, c.Up(h, 2))
	})
	if err != nil {
		t.Error(err)
	}
}

// TestRegistrationDecidesTheMarker checks that the catalog's verdict on a start overrules one peer that has met a clone.
func TestRegistrationDecidesTheMarker(t *testing.T) {
	reject := func(_ host.Host, s *store.Set) error {
		s.HearRefusal(peer.Refusal{By: peer.Hello{Node: 1}, Reason: "a clone", Code: peer.RefusedCopy})
		return nil
	}
	registerClone := func(_ host.Host, s *store.Set) error {
		id := s.Identity()
		if s.Register(catalog.RegisterBroker{Node: id.Node, Directory: id.Directory, Boots: id.Boots}) == nil {
			return errors.New("got a registration with another incarnation, want a rejection")
		}
		return nil
	}
	c := storetest.NewCluster(1, 3, storetest.Limit)
	err := c.Drive(func(h host.Host) error {
		c.Boot(2, nil)
		if err := c.Up(h, 0, 1); err != nil {
			return err
		}
		h.Clock.Sleep(5 * time.Second)
		for i, step := range []struct {
			do     func(host.Host, *store.Set) error
			marked bool
		}{{reject, true}, {storetest.Register, false}, {reject, false}, {registerClone, true}} {
			if err := c.On(h, 2, step.do); err != nil {
				return fmt.Errorf("step %d: %w", i, err)
			}
			h.Clock.Sleep(2 * store.AnnounceEvery)
			if got := slices.Contains(c.Nodes[2].Files(), datadir.RefusedCopyName); got != step.marked {
				return fmt.Errorf("step %d: got marked %v, want %v", i, got, step.marked)
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
