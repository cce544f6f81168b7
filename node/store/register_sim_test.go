package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/node/store/internal/background"
	"millrace/sim"
)

// TestRegisterWaitsForQuorum registers a node while the controller quorum is down for minutes. Register must wait until
// the quorum returns or the startup is cancelled.
func TestRegisterWaitsForQuorum(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		if err := c.Drive(func(h host.Host) error { return registerAlone(c, h, seed%2 > 0) }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func registerAlone(c *storetest.Cluster, h host.Host, cancelled bool) error {
	cancel := make([]*host.Future[struct{}], 3)
	c.Options = func(i int, o *store.Options) {
		cancel[i] = host.NewFuture[struct{}](c.Hosts[i].Tasks)
		o.Cancel = cancel[i]
	}
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	c.Crash(1, sim.Kill)
	c.Crash(2, sim.Kill)
	s, done := c.Sets[0], host.NewFuture[error](c.Hosts[0].Tasks)
	id := s.Identity()
	c.Nodes[0].Go("start", func() {
		done.Set(s.Register(catalog.RegisterBroker{
			Node: id.Node, Directory: id.Directory, Incarnation: id.Incarnation, Boots: id.Boots, Lanes: 3,
		}))
	})
	h.Clock.Sleep(3 * time.Minute)
	if err, ended := done.Try(); ended {
		return fmt.Errorf("got %w, want Register to keep waiting", err)
	}
	if c.Nodes[0].Said("still waiting for the controller quorum; a majority of the voters must be running") < 10 {
		return errors.New("the log does not say what the node waits for")
	}
	if cancelled {
		c.Nodes[0].Go("cancel", func() { cancel[0].Set(struct{}{}) })
		if err := storetest.Until(h, time.Second, "Register returns", func() bool {
			_, ended := done.Try()
			return ended
		}); err != nil {
			return err
		}
		if err, _ := done.Try(); !errors.Is(err, background.ErrStopped) {
			return fmt.Errorf("after Cancel: got %w, want background.ErrStopped", err)
		}
		return nil
	}
	if err := c.Up(h, 1, 2); err != nil {
		return err
	}
	if err := c.Wait(0, done); err != nil {
		return err
	}
	if b, _ := s.Catalog().Broker(id.Node); b.Lanes != 3 {
		return fmt.Errorf("got registration %+v, want 3 lanes", b)
	}
	return nil
}
