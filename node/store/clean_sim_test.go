package store

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

var (
	cleanFirst = flag.Uint64("clean.first", 0, "the first seed of TestCompactedReplicas")
	cleanSeeds = flag.Uint64("clean.seeds", 4, "the number of seeds of TestCompactedReplicas")
)

// TestCompactedReplicas writes to a compacted topic on three nodes, with long outages, power losses during compaction
// and repair, and corrupt segments. Replicas must agree on every offset that they share, and end with the last
// acknowledged value of each key. Removing a tombstone must never resurrect a value.
func TestCompactedReplicas(t *testing.T) {
	seeds := seedCount(*cleanSeeds, 1)
	runs, removed := int64(0), int64(0)
	for seed := *cleanFirst; seed < *cleanFirst+seeds; seed++ {
		w, err := runCompacted(seed)
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		runs, removed = runs+w.runs, removed+w.removed
	}
	t.Logf("%d compactions removed %d records", runs, removed)
	if runs == 0 || removed == 0 {
		t.Errorf("got %d compactions and %d removed records, want both > 0", runs, removed)
	}
}

type cleanWorld struct {
	*fillWorld
	runs, removed int64
}

func runCompacted(seed uint64) (*cleanWorld, error) {
	c := newClusterWorld(seed, 3, 60*time.Minute)
	w := &cleanWorld{fillWorld: &fillWorld{clusterWorld: c, d: c.world.Draws("filling")}}
	retention := sim.Pick(w.d, int64(0), 500, 3000, 30000)
	memory := sim.Pick(w.d, int64(0), 24*30)
	threads := sim.Pick(w.d, 1, 2)
	c.options = compacting(retention, memory, threads)
	return w, c.drive(func(h host.Host) error { return w.run(h) })
}

// compacting returns options under which all topics are compacted frequently.
func compacting(retention, memory int64, threads int) func(int, *Options) {
	return func(_ int, o *Options) {
		o.WAL.MaxBytes = 1 << 20
		o.ScrubEvery, o.ScrubRate = 2*time.Second, 1<<20
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 { return 2 << 20 }
		o.Cleaning = func(*catalog.Image) CompactionOptions {
			return CompactionOptions{Every: 300 * time.Millisecond, Rate: 1 << 20, Memory: memory, Threads: threads}
		}
		o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings {
			s := shard.DefaultSettings()
			s.Roll.SegmentBytes = 8 << 10
			s.Retention.RetentionMs = -1
			s.Compaction = &partition.CompactionConfig{
				MinDirtyRatio: 0.1, DeleteRetentionMs: retention, SegmentBytes: 32 << 10,
			}
			return s
		}
	}
}

func (w *cleanWorld) run(h host.Host) error {
	if err := w.up(h, 0, 1, 2); err != nil {
		return err
	}
	if err := w.makeTopic(h); err != nil {
		return err
	}
	for round := range 5 {
		if err := w.round(h); err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
	}
	return nil
}

// round produces records while a random node goes down and returns, and then compares the replicas.
func (w *cleanWorld) round(h host.Host) error {
	if err := w.keyedLoad(h, w.d.Between(10, 60)); err != nil {
		return err
	}
	away := int(w.d.Between(0, 2))
	w.collectCounters(away)
	w.crash(away, sim.Pick(w.d, sim.Kill, sim.Power))
	if w.d.Between(0, 2) == 0 { // the first read after the restart detects this corruption
		w.nodes[away].Rot(segments)
	}
	if err := w.keyedLoad(h, w.d.Between(20, 150)); err != nil {
		return err
	}
	h.Clock.Sleep(time.Duration(w.d.Between(0, int64(10*time.Second)))) // let the other nodes compact
	if err := w.up(h, away); err != nil {
		return err
	}
	for w.d.Between(0, 1) == 0 { // another power loss, possibly during a repair or compaction
		h.Clock.Sleep(time.Duration(w.d.Between(0, int64(2*time.Second))))
		again := int(w.d.Between(0, 2))
		w.collectCounters(again)
		w.crash(again, sim.Power)
		if err := w.keyedLoad(h, w.d.Between(1, 10)); err != nil {
			return err
		}
		if err := w.up(h, again); err != nil {
			return err
		}
	}
	if w.d.Between(0, 2) == 0 {
		w.nodes[w.anyNode()].Rot(segments)
		h.Clock.Sleep(6 * time.Second)
	}
	return w.agreeOnKeys(h)
}

// collectCounters adds a node's compaction counters to the totals. Call it before a crash, which resets them.
func (w *cleanWorld) collectCounters(i int) {
	if s := w.sets[i]; s != nil {
		_ = w.on(w.driver, i, func(_ host.Host, s *Set) error {
			w.runs += s.Cleaner.Counters().Runs.Load()
			w.removed += s.Cleaner.Counters().Removed.Load()
			return nil
		})
	}
}

// keyedLoad appends values and tombstones for a small set of keys, one at a time.
func (w *cleanWorld) keyedLoad(h host.Host, batches int64) error {
	for range batches {
		p := int(w.d.Between(0, int64(len(w.acked)-1)))
		value := fmt.Sprintf("key-%d=", w.d.Skewed(1, 40))
		if w.d.Between(0, 3) > 0 {
			value += fmt.Sprint(w.count) + strings.Repeat("x", int(w.d.Between(0, 5000)))
		}
		w.count++
		i := w.anyNode()
		if err := w.on(h, i, func(h host.Host, s *Set) error { return w.produce(h, s, w.topic, p, value) }); err != nil {
			return err
		}
		w.acked[p] = append(w.acked[p], value)
	}
	return nil
}

// agreeOnKeys waits until every replica is complete, and compares the last values of their keys.
func (w *cleanWorld) agreeOnKeys(h host.Host) error {
	err := until(h, 3*time.Minute, "all replicas are whole", func() bool {
		for p := range w.acked {
			for i := range w.sets {
				l, first := w.log(i, p), w.log(0, p)
				if l == nil || first == nil || !l.Whole() || l.View().End != first.View().End {
					return false
				}
			}
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("%w: %s", err, w.describe())
	}
	return w.compareAll(h, w.compareKeys)
}

func (w *cleanWorld) compareKeys(h host.Host, p int) error {
	want := map[string]string{}
	for _, value := range w.acked[p] {
		key, rest, _ := strings.Cut(value, "=")
		want[key] = value
		if rest == "" {
			delete(want, key)
		}
	}
	known := map[int64]string{}
	for i := range w.sets {
		got := map[string]string{}
		err := w.on(h, i, func(_ host.Host, _ *Set) error { return w.readKeys(w.log(i, p), known, got) })
		if err != nil {
			return fmt.Errorf("node %d: %w", i+1, err)
		}
		for key, value := range want {
			if got[key] != value {
				return fmt.Errorf("node %d: last value of %s: got %.20q, want %.20q", i+1, key, got[key], value)
			}
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("node %d: got %d keys, want %d", i+1, len(got), len(want))
		}
	}
	return nil
}

// readKeys reads a log, and stores the last value of each key in into. It fails if a record differs from the one that
// known has for its offset.
func (w *cleanWorld) readKeys(l *partition.Log, known map[int64]string, into map[string]string) error {
	v, last := l.View(), int64(-1)
	for next := v.LogStart; next < v.End; {
		r, err := l.Read(next, 64<<10, true)
		if err != nil {
			return err
		}
		var b []byte
		if r.Bytes > 0 {
			b, err = partitiontest.Bytes(r)
		}
		next = r.Next
		r.Release()
		if err != nil {
			return err
		}
		err = batch.Batches(b, func(h *batch.Header, one []byte) error {
			if err := batch.CheckCRC(one); err != nil {
				return err
			}
			records, err := batch.Read(one, nil, 1<<20)
			if err != nil {
				return err
			}
			var record batch.Record
			for records.Next(&record) {
				as := fmt.Sprintf("%d %d %s=%s", h.LeaderEpoch, record.Timestamp, record.Key, record.Value)
				if previous, ok := known[record.Offset]; (ok && previous != as) || record.Offset <= last {
					return fmt.Errorf("offset %d, after %d, is %.60s, elsewhere it is %.60s",
						record.Offset, last, as, previous)
				}
				known[record.Offset], last = as, record.Offset
				into[string(record.Key)] = string(record.Value)
				if record.Value == nil {
					delete(into, string(record.Key))
				}
			}
			return records.Err()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// TestCleanerIdlesWhileAReplicaIsOffline checks that a partition is not compacted over and over while an offline
// replica prevents the removal of its tombstones.
func TestCleanerIdlesWhileAReplicaIsOffline(t *testing.T) {
	c := newClusterWorld(1, 3, 10*time.Minute)
	w := &cleanWorld{fillWorld: &fillWorld{clusterWorld: c, d: c.world.Draws("filling")}}
	c.options = compacting(500, 0, 1)
	counters := func() (runs, removed int64) {
		w.runs, w.removed = 0, 0
		w.collectCounters(0)
		return w.runs, w.removed
	}
	err := c.drive(func(h host.Host) error {
		if err := errors.Join(w.up(h, 0, 1, 2), w.makeTopic(h)); err != nil {
			return err
		}
		w.crash(2, sim.Kill)
		if err := w.keyedLoad(h, 150); err != nil {
			return err
		}
		h.Clock.Sleep(20 * time.Second)
		runs, removed := counters()
		h.Clock.Sleep(20 * time.Second)
		if later, _ := counters(); later != runs {
			return fmt.Errorf("got %d compactions with nothing to remove, want 0", later-runs)
		}
		if err := w.up(h, 2); err != nil {
			return err
		}
		return until(h, time.Minute, "tombstones go", func() bool {
			_, now := counters()
			return now > removed
		})
	})
	if err != nil {
		t.Error(err)
	}
}
