package store_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/catalogtest"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/sim"
	"millrace/wal"
)

func TestAConfigChangeVisitsOnlyTheTopicsThatItAffects(t *testing.T) {
	visits := make([]int, 3)
	count := func(i int, o *store.Options) {
		o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings {
			visits[i]++
			return shard.DefaultSettings()
		}
	}
	err := onThreeNodes(0, count, func(_ *storetest.Cluster, s *store.Set) error {
		if _, err := mustChangeAll(s, creations(30, 1)); err != nil {
			return err
		}
		s.Moves.Host.Clock.Sleep(2 * time.Second)
		for _, c := range []struct {
			kind       catalog.ResourceType
			name, want string
		}{
			{catalog.ResourceGroup, "g", "[0 0 0]"}, {catalog.ResourceBroker, "2", "[0 0 0]"},
			{catalog.ResourceBroker, "1", "[30 0 0]"}, {catalog.ResourceBroker, "", "[30 0 0]"},
		} {
			clear(visits)
			r := s.Change(catalog.SetConfigs{Type: c.kind, Name: c.name,
				Changes: []catalog.ConfigChange{{Name: "x", Value: "1"}}}, storetest.Deadline(s.Moves.Host))
			s.Moves.Host.Clock.Sleep(300 * time.Millisecond)
			if got := fmt.Sprint(visits); got != c.want || r.Error != 0 {
				return fmt.Errorf("resource %d %q: got %v and %s topics by broker, want %s", c.kind, c.name, r.Error, got, c.want)
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// BenchmarkScale runs three simulated nodes whose metadata lists 100 other brokers with all the partitions. It measures
// the real time that the simulation takes to start a node, which is CPU time without any waiting.
func BenchmarkScale(b *testing.B) {
	for _, partitions := range []int{100_000, 1_000_000} {
		for _, from := range []string{"snapshot", "checkpoint"} {
			b.Run(fmt.Sprint(partitions, "/", from), func(b *testing.B) {
				b.StopTimer()
				for range b.N {
					c := storetest.NewCluster(1, 3, time.Hour)
					c.Options = func(i int, o *store.Options) {
						c.Hosts[i].Tasks = uncheckedTasks{c.Hosts[i].Tasks}
						o.WAL, o.SessionTimeout = wal.Options{}, time.Hour // the listed brokers send no heartbeats
						o.ShardLimits.Window = 64 << 10                    // so that 10,000 missed entries need a snapshot
					}
					if err := c.Drive(func(h host.Host) error {
						return startAtScale(c, b, h, partitions, from == "snapshot")
					}); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// uncheckedTasks turns off the invariant checks, which visit every record of the WAL after each write.
type uncheckedTasks struct{ host.Tasks }

// openUnregistered starts nodes without registering them, so that they get no partitions.
func openUnregistered(c *storetest.Cluster, h host.Host, topics int, nodes ...int) error {
	for _, i := range nodes {
		c.Boot(i, nil)
	}
	for _, i := range nodes {
		if err := storetest.Until(h, time.Minute, "all topics", func() bool {
			return c.Sets[i] != nil && c.Sets[i].Catalog().Topics.Len() == topics
		}); err != nil {
			return fmt.Errorf("node %d: %w (start: %v)", i+1, err, c.Errs[i])
		}
	}
	return nil
}

func startAtScale(c *storetest.Cluster, b *testing.B, h host.Host, partitions int, snapshot bool) error {
	if err := openUnregistered(c, h, 0, 0, 1, 2); err != nil {
		return err
	}
	c.Crash(2, sim.Kill)
	topics := partitions / catalogtest.TopicPartitions
	var brokers, create []store.Proposal
	for node := range int32(100) {
		brokers = append(brokers, store.Proposal{Command: catalogtest.Register(node + 10)})
	}
	for n := range topics {
		create = append(create, store.Proposal{Command: catalogtest.Create(catalogtest.Name(n))})
	}
	for _, proposals := range [][]store.Proposal{brokers, create} {
		if err := inTaskOf(c, 0, func(s *store.Set) error {
			_, err := mustChangeAll(s, proposals)
			return err
		}); err != nil {
			return err
		}
	}
	h.Clock.Sleep(time.Second)
	for i := range 2 {
		if err := inTaskOf(c, i, func(s *store.Set) error { return s.Checkpoint() }); err != nil {
			return err
		}
	}
	if !snapshot { // the node restarts from the checkpoint that it wrote for the snapshot
		if err := openUnregistered(c, h, topics, 2); err != nil {
			return err
		}
		c.Crash(2, sim.Power)
	}
	b.StartTimer()
	err := openUnregistered(c, h, topics, 2)
	b.StopTimer()
	if err == nil && (c.Sets[2].Metrics().Snapshots.Load() > 0) != snapshot {
		return fmt.Errorf("got %d snapshots, want any: %v", c.Sets[2].Metrics().Snapshots.Load(), snapshot)
	}
	return err
}
