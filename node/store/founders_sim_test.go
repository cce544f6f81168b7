package store_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
	"millrace/sim"
)

// lateJoiner is the index of the broker that joins the three founders, and outlives them.
const lateJoiner = 3

func TestEmptiedFoundersCreateNoSecondCluster(t *testing.T) {
	for seed := range uint64(3) {
		if err := runEmptiedFounders(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runEmptiedFounders starts the founders one by one. The seed selects the first.
func runEmptiedFounders(seed uint64) error {
	g := newGrowing(seed, 4)
	return g.Drive(func(h host.Host) error {
		if err := g.loseFounders(h); err != nil {
			return err
		}
		for i := range uint64(lateJoiner) {
			g.Boot(int((seed+i)%lateJoiner), nil)
			h.Clock.Sleep(3 * time.Second)
		}
		if err := g.Errs[0]; err == nil || !strings.Contains(err.Error(), "--join") {
			return fmt.Errorf("node 1 started with the error %v, want the advice to join", err)
		}
		return g.survivorRuns()
	})
}

func TestSurvivorOutlivesASecondCluster(t *testing.T) {
	g := newGrowing(1, 4)
	err := g.Drive(func(h host.Host) error {
		if err := g.loseFounders(h); err != nil {
			return err
		}
		g.Crash(lateJoiner, sim.Kill)
		if err := g.Up(h, 0, 1, 2); err != nil {
			return err
		}
		g.start(lateJoiner, nil)
		if err := g.started(h, lateJoiner); err != nil {
			return err
		}
		h.Clock.Sleep(10 * time.Second)
		return g.survivorRuns()
	})
	if err != nil {
		t.Error(err)
	}
}

func (g *growingCluster) survivorRuns() error {
	if err, failed := g.Sets[lateJoiner].Failed().Try(); failed {
		return fmt.Errorf("the survivor failed with %w, want it to run", err)
	}
	return nil
}

// loseFounders forms a cluster of three, adds the survivor, and recovers the quorum from it. The founders are then
// down, with empty disks.
func (g *growingCluster) loseFounders(h host.Host) error {
	founders := g.Peers()[:lateJoiner]
	g.Options = func(_ int, o *store.Options) { o.Peers = founders }
	copy(g.ids, []int32{1, 2, 3})
	if err := g.Up(h, 0, 1, 2); err != nil {
		return err
	}
	g.start(lateJoiner, nil)
	if err := g.started(h, lateJoiner); err != nil {
		return err
	}
	h.Clock.Sleep(5 * time.Second)
	for i := range g.Nodes {
		g.Crash(i, sim.Power)
	}
	if _, err := g.RecoverCatalog(h, lateJoiner, true); err != nil {
		return err
	}
	g.start(lateJoiner, nil)
	if err := g.started(h, lateJoiner); err != nil {
		return err
	}
	h.Clock.Sleep(30 * time.Second) // until the founders are fenced
	for i, p := range founders {
		b, _ := g.Sets[lateJoiner].Catalog().Broker(p.Node)
		r, err := g.Change(h, lateJoiner, catalog.LoseDirectory{Node: b.Node, Directory: b.Directory})
		if err != nil || r.Error != wire.ErrNone {
			return fmt.Errorf("declare the directory lost: got %v, %w; want success", r, err)
		}
		g.Nodes[i].ReplaceDisk()
	}
	return nil
}
