package partition_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/sim"
)

// keyedRecord is a record of the model. Its index in compactModel.records is its offset.
type keyedRecord struct {
	key, value string
	null       bool
	time       int64
}

// compactModel compares a compacted Log with a list of all records. The simulated node appends, rolls, advances the log
// start, checkpoints and crashes, while one task compacts and others read.
type compactModel struct {
	model
	records []keyedRecord
	config  partition.CompactionConfig
	memory  int64
	runs    int
	changed int
	scans   int
	// installed counts the steps that were installed before the end of their run.
	installed int
	kernel    *oldKernel
}

// compactRun simulates one seed.
func compactRun(seed uint64, steps int) (*compactModel, error) {
	w := sim.New(seed, sim.Options{Priorities: seed%4 == 3, SkipInvariants: skipInvariants})
	d := w.Draws("model")
	m := &compactModel{w: w, node: w.AddNode("n"), d: d, steps: steps, seqs: map[int64]partition.Sequence{}}
	m.options = partition.Options{
		CacheBytes: sim.Pick(d, int64(1), 16<<10, 1<<20), SmallestChunk: 4096, LargestChunk: sim.Pick(d, 4096, 16384),
		IndexInterval: sim.Pick(d, 1, 300, 4096), OpenFiles: sim.Pick(d, 1, 2, 100), OpenWriters: sim.Pick(d, 1, 100),
		Writers: 1}
	m.config = partition.CompactionConfig{MinDirtyRatio: sim.Pick(d, 0, 0.3), MaxLagMs: sim.Pick(d, int64(0), 50),
		MinLagMs: sim.Pick(d, int64(0), 0, 5), DeleteRetentionMs: sim.Pick(d, int64(0), 20, 100, 1000),
		SegmentBytes: sim.Pick(d, int64(2000), 20000)}
	m.memory = sim.Pick(d, int64(1), 24*20, 1<<20)
	m.bootCompacted()
	err := w.Run()
	w.Close()
	return m, err
}

func (m *compactModel) bootCompacted() {
	life := m.crashes
	m.node.Boot(func(h host.Host) {
		h, m.kernel = withOldKernel(h)
		s := partition.NewShared(h, m.options)
		l, err := m.recoverCompacted(s)
		if err != nil {
			m.fail("recover: %w", err)
			return
		}
		orders := host.NewQueue[func(*partition.Log)](h.Tasks, 10, nil)
		h.Tasks.Go("cleaner", func() { m.clean(h, l, orders, m.w.Draws(fmt.Sprintf("cleaner.%d", life))) })
		for i := range 2 {
			h.Tasks.Go(fmt.Sprintf("reader%d", i), func() { m.scan(h, l, m.w.Draws(fmt.Sprintf("scan%d.%d", i, life))) })
		}
		m.ownCompacted(h, l, orders)
	})
	if m.crashes < 3 {
		m.w.After(time.Duration(m.d.Skewed(1, int64(2*time.Second))), func() {
			m.crashes++
			m.node.Crash(sim.Pick(m.d, sim.Power, sim.Power, sim.Kill))
			m.bootCompacted()
		})
	}
}

func (m *compactModel) recoverCompacted(s *partition.Shared) (*partition.Log, error) {
	id := partition.ID{Topic: topic, Index: 1}
	var l *partition.Log
	var err error
	if m.durable == nil {
		l, err = partition.Create(s, "p", id, 0)
	} else {
		var c partition.Checkpoint
		if c, err = partition.DecodeCheckpoint(m.durable); err == nil {
			l, err = partition.Open(s, "p", c)
		}
	}
	if err != nil {
		return nil, err
	}
	if !l.Whole() {
		return nil, fmt.Errorf("got holes %v after recovery, want none", l.View().Holes())
	}
	for _, e := range m.entries[m.covered:] {
		if err := apply(l, e); err != nil {
			return nil, err
		}
	}
	l.Publish()
	return l, m.compare(l)
}

// clean is the task that compacts.
func (m *compactModel) clean(h host.Host, l *partition.Log, orders *host.Queue[func(*partition.Log)], d *sim.Draws) {
	for {
		h.Clock.Sleep(time.Duration(d.Skewed(1, int64(20*time.Millisecond))))
		wall := h.Clock.Wall().UnixMilli()
		if dirt := l.View().CompactionBacklog(m.config, wall); !dirt.Due {
			continue
		}
		begun := host.NewFuture[*partition.Compaction](h.Tasks)
		orders.Put(func(l *partition.Log) { begun.Set(l.BeginCompaction(m.config, wall)) })
		run := begun.Get()
		if run == nil {
			continue
		}
		slow := time.Duration(d.Skewed(0, int64(time.Millisecond)))
		take := func(c *partition.Compaction) bool {
			taken := host.NewFuture[bool](h.Tasks)
			orders.Put(func(l *partition.Log) { taken.Set(l.TakeCompaction(c)) })
			return taken.Get()
		}
		o := partition.CompactOptions{MapBytes: m.memory, Safe: 1 << 60, SkipDirty: d.Chance(0.1)}
		o.Space = limitedSpace(sim.Pick(d, 1<<30, 1<<30, d.Skewed(100, 3000)))
		o.Pace = func(int) bool {
			h.Clock.Sleep(slow)
			return true
		}
		o.Install = func(step *partition.Compaction) error {
			if !take(step) {
				return errors.New("TakeCompaction refused a step")
			}
			m.installed++
			for l.View().Compacting {
				h.Clock.Sleep(time.Millisecond)
			}
			return nil
		}
		if err := run.Run(o); err != nil {
			m.fail("compaction: %w", err)
			return
		}
		m.runs++
		m.changed += run.Stats().Files
		take(run)
	}
}

// limitedSpace is a disk on which no file may exceed a size.
type limitedSpace int64

func (s limitedSpace) Fits(bytes int64) bool { return bytes <= int64(s) }
func (limitedSpace) Reclaim()                {}

// ownCompacted is the owner's task.
func (m *compactModel) ownCompacted(h host.Host, l *partition.Log, orders *host.Queue[func(*partition.Log)]) {
	durable := host.NewQueue[int](h.Tasks, 10, nil)
	busy := false
	for ; m.steps > 0; m.steps-- {
		if done, _ := durable.Drain(nil); len(done) > 0 {
			l.Checkpointed()
			busy = false
		}
		asked, _ := orders.Drain(nil)
		for _, do := range asked {
			do(l)
		}
		switch n := m.d.Between(0, 99); {
		case n < 60:
			e := m.newKeyedBatch(h)
			if err := apply(l, e); err != nil {
				m.fail("append: %w", err)
				return
			}
			m.record(e)
			if m.d.Between(0, 2) > 0 {
				l.Publish()
			}
		case n < 62 && m.end > m.start:
			e := entry{logStart: m.d.Skewed(m.start, m.end)}
			m.record(e)
			if err := apply(l, e); err != nil {
				m.fail("set log start: %w", err)
				return
			}
		case n < 80 && !busy:
			busy = true
			m.checkpoint(h, l, durable)
		case n < 82 && !busy:
			l.Idle()
		default:
			h.Clock.Sleep(time.Duration(m.d.Between(1, int64(10*time.Millisecond))))
		}
		checkInvariants(m.w, l)
	}
	l.Publish()
	if err := m.compare(l); err != nil {
		m.fail("at the end: %w", err)
	}
	if err := m.scanOnce(h, l); err != nil {
		m.fail("at the end: %w", err)
	}
	m.w.Stop()
}

func (m *compactModel) checkpoint(h host.Host, l *partition.Log, durable *host.Queue[int]) {
	p := l.BeginCheckpoint()
	covered := len(m.entries)
	h.Tasks.Go("checkpoint", func() {
		c, err := p.Wait()
		if err == nil {
			err = m.kernel.checkSynced("p", c)
		}
		if err == nil {
			err = h.Disk.SyncAll()
		}
		if err != nil {
			m.fail("checkpoint: %w", err)
			return
		}
		m.durable, m.covered = c.Encode(nil, level.Newest), covered
		durable.Put(1)
	})
}

// newKeyedBatch generates a batch whose keys come from a small set, and adds its records to the model.
func (m *compactModel) newKeyedBatch(h host.Host) entry {
	m.records = m.records[:m.end] // a crash may have interrupted the last append before it was recorded
	n := int(m.d.Skewed(1, 12))
	keys := sim.Pick(m.d, int64(3), 30, 300)
	b := &written{base: m.end, next: m.end + int64(n), epoch: m.epoch, wall: h.Clock.Wall().UnixMilli(),
		roll: m.d.Between(0, 7) == 0}
	if m.d.Between(0, 15) == 0 {
		b.epoch++
	}
	header := batch.Header{BaseOffset: b.base, LeaderEpoch: b.epoch, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
	header.Attributes = int16(sim.Pick(m.d, batch.None, batch.None, batch.LZ4, batch.Zstd, batch.Gzip, batch.Snappy))
	if pid := m.d.Between(0, 3); pid > 0 {
		s, ok := m.seqs[pid]
		first := batch.AddSequence(s.First, s.LastDelta+1)
		if !ok || m.d.Between(0, 9) == 0 {
			s.Epoch++
			first = 0
		}
		b.seq = partition.Sequence{ProducerID: pid, Epoch: s.Epoch, First: first, LastDelta: int32(n - 1)}
		header.ProducerID, header.ProducerEpoch, header.BaseSequence = pid, s.Epoch, first
	}
	var records []batch.Record
	for i := range n {
		r := keyedRecord{key: fmt.Sprint("key-", m.d.Between(1, keys)), time: b.wall + m.d.Between(-5, 5),
			null: m.d.Between(0, 3) == 0}
		k := batch.Record{Timestamp: r.time, Key: []byte(r.key)}
		if !r.null {
			r.value = fmt.Sprintf("%d-%0*d", b.base+int64(i), m.d.Skewed(1, 200), 7)
			k.Value = []byte(r.value)
		}
		b.times = append(b.times, r.time)
		m.records = append(m.records, r)
		records = append(records, k)
	}
	b.bytes, _ = batch.Encode(nil, header, records, nil)
	return entry{batch: b}
}

// scan is a reader's task.
func (m *compactModel) scan(h host.Host, l *partition.Log, d *sim.Draws) {
	for {
		h.Clock.Sleep(time.Duration(d.Between(1, int64(80*time.Millisecond))))
		if d.Between(0, 3) == 0 {
			if err := m.checkKeyedTime(l, h.Clock.Wall().UnixMilli()-d.Between(0, 500)); err != nil {
				m.fail("time: %w", err)
				return
			}
		}
		if err := m.scanOnce(h, l); err != nil {
			m.fail("reader: %w", err)
			return
		}
		m.scans++
	}
}

// scanOnce consumes the whole log, and compares the last value of each key with the model.
func (m *compactModel) scanOnce(h host.Host, l *partition.Log) error {
	began := h.Clock.Wall().UnixMilli()
	v := l.View()
	slow := sim.Pick(m.w.Draws("slow"), 0, time.Millisecond, 10*time.Millisecond, 30*time.Millisecond)
	got, last := map[string]string{}, int64(-1)
	offset := v.LogStart
	for offset < l.View().End {
		r, err := l.Read(offset, int(m.w.Draws("bytes").Skewed(1, 20000)), true)
		if errors.Is(err, partition.ErrOffsetOutOfRange) {
			return nil // the log start has moved
		}
		if err != nil {
			return err
		}
		h.Clock.Sleep(time.Duration(m.w.Draws("late").Between(0, int64(slow))))
		b, err := gather(r.Parts)
		next := r.Next
		r.Release()
		if err != nil {
			return fmt.Errorf("offset %d: %w", offset, err)
		}
		if next <= offset {
			return fmt.Errorf("read at offset %d: got next offset %d, want progress", offset, next)
		}
		if last, err = m.consume(b, offset, v.LogStart, last, got); err != nil {
			return err
		}
		offset = next
	}
	if h.Clock.Wall().UnixMilli()-began > m.config.DeleteRetentionMs || l.View().LogStart != v.LogStart {
		return nil // tombstones may have been missed
	}
	want := map[string]string{}
	for _, r := range m.records[v.LogStart:offset] {
		want[r.key] = r.value
		if r.null {
			delete(want, r.key)
		}
	}
	if !maps.Equal(got, want) {
		return fmt.Errorf("offsets %d to %d: the consumer got %v, want %v", v.LogStart, offset, got, want)
	}
	return nil
}

// consume compares batches with the model, and records the last value of each key in into.
func (m *compactModel) consume(b []byte, from, start, last int64, into map[string]string) (int64, error) {
	coders := batch.NewCoders()
	err := batch.Batches(b, func(h *batch.Header, one []byte) error {
		if err := batch.CheckCRC(one); err != nil {
			return err
		}
		i, ok := slices.BinarySearchFunc(m.batches, h.BaseOffset, func(b *written, o int64) int { return int(b.base - o) })
		if !ok || m.batches[i].next != h.LastOffset()+1 || m.batches[i].epoch != h.LeaderEpoch ||
			(h.Idempotent() && partition.SequenceOf(h) != m.batches[i].seq) {
			return fmt.Errorf("batch %+v was not written", *h)
		}
		records, err := batch.Read(one, coders, 0)
		if err != nil {
			return err
		}
		var r batch.Record
		greatest := int64(-1)
		for records.Next(&r) {
			want := m.records[r.Offset]
			if string(r.Key) != want.key || string(r.Value) != want.value || (r.Value == nil) != want.null ||
				r.Timestamp != want.time {
				return fmt.Errorf("offset %d: got %q=%q with timestamp %d, want %+v",
					r.Offset, r.Key, r.Value, r.Timestamp, want)
			}
			greatest = max(greatest, r.Timestamp)
			if r.Offset < from || r.Offset < start {
				continue
			}
			if r.Offset <= last {
				return fmt.Errorf("offset %d comes after %d", r.Offset, last)
			}
			last = r.Offset
			into[want.key] = want.value
			if want.null {
				delete(into, want.key)
			}
		}
		if h.Count > 0 && greatest != h.MaxTimestamp {
			return fmt.Errorf("got header %+v, want MaxTimestamp %d", *h, greatest)
		}
		return records.Err()
	})
	return last, err
}

// checkKeyedTime checks that timestamp lookups return an offset with the timestamp it was written with, and that this
// is >= ts.
func (m *compactModel) checkKeyedTime(l *partition.Log, ts int64) error {
	p, found, err := l.OffsetForTime(ts)
	if err != nil || !found {
		return err
	}
	if p.Offset >= int64(len(m.records)) || m.records[p.Offset].time != p.Timestamp || p.Timestamp < ts {
		return fmt.Errorf("OffsetForTime(%d) = %+v, want a written record with at least that timestamp", ts, p)
	}
	greatest, found, err := l.MaxTimestamp()
	if err != nil || (found && m.records[greatest.Offset].time != greatest.Timestamp) {
		return fmt.Errorf("greatest time %+v: %w", greatest, err)
	}
	return nil
}

func TestCompactionModel(t *testing.T) {
	seeds := uint64(30)
	if testing.Short() {
		seeds = 10
	}
	runs, changed, scans, steps := 0, 0, 0, 0
	for seed := range seeds {
		m, err := compactRun(seed, 400)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		runs, changed, scans = runs+m.runs, changed+m.changed, scans+m.scans
		steps += m.installed
	}
	if steps < int(seeds) {
		t.Errorf("got %d steps installed during runs, want at least %d", steps, seeds)
	}
	t.Logf("%d runs replaced %d files, %d scans", runs, changed, scans)
	if runs < int(seeds) || changed < int(seeds) || scans < int(seeds) {
		t.Errorf("got %d runs, %d replaced files and %d scans, want at least %d of each", runs, changed, scans, seeds)
	}
}
