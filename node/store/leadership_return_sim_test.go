package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

func TestLeadershipReturnsAfterCatchingUp(t *testing.T) {
	if err := returnAfterCatchingUp(1); err != nil {
		t.Error(err)
	}
}

// returnAfterCatchingUp restarts a node with a slow network. It lacks nothing of the shard that it should lead, and
// megabytes of the others.
func returnAfterCatchingUp(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = func(_ int, o *store.Options) {
		o.WAL.FileSize, o.WAL.MaxBytes, o.PreferredEvery, o.EntryBytes = 1<<20, 64<<20, time.Second, 1<<10
	}
	if err := c.Nodes[2].SetHardware(sim.Hardware{Network: 800e3}); err != nil {
		return err
	}
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		s := c.Sets[0]
		topic, err := c.NewTopic(0, "events", 3)
		c.Crash(2, sim.Kill)
		for i := 0; i < 700 && err == nil; i++ {
			err = c.Produce(h, s, topic, partitionOn(topic, i%2), strings.Repeat("x", 10_000))
		}
		if err != nil {
			return err
		}
		c.Boot(2, func(h host.Host, s *store.Set) { c.Errs[2] = storetest.Register(h, s) })
		err = storetest.Until(h, time.Minute, "the return of leadership", func() bool {
			node, _, _, _ := s.PartitionLeader(storetest.Newest(s, topic), partitionOn(topic, 2))
			return node == 3
		})
		inSync := func(i int) bool {
			leader, _ := s.Leader(topic.Partitions[partitionOn(topic, i)].Shard)
			return slices.Contains(leader.InSync, 3)
		}
		if err == nil && !inSync(0) && !inSync(1) {
			return fmt.Errorf("got node 3 as a leader while it catches up with both others, want it to lead afterwards")
		}
		return err
	})
}
