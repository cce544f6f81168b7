package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/wal"
)

// TestAChangeWhoseAnswerIsLost partitions the active controller while it proposes its own registration. It later
// catches up by a snapshot, which does not reveal the proposal's outcome, so it must retry.
func TestAChangeWhoseAnswerIsLost(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 5, 1) {
		if err := runOutcomeLost(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func runOutcomeLost(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = func(_ int, o *store.Options) {
		o.WAL = wal.Options{FileSize: 64 << 10, FirstFileSize: 64 << 10, MaxBytes: 256 << 10}
	}
	return c.Drive(func(h host.Host) error { return loseOutcome(c, h) })
}

func loseOutcome(c *storetest.Cluster, h host.Host) error {
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	leader := c.Sets[0].Controller()
	cut, other := int(leader)-1, int(leader)%3
	for i, n := range c.Nodes {
		if i != cut {
			c.World.Cut(n, c.Nodes[cut])
			c.World.Cut(c.Nodes[cut], n)
		}
	}
	if !c.Sets[cut].CatalogShard().Status().Serving {
		return errors.New("the node that is cut off does not lead the catalog")
	}
	done := host.NewFuture[error](c.Hosts[cut].Tasks)
	c.Nodes[cut].Go("register", func() { done.Set(storetest.Register(c.Hosts[cut], c.Sets[cut])) })
	if err := storetest.Until(h, 10*time.Second, "another node leads", func() bool {
		now := c.Sets[other].Controller()
		return now >= 0 && now != leader
	}); err != nil {
		return err
	}
	for i := range 20 {
		large := catalog.SetConfigs{
			Type: catalog.ResourceBroker, Changes: []catalog.ConfigChange{{Name: "x", Value: strings.Repeat("x", 20_000+i)}},
		}
		if r, err := c.Change(h, other, large); err != nil || r.Error != wire.ErrNone {
			return fmt.Errorf("change %d: %v %w", i, r, err)
		}
	}
	for i, n := range c.Nodes {
		if i != cut {
			c.World.ResetAll(n, c.Nodes[cut]) // drop the entries in flight, so that a snapshot is needed
			c.World.Heal(n, c.Nodes[cut])
			c.World.Heal(c.Nodes[cut], n)
		}
	}
	if err := c.Wait(cut, done); err != nil {
		return err
	}
	if c.Sets[cut].Metrics().Snapshots.Load() == 0 {
		return errors.New("got no snapshot, want the node to catch up by one")
	}
	return nil
}
