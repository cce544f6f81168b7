package store

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store/internal/background"
	"millrace/sim"
)

// TestRegisterWaitsForQuorum registers a node while the controller quorum is down for minutes. Register must wait until
// the quorum returns or the startup is cancelled.
func TestRegisterWaitsForQuorum(t *testing.T) {
	for seed := range seedCount(4, 1) {
		c := newClusterWorld(seed, 3, clusterLimit)
		if err := c.drive(func(h host.Host) error { return c.registerAlone(h, seed%2 > 0) }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func (c *clusterWorld) registerAlone(h host.Host, cancelled bool) error {
	cancel := make([]*host.Future[struct{}], 3)
	c.options = func(i int, o *Options) {
		cancel[i] = host.NewFuture[struct{}](c.hosts[i].Tasks)
		o.Cancel = cancel[i]
	}
	if err := c.up(h, 0, 1, 2); err != nil {
		return err
	}
	c.crash(1, sim.Kill)
	c.crash(2, sim.Kill)
	s, done := c.sets[0], host.NewFuture[error](c.hosts[0].Tasks)
	id := s.Identity()
	c.nodes[0].Go("start", func() {
		done.Set(s.Register(catalog.RegisterBroker{
			Node: id.Node, Directory: id.Directory, Incarnation: id.Incarnation, Boots: id.Boots, Lanes: 3,
		}))
	})
	h.Clock.Sleep(3 * time.Minute)
	if err, ended := done.Try(); ended {
		return fmt.Errorf("got %w, want Register to keep waiting", err)
	}
	if c.nodes[0].Said("still waiting for the controller quorum; a majority of the voters must be running") < 10 {
		return errors.New("the log does not say what the node waits for")
	}
	if cancelled {
		c.nodes[0].Go("cancel", func() { cancel[0].Set(struct{}{}) })
		if err := until(h, time.Second, "Register returns", func() bool {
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
	if err := c.up(h, 1, 2); err != nil {
		return err
	}
	if err := c.wait(0, done); err != nil {
		return err
	}
	if b, _ := s.Catalog().Broker(id.Node); b.Lanes != 3 {
		return fmt.Errorf("got registration %+v, want 3 lanes", b)
	}
	return nil
}
