package store_test

import (
	"fmt"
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

// TestDeletedTopicsLeaveNothing cuts the power after a topic is deleted but before its partitions are dropped. The next
// start must drop them, even those that a shard replays from the WAL after the catalog is ready.
func TestDeletedTopicsLeaveNothing(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 40, 2) {
		w := sim.New(seed, sim.Options{})
		n := w.AddNode("n")
		n.Boot(func(h host.Host) {
			if err := deleteTopic(h); err != nil {
				w.Fail(err)
			}
			w.After(0, func() {
				n.Crash(sim.Power)
				n.Boot(func(h host.Host) {
					if err := checkPartitionsDropped(h); err != nil {
						w.Fail(err)
					}
					w.Stop()
				})
			})
			h.Clock.Sleep(time.Hour)
		})
		err := w.Run()
		w.Close()
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func deleteTopic(h host.Host) error {
	s, err := store.Open(h, storetest.SmallOptions())
	if err != nil {
		return err
	}
	topic, err := storetest.MakeTopic(h, s, "events", 2)
	if err != nil {
		return err
	}
	for range 20 { // entries for the next start to replay
		p, err := storetest.Send(s, topic, 1, -1, partitiontest.Producer{}, "value")
		if err != nil {
			return err
		}
		p.Get()
	}
	if r := s.Change(catalog.DeleteTopic{Name: "events"}, storetest.Deadline(h)); r.Error != wire.ErrNone {
		return fmt.Errorf("delete: %d %s", r.Error, r.Message)
	}
	return nil
}

func checkPartitionsDropped(h host.Host) error {
	s, err := store.Open(h, storetest.SmallOptions())
	if err != nil {
		return err
	}
	h.Clock.Sleep(5 * time.Second)
	for _, shard := range s.Moves.Shards.Load().All {
		for k := range shard.Places() {
			if _, ok := s.Catalog().TopicByID(k.Topic); !ok {
				return fmt.Errorf("shard %d still has partition %d of a topic that was deleted", shard.ID(), k.Index)
			}
		}
	}
	return s.Close()
}
