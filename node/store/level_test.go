package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

// TestUpgrade restarts the nodes of a level 1 cluster with older and newer releases, and then raises the feature level.
func TestUpgrade(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		if err := c.Drive(func(h host.Host) error { return upgrade(c, h) }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// expectLevel waits until every node, its image and its meta file are at a feature level.
func expectLevel(c *storetest.Cluster, h host.Host, want level.Level) error {
	at := func() (found []level.Level) {
		for i, s := range c.Sets {
			identity, err := datadir.ReadMeta(c.Hosts[i].Disk)
			if s == nil || err != nil {
				return nil
			}
			found = append(found, s.Level(), s.Catalog().Level(), identity.Level)
		}
		return found
	}
	err := storetest.Until(h, 10*time.Second, fmt.Sprintf("level %d", want), func() bool {
		for _, l := range at() {
			if l != want {
				return false
			}
		}
		return at() != nil
	})
	if err != nil {
		return fmt.Errorf("%w: %v", err, at())
	}
	return nil
}

func upgrade(c *storetest.Cluster, h host.Host) error {
	knows := []level.Level{level.Newest, level.Newest, level.Oldest}
	c.Options = func(i int, o *store.Options) { o.Knows = knows[i] }
	restart := func(i int, with level.Level) error {
		c.Crash(i, sim.Kill)
		knows[i] = with
		return c.Up(h, i)
	}
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	if err := expectLevel(c, h, level.Oldest); err != nil {
		return fmt.Errorf("a cluster that an older program helped to form: %w", err)
	}
	if got := c.Sets[0].SupportedLevel(3, storetest.Deadline(c.Hosts[0])); got != level.Oldest {
		return fmt.Errorf("node 3: got supported level %d, want the oldest", got)
	}
	for _, step := range []struct {
		node int
		with level.Level
	}{{0, level.Oldest}, {2, level.Newest}, {0, level.Newest}} {
		if err := restart(step.node, step.with); err != nil {
			return fmt.Errorf("node %d with a program that knows level %d: %w", step.node+1, step.with, err)
		}
		if err := expectLevel(c, h, level.Oldest); err != nil {
			return fmt.Errorf("a restart has changed the level: %w", err)
		}
	}
	for node := range int32(3) {
		if got := c.Sets[0].SupportedLevel(node+1, storetest.Deadline(c.Hosts[0])); got != level.Newest {
			return fmt.Errorf("node %d: got supported level %d, want the newest", node+1, got)
		}
	}
	if r := c.Sets[1].RaiseLevel(level.Newest, storetest.Deadline(c.Hosts[1])); r.Error != wire.ErrNone {
		return errors.New("finish: " + r.Message)
	}
	if err := expectLevel(c, h, level.Newest); err != nil {
		return err
	}
	if id := c.Sets[0].Catalog().NextProducerID; id < 1<<36 {
		return fmt.Errorf("got next producer id %d, want at least 1<<36", id)
	}
	if r := c.Sets[2].RaiseLevel(level.Oldest,
		storetest.Deadline(c.Hosts[2])); r.Error != wire.ErrInvalidUpdateVersion {
		return fmt.Errorf("lowering the level: got %+v, want INVALID_UPDATE_VERSION", r)
	}
	if err := restart(1, level.Newest); err != nil {
		return err
	}
	c.Crash(2, sim.Kill)
	knows[2] = level.Oldest
	return refusedStart(c, h, 2, fmt.Sprintf("is at feature level %d", level.Newest))
}
