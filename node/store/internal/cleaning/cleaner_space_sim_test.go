package cleaning_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/limits"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/node/store/internal/cleaning"
	"millrace/partition"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// tightDisk is a single node with a compacted topic in which every second record is superseded.
type tightDisk struct {
	h     host.Host
	node  *sim.Node
	set   *store.Set
	topic *catalog.Topic
	// paused holds the cleaner back until the test has limited the disk.
	paused bool
	// policyChanged ends the compaction of the topic, from the next change of the metadata on.
	policyChanged bool
	settings      func(*catalog.Image, *catalog.Topic) shard.Settings
}

const (
	tightHigh, tightLow = 2 << 20, 1 << 20
	tightValueBytes     = 16 << 10
	tightKeys           = 120
)

func onTightDisk(seed uint64, segmentBytes int64, run func(*tightDisk) error) error {
	w := sim.New(seed, sim.Options{Limit: 30 * time.Minute})
	defer w.Close()
	d := &tightDisk{node: w.AddNode("n"), paused: true}
	o := storetest.SmallOptions()
	o.ReserveHigh, o.ReserveLow = tightHigh, tightLow
	o.Cleaning = func(*catalog.Image) store.CompactionOptions {
		return store.CompactionOptions{Every: time.Second, Rate: 4 << 20, Paused: d.paused}
	}
	o.Settings = func(_ *catalog.Image, t *catalog.Topic) shard.Settings {
		s := shard.DefaultSettings()
		s.Roll.SegmentBytes, s.Retention.RetentionMs = segmentBytes, -1
		if t.Name == "compacted" && !d.policyChanged {
			s.Compaction = &partition.CompactionConfig{MinDirtyRatio: 0.1, SegmentBytes: segmentBytes}
		}
		return s
	}
	d.settings = o.Settings
	d.node.Boot(func(h host.Host) {
		defer w.Stop()
		d.h = h
		err := d.fill(o)
		if err == nil {
			err = run(d)
		}
		if err != nil {
			w.Fail(err)
		}
	})
	return w.Run()
}

func (d *tightDisk) fill(o store.Options) (err error) {
	if d.set, err = store.Open(d.h, o); err != nil {
		return err
	}
	if d.topic, err = storetest.MakeTopic(d.h, d.set, "compacted", 1); err != nil {
		return err
	}
	value := strings.Repeat("v", tightValueBytes)
	for key := range tightKeys {
		if err := d.produce(d.topic, fmt.Sprint(key, "=", value), "superseded="+value); err != nil {
			return err
		}
	}
	d.h.Clock.Sleep(2 * time.Second)
	return nil
}

func (d *tightDisk) produce(topic *catalog.Topic, values ...string) error {
	p, err := storetest.Send(d.set, topic, 0, -1, partitiontest.Producer{}, values...)
	if err != nil {
		return err
	}
	if r, ok := p.GetUntil(storetest.Deadline(d.h)); !ok || r.Error != wire.ErrNone {
		return fmt.Errorf("produce to %s: got %+v, want success", topic.Name, r)
	}
	return nil
}

// startWithFree limits the disk, and lets the cleaner run.
func (d *tightDisk) startWithFree(bytes int64) {
	d.node.SetCapacity(d.node.Used() + bytes)
	d.paused = false
}

func (d *tightDisk) compacted() bool { return d.set.Cleaner.Counters().Runs.Load() > 0 }

func (d *tightDisk) segmentFiles() (n int) {
	for _, name := range d.node.Files() {
		if strings.HasSuffix(name, ".log") {
			n++
		}
	}
	return n
}

// compactInFewSegments checks that a compaction of 60 segments never has more than two steps of extra files.
func compactInFewSegments(seed uint64) error {
	return onTightDisk(seed, 70<<10, func(d *tightDisk) error {
		before := d.segmentFiles()
		d.paused = false
		for limit := storetest.Deadline(d.h); !d.compacted(); d.h.Clock.Sleep(time.Millisecond) {
			if got := d.segmentFiles(); got > before+8 {
				return fmt.Errorf("got %d segment files, want at most 8 more than the %d before", got, before)
			}
			if d.h.Clock.Now() > limit {
				return fmt.Errorf("the compaction does not finish: %+v", d.set.Cleaner.Status())
			}
		}
		d.h.Clock.Sleep(time.Second)
		if got := d.set.Cleaner.Status(); got.Temporary() != 0 || got.Due != 0 {
			return fmt.Errorf("got %+v, want no temporary files and nothing due", got)
		}
		return nil
	})
}

func TestCompactionNeedsFewSegments(t *testing.T) {
	if err := compactInFewSegments(1); err != nil {
		t.Error(err)
	}
}

// compactBesideAProducer has a compaction write more than the space above the high mark. No produce request may fail.
func compactBesideAProducer(seed uint64) error {
	return onTightDisk(seed, 1500<<10, func(d *tightDisk) error {
		other, err := storetest.MakeTopic(d.h, d.set, "other", 1)
		if err != nil {
			return err
		}
		d.startWithFree(tightHigh + 300<<10)
		for limit := storetest.Deadline(d.h); !d.compacted(); d.h.Clock.Sleep(10 * time.Millisecond) {
			if err := d.produce(other, "x"); err != nil {
				return err
			}
			if d.h.Clock.Now() > limit {
				return fmt.Errorf("the compaction does not finish: %+v", d.set.Cleaner.Stuck())
			}
		}
		return nil
	})
}

func TestCompactionStopsNoProducer(t *testing.T) {
	if err := compactBesideAProducer(1); err != nil {
		t.Error(err)
	}
}

// compactWithoutSpace checks that a compaction which does not fit writes nothing, is reported, and is repeated only once
// it fits.
func compactWithoutSpace(seed uint64) error {
	return onTightDisk(seed, 1500<<10, func(d *tightDisk) error {
		// The erasure of old WAL files would free space during the wait.
		d.node.SetLimits(map[string]int{limits.ErasureMillis.Name: int(time.Hour.Milliseconds())})
		d.startWithFree(tightLow + 300<<10)
		d.h.Clock.Sleep(10 * time.Second)
		first := d.set.Cleaner.Status()
		d.h.Clock.Sleep(10 * time.Minute)
		if got := d.set.Cleaner.Status(); got.Written != 0 || got.Read != first.Read || got.Due == 0 {
			return fmt.Errorf("got %+v, and ten minutes earlier %+v; want a backlog, no writes and no more reads", got, first)
		}
		stuck := d.set.Cleaner.Stuck()
		if len(stuck) != 1 || stuck[0].Err != nil || stuck[0].Needed < 400<<10 || stuck[0].Needed > 500<<10 {
			return fmt.Errorf("got the stuck partitions %+v, want one that lacks half a segment less the 300 KiB", stuck)
		}
		d.startWithFree(tightLow + 800<<10)
		d.h.Clock.Sleep(10 * time.Second)
		if stuck := d.set.Cleaner.Stuck(); !d.compacted() || len(stuck) > 0 {
			return fmt.Errorf("with enough space: got %+v and the stuck partitions %+v, want a finished run", d.set.Cleaner.Status(), stuck)
		}
		return nil
	})
}

func TestCompactionWaitsForSpace(t *testing.T) {
	if err := compactWithoutSpace(1); err != nil {
		t.Error(err)
	}
}

// A run that began under cleanup.policy=compact removes nothing after the policy has changed.
func TestCompactionStopsWithItsPolicy(t *testing.T) {
	err := onTightDisk(1, 1500<<10, func(d *tightDisk) error {
		at, _ := d.set.Lookup(d.topic.ID, 0)
		before := at.Log.View().Bytes
		d.paused = false
		for d.set.Cleaner.Status().Read == 0 {
			d.h.Clock.Sleep(time.Millisecond)
		}
		d.policyChanged = true
		at.Shard.Configure(at.ID, d.settings(d.set.Catalog(), d.topic))
		d.h.Clock.Sleep(10 * time.Second)
		if got, status := at.Log.View().Bytes, d.set.Cleaner.Status(); got != before || status.Temporary() != 0 {
			return fmt.Errorf("got a log of %d bytes and %+v, want the %d bytes from before and no temporary files", got, status, before)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestCorruptSegmentIsReportedAsStuck(t *testing.T) {
	err := onTightDisk(1, 1500<<10, func(d *tightDisk) error {
		d.node.Rot(func(name string) bool { return strings.HasSuffix(name, "00000000000000000000.log") })
		d.paused = false
		d.h.Clock.Sleep(10 * time.Minute)
		if stuck := d.set.Cleaner.Stuck(); len(stuck) != 1 || !errors.Is(stuck[0].Err, cleaning.ErrCorruptRange) {
			return fmt.Errorf("got the stuck partitions %+v, want one with a corrupt segment", stuck)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func compactWithoutInodes(seed uint64) error {
	return onTightDisk(seed, 70<<10, func(d *tightDisk) error {
		d.node.SetInodes(d.node.UsedInodes() + 3)
		before := d.segmentFiles()
		d.paused = false
		for range 2000 {
			if got := d.segmentFiles(); got != before {
				return fmt.Errorf("got %d segment files, want the %d from before the compaction", got, before)
			}
			d.h.Clock.Sleep(5 * time.Millisecond)
		}
		used := d.node.Used()
		d.node.SetInodes(1000)
		return storetest.Until(d.h, time.Minute, "the compaction frees space", func() bool {
			return d.node.Used() < used-1<<20
		})
	})
}

func TestCompactionWaitsForInodes(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 2) {
		if err := compactWithoutInodes(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
