package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store"
	"millrace/sim"
)

// withEmptyFirstBroker grows a cluster of three, takes the first broker's volume away, and runs a script. The broker
// must then rejoin on its volume.
func withEmptyFirstBroker(t *testing.T, script func(g *growingCluster, h host.Host, cluster string) error) {
	t.Helper()
	g := newGrowing(1, 3)
	err := g.Drive(func(h host.Host) error {
		if err := g.grow(h, level.Newest); err != nil {
			return err
		}
		cluster := g.Sets[0].Identity().ClusterID
		g.Crash(0, sim.Power)
		volume := g.Nodes[0].CopyDisk()
		g.Nodes[0].ReplaceDisk()
		if err := script(g, h, cluster); err != nil {
			return err
		}
		g.Crash(0, sim.Kill)
		g.Nodes[0].RestoreDisk(volume)
		return g.restart(h, 0, listenOn(7000))
	})
	if err != nil {
		t.Error(err)
	}
}

// startAlone starts the first broker while the others are down, and then starts those again.
func (g *growingCluster) startAlone(h host.Host, how func(*store.Options)) error {
	g.Crash(1, sim.Kill)
	g.Crash(2, sim.Kill)
	for range 2 { // a restart does not make the cluster an established one
		if err := g.restart(h, 0, how); err != nil {
			return err
		}
	}
	g.start(1, listenOn(7000))
	g.start(2, listenOn(7000))
	return nil
}

func (g *growingCluster) keepsRunning(h host.Host) error {
	h.Clock.Sleep(30 * time.Second)
	if err, failed := g.Sets[0].Failed().Try(); failed {
		return fmt.Errorf("got %w, want the broker to keep running", err)
	}
	return nil
}

func TestClaimedBrokerCreatesNoCluster(t *testing.T) {
	withEmptyFirstBroker(t, func(g *growingCluster, h host.Host, _ string) error {
		for range 2 {
			g.start(0, listenOn(7000))
			if err := g.refusal(h, 0); !strings.Contains(fmt.Sprint(err), "refusing to create a second cluster") {
				return fmt.Errorf("got %v, want a refusal", err)
			}
		}
		return nil
	})
}

func TestClaimStopsASecondCluster(t *testing.T) {
	for name, configure := range map[string]func(o *store.Options, cluster string){
		"a configured port": func(o *store.Options, _ string) { o.PeerListen = "0.0.0.0:7000" },
		"a preferred port":  func(o *store.Options, _ string) { o.PeerPort = 7000 },
		"the same cluster id": func(o *store.Options, cluster string) {
			o.PeerListen, o.ClusterID = "0.0.0.0:7000", cluster
		},
	} {
		t.Run(name, func(t *testing.T) {
			withEmptyFirstBroker(t, func(g *growingCluster, h host.Host, cluster string) error {
				how := func(o *store.Options) { configure(o, cluster) }
				if err := g.startAlone(h, how); err != nil {
					return err
				}
				second := g.Sets[0].Identity().ClusterID
				h.Clock.Sleep(5 * time.Second)
				if err, _ := g.Sets[0].Failed().Try(); !errors.Is(err, datadir.ErrSecondCluster) {
					return fmt.Errorf("the running broker: got %v, want ErrSecondCluster", err)
				}
				g.Crash(0, sim.Power)
				g.start(0, how)
				if err := g.refusal(h, 0); !errors.Is(err, datadir.ErrSecondCluster) {
					return fmt.Errorf("the next start: got %v, want ErrSecondCluster", err)
				}
				if err := g.restart(h, 0, pinnedTo(second)); err != nil {
					return err
				}
				return g.keepsRunning(h)
			})
		})
	}
}

func TestClaimStopsNoOtherBroker(t *testing.T) {
	t.Run("created at another address", func(t *testing.T) {
		withEmptyFirstBroker(t, func(g *growingCluster, h host.Host, _ string) error {
			return errors.Join(g.restart(h, 0, listenOn(7001)), g.restart(h, 0, listenOn(7000)), g.keepsRunning(h))
		})
	})
	t.Run("another secret", func(t *testing.T) {
		withEmptyFirstBroker(t, func(g *growingCluster, h host.Host, _ string) error {
			how := func(o *store.Options) { o.PeerListen, o.Secret = "0.0.0.0:7000", []byte("another") }
			return errors.Join(g.restart(h, 0, how), g.keepsRunning(h))
		})
	})
}
