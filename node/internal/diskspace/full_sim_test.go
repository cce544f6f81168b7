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
)

// TestFullDisk produces until the disk is nearly full, cuts the power, deletes the records, and produces again.
func TestFullDisk(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 10, 1) {
		w := sim.New(seed, sim.Options{Limit: 30 * time.Minute})
		n := w.AddNode("n")
		n.SetCapacity(4 << 20)
		n.Boot(func(h host.Host) {
			s, err := store.Open(h, storetest.FullOptions())
			var topic *catalog.Topic
			if err == nil {
				topic, err = storetest.MakeTopic(h, s, "events", 1)
			}
			sent := 0
			if err == nil {
				sent, err = fill(h, s, topic)
			}
			if err != nil {
				w.Fail(err)
				return
			}
			w.After(0, func() {
				n.Crash(sim.Power)
				n.Boot(func(h host.Host) {
					if err := freeSpace(h, sent); err != nil {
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

// fill produces until the disk is nearly full; it returns how many values were acknowledged.
func fill(h host.Host, s *store.Set, topic *catalog.Topic) (int, error) {
	for sent := range 5000 {
		p, err := storetest.Send(s, topic, 0, -1, partitiontest.Producer{}, strings.Repeat("x", 2000))
		if err != nil {
			return sent, err
		}
		switch r, ok := p.GetUntil(storetest.Deadline(h)); {
		case !ok:
			return sent, fmt.Errorf("value %d was not answered: %v", sent, s.Moves.Tasks.Reason())
		case r.Error == wire.ErrKafkaStorageError:
			return sent, nil
		case r.Error != wire.ErrNone:
			return sent, fmt.Errorf("value %d: %+v", sent, r)
		}
		h.Clock.Sleep(4 * time.Millisecond)
	}
	return 0, fmt.Errorf("the disk does not become full")
}

func freeSpace(h host.Host, sent int) error {
	s, err := store.Open(h, storetest.FullOptions())
	if err != nil {
		return err
	}
	topic, err := storetest.MakeTopic(h, s, "events", 1)
	if err != nil {
		return err
	}
	if got, err := storetest.Values(s, topic, 0); err != nil || len(got) != sent {
		return fmt.Errorf("got %d values, want %d: %w", len(got), sent, err)
	}
	at, _ := s.Lookup(topic.ID, 0)
	if r, ok := at.Shard.DeleteRecords(at.ID, -1).GetUntil(storetest.Deadline(h)); !ok || r.Error != wire.ErrNone {
		return fmt.Errorf("delete records: %+v %v", r, ok)
	}
	h.Clock.Sleep(5 * time.Second)
	if n, err := fill(h, s, topic); err != nil || n < sent/2 {
		return fmt.Errorf("got %d values after freeing space, want at least half of %d: %w", n, sent, err)
	}
	return s.Close()
}
