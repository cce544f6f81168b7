package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

func TestFullWALIsShared(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		if err := shareFullWALs(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// partitionOn returns the partition whose preferred leader is node i.
func partitionOn(topic *catalog.Topic, i int) int {
	return slices.IndexFunc(topic.Partitions, func(p *catalog.Partition) bool { return p.Replicas[0] == int32(i+1) })
}

// shareFullWALs keeps first one WAL full and then all, by ending the checkpoints.
func shareFullWALs(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = func(_ int, o *store.Options) { o.WAL.MaxBytes, o.PreferredEvery = 1<<20, time.Second }
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		topic, err := c.NewTopic(0, "events", 3)
		if err != nil {
			return err
		}
		h.Clock.Sleep(6 * time.Second) // for the preferred leaders
		full, value := c.Sets[0], strings.Repeat("x", 10_000)
		full.StopCheckpoints()
		follow := func() error { return c.Produce(h, full, topic, partitionOn(topic, 1), value) }
		for err == nil && !full.WAL().Pressure().Full {
			err = follow()
		}
		for range 3 {
			pending, err := storetest.Send(full, topic, int32(partitionOn(topic, 0)), -1, partitiontest.Producer{},
				value)
			for i := 0; i < 8 && err == nil; i++ {
				err = follow()
			}
			h.Clock.Sleep(time.Second)
			if err != nil {
				return err
			}
			if r, done := pending.Try(); !done || r.Error != wire.ErrNone {
				return fmt.Errorf("after 8 batches of a follower: got done %v with %v, want one of the leader", done, r)
			}
		}
		return fillAllWALs(c, h, topic, value)
	})
}

func fillAllWALs(c *storetest.Cluster, h host.Host, topic *catalog.Topic, value string) error {
	c.Sets[1].StopCheckpoints()
	c.Sets[2].StopCheckpoints()
	before := c.Sets[0].WAL().Pressure().Written
	for range 200 { // 6 MB
		for i, s := range c.Sets {
			if _, err := storetest.Send(s, topic, int32(partitionOn(topic, i)), -1, partitiontest.Producer{},
				value); err != nil {
				return err
			}
		}
		h.Clock.Sleep(50 * time.Millisecond)
	}
	if got := c.Sets[0].WAL().Pressure().Written - before; got > 3<<20 {
		return fmt.Errorf("got %d more bytes with all WALs full, want the leaders to stop", got)
	}
	if _, err := c.NewTopic(0, "created", 3); err != nil {
		return fmt.Errorf("with all WALs full: %w", err)
	}
	busy := partitionOn(topic, 1)
	err := c.On(h, 1, func(h host.Host, s *store.Set) error {
		at, _ := s.Lookup(topic.ID, int32(busy))
		if r, done := at.Shard.DeleteRecords(at.ID, 5).GetUntil(storetest.Deadline(h)); !done ||
			r.Error != wire.ErrNone {
			return fmt.Errorf("a deletion behind waiting batches: got done %v with %v, want success", done, r)
		}
		return nil
	})
	if err != nil {
		return err
	}
	c.Crash(1, sim.Kill)
	return storetest.Until(h, 10*time.Second, "a failover with all WALs full", func() bool {
		node, _, _, ok := c.Sets[0].PartitionLeader(storetest.Newest(c.Sets[0], topic), busy)
		return ok && node != 2
	})
}
