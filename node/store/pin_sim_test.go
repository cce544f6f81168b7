package store_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

func pinnedTo(cluster string) func(*store.Options) {
	return func(o *store.Options) { o.ClusterID, o.Pinned, o.PeerListen = cluster, true, "0.0.0.0:7000" }
}

// refusal waits until the start of a node has failed, and returns the error.
func (g *growingCluster) refusal(h host.Host, i int) error {
	if err := storetest.Until(h, time.Minute, "the start ends", func() bool {
		return g.Errs[i] != nil || g.Sets[i] != nil
	}); err != nil {
		return err
	}
	g.Crash(i, sim.Kill)
	return g.Errs[i]
}

func TestFirstBrokerOnAnEmptyDisk(t *testing.T) {
	g := newGrowing(1, 3)
	err := g.Drive(func(h host.Host) error {
		if err := g.grow(h, level.Newest); err != nil {
			return err
		}
		pinned := pinnedTo(g.Sets[0].Identity().ClusterID)
		g.Crash(0, sim.Power)
		volume := g.Nodes[0].CopyDisk()
		g.Nodes[0].ReplaceDisk()
		g.start(0, pinned)
		if err := g.refusal(h, 0); !errors.Is(err, datadir.ErrNoCluster) ||
			slices.Contains(g.Nodes[0].Files(), datadir.MetaName) {
			return fmt.Errorf("pinned: got %v and the files %v, want ErrNoCluster and no identity", err,
				g.Nodes[0].Files())
		}
		// No member dials this address, so none keeps the node from creating a second cluster.
		if err := g.restart(h, 0, func(o *store.Options) { o.PeerListen = "0.0.0.0:7001" }); err != nil {
			return err
		}
		g.Crash(0, sim.Kill)
		g.start(0, func(o *store.Options) { o.PeerListen = "0.0.0.0:7000" })
		if err := storetest.Until(h, time.Minute, "the old cluster warns of the new one", func() bool {
			return g.Nodes[1].Said(store.OtherClusterWarning) > 0 && g.Nodes[2].Said(store.OtherClusterWarning) > 0
		}); err != nil {
			return err
		}
		g.Crash(0, sim.Kill)
		g.start(0, pinned)
		if err := g.refusal(h, 0); !strings.Contains(fmt.Sprint(err), "the data directory belongs to cluster") {
			return fmt.Errorf("pinned, on the directory of the new cluster: got %v, want a refusal", err)
		}
		g.Nodes[0].RestoreDisk(volume)
		return g.restart(h, 0, pinned)
	})
	if err != nil {
		t.Error(err)
	}
}

func TestPinnedBrokerJoinsOnlyItsCluster(t *testing.T) {
	g := newGrowing(1, 2)
	err := g.Drive(func(h host.Host) error {
		if err := g.restart(h, 0, nil); err != nil {
			return err
		}
		g.start(1, pinnedTo("another"))
		if err := g.refusal(h, 1); !strings.Contains(fmt.Sprint(err), "is pinned to cluster another") {
			return fmt.Errorf("got %v, want a refusal", err)
		}
		if n := g.Sets[0].Catalog().Brokers.Len(); n != 1 {
			return fmt.Errorf("got %d brokers after the refusal, want 1", n)
		}
		return g.restart(h, 1, pinnedTo(g.Sets[0].Identity().ClusterID))
	})
	if err != nil {
		t.Error(err)
	}
}

func TestPinnedPeersCreateNoCluster(t *testing.T) {
	if err := runAllPinnedAndEmpty(1); err != nil {
		t.Error(err)
	}
}

func runAllPinnedAndEmpty(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = func(_ int, o *store.Options) { o.ClusterID, o.Pinned = "c", true }
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); !errors.Is(err, datadir.ErrNoCluster) {
			return fmt.Errorf("got %v, want ErrNoCluster", err)
		}
		return nil
	})
}
