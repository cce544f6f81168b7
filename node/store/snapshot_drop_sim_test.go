package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/sim"
)

// runSnapshotDrop deletes a topic while node 3 is down, for so long that the node learns of it by a snapshot.
func runSnapshotDrop(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = func(i int, o *store.Options) {
		storetest.ShortTimeouts(i, o)
		o.WAL.MaxBytes = 4 * o.WAL.FileSize
		if i == 2 {
			o.CheckpointEvery = time.Hour
		}
	}
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		topics := map[string]*catalog.Topic{}
		for _, name := range []string{"kept", "deleted"} {
			create := catalog.CreateTopic{ID: catalog.ID{name[0]}, Name: name, Assignments: [][]int32{{1, 2, 3}}}
			r, err := c.Change(h, 0, create)
			if err != nil || !storetest.Succeeded(r) {
				return fmt.Errorf("create the topic: got %v, %w; want success", r, err)
			}
			topics[name] = r.Topic
		}
		h.Clock.Sleep(time.Second)
		c.Crash(2, sim.Kill)
		for range 600 {
			if err := c.Produce(h, c.Sets[0], topics["deleted"], 0, strings.Repeat("x", 4000)); err != nil {
				return err
			}
		}
		if r, err := c.Change(h, 0, catalog.DeleteTopic{Name: "deleted"}); err != nil || !storetest.Succeeded(r) {
			return fmt.Errorf("delete the topic: got %v, %w; want success", r, err)
		}
		h.Clock.Sleep(5 * time.Second)
		if err := c.Up(h, 2); err != nil {
			return err
		}
		h.Clock.Sleep(2 * time.Second)
		return c.On(h, 2, func(h host.Host, s *store.Set) error {
			dirs, err := h.Disk.List(shard.PartitionsDir)
			deleted := partition.ID{Topic: topics["deleted"].ID}.String() + "/"
			if n := s.Metrics().Snapshots.Load(); err != nil || n == 0 || slices.Contains(dirs, deleted) {
				return fmt.Errorf("got %d snapshots and the directories %q, %v; want a snapshot, and no %s",
					n, dirs, err, deleted)
			}
			return nil
		})
	})
}

func TestPartitionsThatASnapshotDropsAreDeletedAtOnce(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 3, 1) {
		if err := runSnapshotDrop(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
