package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/host"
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
	c := newClusterWorld(seed, 3, clusterLimit)
	c.options = func(_ int, o *Options) {
		o.WAL.FileSize, o.WAL.MaxBytes, o.PreferredEvery, o.EntryBytes = 1<<20, 64<<20, time.Second, 1<<10
	}
	if err := c.nodes[2].SetHardware(sim.Hardware{Network: 800e3}); err != nil {
		return err
	}
	return c.drive(func(h host.Host) error {
		if err := c.up(h, 0, 1, 2); err != nil {
			return err
		}
		s := c.sets[0]
		topic, err := c.newTopic(0, "events", 3)
		c.crash(2, sim.Kill)
		for i := 0; i < 700 && err == nil; i++ {
			err = c.produce(h, s, topic, partitionOn(topic, i%2), strings.Repeat("x", 10_000))
		}
		if err != nil {
			return err
		}
		c.boot(2, func(h host.Host, s *Set) { c.errs[2] = register(h, s) })
		err = until(h, time.Minute, "the return of leadership", func() bool {
			node, _, _, _ := s.PartitionLeader(newest(s, topic), partitionOn(topic, 2))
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
