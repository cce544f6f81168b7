package diskspace_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/partitiontest"
	"millrace/sim"
	"millrace/wal"
)

// TestADiskThatFillsFasterThanItIsLookedAt produces enough to fill the disk several times between two checks of the
// free space. The node must count unwritten data, reject writes in time, and accept them again once space is freed.
func TestADiskThatFillsFasterThanItIsLookedAt(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 30, 1) {
		w := sim.New(seed, sim.Options{Limit: 30 * time.Minute})
		n := w.AddNode("n")
		n.SetCapacity(8 << 20)
		n.Boot(func(h host.Host) {
			defer w.Stop()
			o := storetest.SmallOptions()
			o.WAL, o.ReserveHigh, o.ReserveLow = wal.Options{}, 0, 0 // use the defaults, which scale with the disk
			s, err := store.Open(h, o)
			if err != nil {
				w.Fail(err)
				return
			}
			topic, err := storetest.MakeTopic(h, s, "events", 2)
			if err != nil {
				w.Fail(err)
				return
			}
			for round := range 3 {
				var inflight []*shard.Pending
				sent := 0
				for i := range 200 { // 20 MB
					p, err := storetest.Send(s, topic, int32(i%2), -1, partitiontest.Producer{},
						strings.Repeat("x", 100_000))
					if err != nil {
						w.Fail(err)
						return
					}
					inflight = append(inflight, p)
				}
				for _, p := range inflight {
					switch r, ok := p.GetUntil(storetest.Deadline(h)); {
					case !ok:
						w.Fail(fmt.Errorf("seed %d, round %d: no answer after %d values: %v", seed, round, sent,
							s.Moves.Tasks.Reason()))
						return
					case r.Error == wire.ErrNone:
						sent++
					case r.Error != wire.ErrKafkaStorageError:
						w.Fail(fmt.Errorf("seed %d: got %+v, want success or KAFKA_STORAGE_ERROR", seed, r))
						return
					}
				}
				if sent < 10 || sent > 70 {
					w.Fail(fmt.Errorf("seed %d, round %d: got %d values of 100 KB on a disk of 8 MiB, want 10 to 70",
						seed, round, sent))
					return
				}
				for i := range int32(2) {
					at, _ := s.Lookup(topic.ID, i)
					if r, ok := at.Shard.DeleteRecords(at.ID, -1).GetUntil(storetest.Deadline(h)); !ok ||
						r.Error != wire.ErrNone {
						w.Fail(fmt.Errorf("seed %d: delete records: %+v %v", seed, r, ok))
						return
					}
				}
				h.Clock.Sleep(time.Minute)
			}
			if err := s.Close(); err != nil {
				w.Fail(err)
			}
		})
		err := w.Run()
		w.Close()
		if err != nil {
			t.Fatal(err)
		}
	}
}
