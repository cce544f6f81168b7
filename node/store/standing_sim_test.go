package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/sim"
)

// TestEmptyShardsDoNotBlockReadiness deletes a topic with two replicas and stops one of their nodes. After a restart
// the other must be ready, although its empty shard has no quorum.
func TestEmptyShardsDoNotBlockReadiness(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 2, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		if err := c.Drive(func(h host.Host) error { return emptied(c, h) }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func emptied(c *storetest.Cluster, h host.Host) error {
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	create := catalog.CreateTopic{ID: catalog.ID{7}, Name: "t", Assignments: [][]int32{{1, 2}}}
	for _, command := range []catalog.Command{create, catalog.DeleteTopic{Name: "t"}} {
		if r, err := c.Change(h, 2, command); err != nil || r.Error != wire.ErrNone {
			return errors.Join(err, fmt.Errorf("%T: %s", command, r.Message))
		}
		if err := storetest.Until(h, time.Minute, "node 1 is in sync", func() bool {
			return c.Sets[0].Readiness().Behind == 0
		}); err != nil {
			return err
		}
	}
	c.Crash(1, sim.Power)
	c.Crash(0, sim.Kill)
	if err := c.Up(h, 0); err != nil {
		return err
	}
	if c.Sets[0].Moves.Shards.Load().Len() < 2 {
		return errors.New("got no data shard, want the empty one to remain")
	}
	return storetest.Until(h, time.Minute, "node 1 is in sync again", func() bool {
		return c.Sets[0].Readiness().Behind == 0
	})
}
