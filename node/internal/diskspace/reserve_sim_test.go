package diskspace_test

import (
	"fmt"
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
	"millrace/wal"
)

// reserveOptions returns options with the default WAL size and space thresholds, which scale with the disk.
func reserveOptions() store.Options {
	o := storetest.SmallOptions()
	o.WAL, o.ReserveHigh, o.ReserveLow = wal.Options{}, 0, 0
	return o
}

// TestStartOnADiskThatSomethingElseFilled kills a node under load and fills its disk completely. Despite further kills
// it must start, have all acknowledged records, and free space when a topic is deleted.
func TestStartOnADiskThatSomethingElseFilled(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 20, 2) {
		if err := runReserve(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runReserve(seed uint64) error {
	w := sim.New(seed, sim.Options{Limit: 30 * time.Minute})
	defer w.Close()
	d, n := w.Draws("reserve"), w.AddNode("n")
	n.SetCapacity(64 << 20)
	sent := 0
	kills := d.Between(1, 3)
	var again func()
	again = func() {
		n.Crash(sim.Pick(d, sim.Kill, sim.Power))
		n.Boot(func(h host.Host) {
			s, err := store.Open(h, reserveOptions())
			if err != nil {
				w.Fail(fmt.Errorf("start on a full disk: %w", err))
				return
			}
			kills--
			if kills > 0 {
				w.After(time.Duration(d.Skewed(1, int64(3*time.Second))), again)
				h.Clock.Sleep(time.Hour)
			}
			if err := deleteOnFull(h, s, sent); err != nil {
				w.Fail(err)
			}
			w.Stop()
		})
	}
	n.Boot(func(h host.Host) {
		s, err := store.Open(h, reserveOptions())
		var topic *catalog.Topic
		if err == nil {
			topic, err = storetest.MakeTopic(h, s, "events", 2)
		}
		if err != nil {
			w.Fail(err)
			return
		}
		h.Clock.Sleep(3 * time.Second)
		w.After(time.Duration(d.Skewed(1_000_000, int64(3*time.Second))), func() {
			n.SetCapacity(n.Used()) // another program has taken all free space
			again()
		})
		for range 10_000 {
			p, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{}, strings.Repeat("x", 2000))
			if err != nil {
				w.Fail(err)
				return
			}
			if r := p.Get(); r.Error != wire.ErrNone {
				h.Clock.Sleep(time.Hour)
			}
			sent++
			h.Clock.Sleep(time.Duration(d.Skewed(1, 2_000_000)))
		}
		h.Clock.Sleep(time.Hour)
	})
	return w.Run()
}

func deleteOnFull(h host.Host, s *store.Set, sent int) error {
	topic, ok := s.Catalog().Topic("events")
	if !ok || !s.AwaitTopic(topic, storetest.Deadline(h)) {
		return fmt.Errorf("the topic is gone")
	}
	if got, err := storetest.Values(s, topic, 0); err != nil || len(got) < sent {
		return fmt.Errorf("got %d values, want %d: %w", len(got), sent, err)
	}
	if r := s.Change(catalog.DeleteTopic{Name: "events"}, storetest.Deadline(h)); r.Error != wire.ErrNone {
		return fmt.Errorf("delete: got %+v, want success", r)
	}
	usage, err := h.Disk.Usage()
	if err != nil {
		return err
	}
	log := s.WAL().Pressure().Usable
	return storetest.Until(h, time.Minute, "room after the deletion", func() bool {
		after, err := h.Disk.Usage()
		grown := max(s.WAL().Pressure().Usable-log, 0) // the next WAL file can be larger than a few records
		return err == nil && after.Free+grown > usage.Free+int64(sent*1000)
	})
}
