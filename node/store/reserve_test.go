package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition/partitiontest"
	"millrace/sim"
	"millrace/wal"
)

// reserveOptions returns options with the default WAL size and space thresholds, which scale with the disk.
func reserveOptions() Options {
	o := smallOptions()
	o.WAL, o.ReserveHigh, o.ReserveLow = wal.Options{}, 0, 0
	return o
}

// TestStartOnADiskThatSomethingElseFilled kills a node under load and fills its disk completely. Despite further kills
// it must start, have all acknowledged records, and free space when a topic is deleted.
func TestStartOnADiskThatSomethingElseFilled(t *testing.T) {
	for seed := range seedCount(20, 2) {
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
			s, err := Open(h, reserveOptions())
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
		s, err := Open(h, reserveOptions())
		var topic *catalog.Topic
		if err == nil {
			topic, err = makeTopic(h, s, "events", 2)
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
			p, err := send(s, topic, 0, -1, partitiontest.Producer{}, strings.Repeat("x", 2000))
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

func deleteOnFull(h host.Host, s *Set, sent int) error {
	topic, ok := s.Catalog().Topic("events")
	if !ok || !s.AwaitTopic(topic, deadline(h)) {
		return fmt.Errorf("the topic is gone")
	}
	if got, err := values(s, topic, 0); err != nil || len(got) < sent {
		return fmt.Errorf("got %d values, want %d: %w", len(got), sent, err)
	}
	if r := s.Change(catalog.DeleteTopic{Name: "events"}, deadline(h)); r.Error != wire.ErrNone {
		return fmt.Errorf("delete: got %+v, want success", r)
	}
	usage, err := h.Disk.Usage()
	if err != nil {
		return err
	}
	log := s.wal.Pressure().Usable
	return until(h, time.Minute, "room after the deletion", func() bool {
		after, err := h.Disk.Usage()
		grown := max(s.wal.Pressure().Usable-log, 0) // the next WAL file can be larger than a few records
		return err == nil && after.Free+grown > usage.Free+int64(sent*1000)
	})
}

func TestReplayOntoAFullDataVolumeGivesTheRemedy(t *testing.T) {
	err := inVolumeWorld(1, twoVolumes, func(w *volumeWorld) error {
		w.options.CheckpointBytes, w.options.CheckpointEvery = 1<<30, time.Hour
		err := w.run(nil, w.serve(func(h host.Host, s *Set, topic *catalog.Topic) error {
			if err := errors.Join(w.produce(h, s, topic, 1), s.Checkpoint()); err != nil {
				return err
			}
			w.node.HangDisk(sim.DiskWrites)
			return w.produce(h, s, topic, 100)
		}))
		if err != nil {
			return err
		}
		w.node.HangDisk(0)
		w.node.SetCapacity(w.node.Used() + 64<<10)
		err = w.run(nil, func(h host.Host) error {
			s, err := Open(h, w.options)
			if err != nil {
				return err
			}
			h.Clock.Sleep(time.Second)
			return s.Close()
		})
		if remedy := "or enlarge it, and start again"; !errors.Is(err, host.ErrNoSpace) || !strings.Contains(err.Error(), remedy) {
			return fmt.Errorf("got error %v, want %q with %q", err, host.ErrNoSpace, remedy)
		}
		w.node.SetCapacity(0)
		return w.run(nil, w.producing(1))
	})
	if err != nil {
		t.Fatal(err)
	}
}
