package cleaning_test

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
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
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
	seeds := storetest.SeedCount(testing.Short(), *cleanSeeds, 1)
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
	*storetest.TopicCluster
	count         int
	runs, removed int64
}

func runCompacted(seed uint64) (*cleanWorld, error) {
	w := &cleanWorld{TopicCluster: storetest.NewTopicCluster(seed, 60*time.Minute)}
	retention := sim.Pick(w.Draws, int64(0), 500, 3000, 30000)
	memory := sim.Pick(w.Draws, int64(0), 24*30)
	threads := sim.Pick(w.Draws, 1, 2)
	w.Options = compacting(retention, memory, threads)
	return w, w.Drive(func(h host.Host) error { return w.run(h) })
}

// compacting returns options under which all topics are compacted frequently.
func compacting(retention, memory int64, threads int) func(int, *store.Options) {
	return func(_ int, o *store.Options) {
		o.WAL.MaxBytes = 1 << 20
		o.ScrubEvery, o.ScrubRate = 2*time.Second, 1<<20
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 { return 2 << 20 }
		o.Cleaning = func(*catalog.Image) store.CompactionOptions {
			return store.CompactionOptions{
				Every: 300 * time.Millisecond, Rate: 1 << 20, Memory: memory, Threads: threads,
			}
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
	if err := w.Up(h, 0, 1, 2); err != nil {
		return err
	}
	if err := w.CreateTopic(h); err != nil {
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
	if err := w.keyedLoad(h, w.Draws.Between(10, 60)); err != nil {
		return err
	}
	away := int(w.Draws.Between(0, 2))
	w.collectCounters(away)
	w.Crash(away, sim.Pick(w.Draws, sim.Kill, sim.Power))
	if w.Draws.Between(0, 2) == 0 { // the first read after the restart detects this corruption
		w.Nodes[away].Rot(storetest.IsSegment)
	}
	if err := w.keyedLoad(h, w.Draws.Between(20, 150)); err != nil {
		return err
	}
	h.Clock.Sleep(time.Duration(w.Draws.Between(0, int64(10*time.Second)))) // let the other nodes compact
	if err := w.Up(h, away); err != nil {
		return err
	}
	for w.Draws.Between(0, 1) == 0 { // another power loss, possibly during a repair or compaction
		h.Clock.Sleep(time.Duration(w.Draws.Between(0, int64(2*time.Second))))
		again := int(w.Draws.Between(0, 2))
		w.collectCounters(again)
		w.Crash(again, sim.Power)
		if err := w.keyedLoad(h, w.Draws.Between(1, 10)); err != nil {
			return err
		}
		if err := w.Up(h, again); err != nil {
			return err
		}
	}
	if w.Draws.Between(0, 2) == 0 {
		w.Nodes[w.AnyNode()].Rot(storetest.IsSegment)
		h.Clock.Sleep(6 * time.Second)
	}
	return w.agreeOnKeys(h)
}

// collectCounters adds a node's compaction counters to the totals. Call it before a crash, which resets them.
func (w *cleanWorld) collectCounters(i int) {
	if s := w.Sets[i]; s != nil {
		_ = w.On(w.Driver, i, func(_ host.Host, s *store.Set) error {
			w.runs += s.Cleaner.Counters().Runs.Load()
			w.removed += s.Cleaner.Counters().Removed.Load()
			return nil
		})
	}
}

// keyedLoad appends values and tombstones for a small set of keys, one at a time.
func (w *cleanWorld) keyedLoad(h host.Host, batches int64) error {
	for range batches {
		p := int(w.Draws.Between(0, int64(len(w.Acked)-1)))
		value := fmt.Sprintf("key-%d=", w.Draws.Skewed(1, 40))
		if w.Draws.Between(0, 3) > 0 {
			value += fmt.Sprint(w.count) + strings.Repeat("x", int(w.Draws.Between(0, 5000)))
		}
		w.count++
		i := w.AnyNode()
		if err := w.On(h, i, func(h host.Host, s *store.Set) error {
			return w.Produce(h, s, w.Topic, p, value)
		}); err != nil {
			return err
		}
		w.Acked[p] = append(w.Acked[p], value)
	}
	return nil
}

// agreeOnKeys waits until every replica is complete, and compares the last values of their keys.
func (w *cleanWorld) agreeOnKeys(h host.Host) error {
	err := storetest.Until(h, 3*time.Minute, "all replicas are whole", func() bool {
		for p := range w.Acked {
			for i := range w.Sets {
				l, first := w.Log(i, p), w.Log(0, p)
				if l == nil || first == nil || !l.Whole() || l.View().End != first.View().End {
					return false
				}
			}
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("%w: %s", err, w.Describe())
	}
	return w.CompareAll(h, w.compareKeys)
}

func (w *cleanWorld) compareKeys(h host.Host, p int) error {
	want := map[string]string{}
	for _, value := range w.Acked[p] {
		key, rest, _ := strings.Cut(value, "=")
		want[key] = value
		if rest == "" {
			delete(want, key)
		}
	}
	known := map[int64]string{}
	for i := range w.Sets {
		got := map[string]string{}
		err := w.On(h, i, func(_ host.Host, _ *store.Set) error { return storetest.ReadKeys(w.Log(i, p), known, got) })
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

// TestCleanerIdlesWhileAReplicaIsOffline checks that a partition is not compacted over and over while an offline
// replica prevents the removal of its tombstones.
func TestCleanerIdlesWhileAReplicaIsOffline(t *testing.T) {
	w := &cleanWorld{TopicCluster: storetest.NewTopicCluster(1, 10*time.Minute)}
	w.Options = compacting(500, 0, 1)
	counters := func() (runs, removed int64) {
		w.runs, w.removed = 0, 0
		w.collectCounters(0)
		return w.runs, w.removed
	}
	err := w.Drive(func(h host.Host) error {
		if err := errors.Join(w.Up(h, 0, 1, 2), w.CreateTopic(h)); err != nil {
			return err
		}
		w.Crash(2, sim.Kill)
		if err := w.keyedLoad(h, 150); err != nil {
			return err
		}
		h.Clock.Sleep(20 * time.Second)
		runs, removed := counters()
		h.Clock.Sleep(20 * time.Second)
		if later, _ := counters(); later != runs {
			return fmt.Errorf("got %d compactions with nothing to remove, want 0", later-runs)
		}
		if err := w.Up(h, 2); err != nil {
			return err
		}
		return storetest.Until(h, time.Minute, "tombstones go", func() bool {
			_, now := counters()
			return now > removed
		})
	})
	if err != nil {
		t.Error(err)
	}
}
