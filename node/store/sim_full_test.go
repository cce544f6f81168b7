package store_test

import (
	"errors"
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
)

// TestCloseWithoutRoomForTheLog stops a node whose write-ahead log waits for a file that does not fit on the disk.
func TestCloseWithoutRoomForTheLog(t *testing.T) {
	w := sim.New(1, sim.Options{Limit: 30 * time.Minute})
	n := w.AddNode("n")
	n.Boot(func(h host.Host) {
		o := storetest.SmallOptions()
		o.CheckpointBytes, o.CheckpointEvery = 1<<40, time.Hour
		s, err := store.Open(h, o)
		var topic *catalog.Topic
		if err == nil {
			topic, err = storetest.MakeTopic(h, s, "events", 1)
		}
		if err != nil {
			w.Fail(err)
			return
		}
		if err = s.Checkpoint(); err != nil {
			w.Fail(err)
			return
		}
		small, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{}, "something for the next checkpoint")
		if err != nil {
			w.Fail(err)
			return
		}
		small.Get()
		n.SetCapacity(n.Used() + 200<<10)
		large, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{}, strings.Repeat("x", 1<<20))
		if err != nil {
			w.Fail(err)
			return
		}
		if r, ok := large.GetUntil(h.Clock.Now().Add(time.Second)); ok {
			w.Fail(fmt.Errorf("got %+v for a batch that does not fit, want it to block", r))
		}
		if _, failed := s.Failed().Try(); failed {
			w.Fail(fmt.Errorf("got %v, want the node to keep running", s.Moves.Tasks.Reason()))
		}
		s.Close()
		w.Stop()
	})
	err := w.Run()
	w.Close()
	if err != nil {
		t.Fatal(err)
	}
}

// TestStartWithoutSpace cuts the power just after a topic was created, and restarts with almost no free space. The node
// must start, so that an operator can delete topics.
func TestStartWithoutSpace(t *testing.T) {
	w := sim.New(1, sim.Options{Limit: 10 * time.Minute})
	n := w.AddNode("n")
	n.Boot(func(h host.Host) {
		s, err := store.Open(h, storetest.FullOptions())
		if err == nil {
			_, err = storetest.MakeTopic(h, s, "first", 1)
		}
		if err != nil {
			w.Fail(err)
			return
		}
		c := catalog.CreateTopic{Name: "second", Partitions: 3, Replication: 1, ID: catalog.ID{1}}
		if r := s.Change(c, storetest.Deadline(h)); r.Error != wire.ErrNone {
			w.Fail(fmt.Errorf("create: %+v", r))
		}
		w.After(0, func() {
			n.Crash(sim.Power)
			n.SetCapacity(n.Used() + 400<<10)
			n.Boot(func(h host.Host) {
				s, err := store.Open(h, storetest.FullOptions())
				if err != nil {
					w.Fail(err)
					return
				}
				if r := s.Change(catalog.DeleteTopic{Name: "first"}, storetest.Deadline(h)); r.Error != wire.ErrNone {
					w.Fail(fmt.Errorf("delete: got %+v, want success", r))
				}
				if err := s.Close(); err != nil {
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
		t.Fatal(err)
	}
}

func TestReplayOntoAFullDataVolumeGivesTheRemedy(t *testing.T) {
	err := inVolumeWorld(1, twoVolumes, func(w *volumeWorld) error {
		w.options.CheckpointBytes, w.options.CheckpointEvery = 1<<30, time.Hour
		err := w.run(nil, w.serve(func(h host.Host, s *store.Set, topic *catalog.Topic) error {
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
			s, err := store.Open(h, w.options)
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
