package partition_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/sim"
)

// written is a batch of the model.
type written struct {
	base, next int64
	bytes      []byte
	times      []int64
	epoch      int32
	wall       int64
	roll       bool
	seq        partition.Sequence
}

// entry models a committed WAL entry, which survives every crash: a batch, or a new log start if batch is nil.
type entry struct {
	batch    *written
	logStart int64
}

// model compares a Log with a list of batches. The simulator runs one task at a time, so it needs no locks.
type model struct {
	w       *sim.World
	node    *sim.Node
	d       *sim.Draws
	options partition.Options
	entries []entry
	batches []*written // includes those below the log start
	start   int64
	end     int64
	epoch   int32
	seqs    map[int64]partition.Sequence
	// durable is the last durable checkpoint and the number of entries that it covers.
	durable []byte
	covered int
	steps   int
	crashes int
	log     *partition.Log
	reads   int
	staging
}

// skipInvariants is set in builds with planted bugs, which the models must detect by their visible effects.
var skipInvariants bool

// checkInvariants fails the simulation if l violates an invariant.
func checkInvariants(w *sim.World, l *partition.Log) {
	if skipInvariants {
		return
	}
	if err := l.CheckInvariants(); err != nil {
		w.Fail(err)
	}
}

var topic = [16]byte{1, 2, 3}

func (m *model) fail(format string, args ...any) { m.w.Fail(fmt.Errorf(format, args...)) }

// run simulates one seed: a node that appends, rolls, deletes, checkpoints, reads and crashes.
func run(seed uint64, steps int) error {
	w := sim.New(seed, sim.Options{Priorities: seed%4 == 3, SkipInvariants: skipInvariants})
	d := w.Draws("model")
	m := &model{w: w, node: w.AddNode("n"), d: d, steps: steps, seqs: map[int64]partition.Sequence{}}
	m.options = partition.Options{
		CacheBytes: sim.Pick(d, int64(0), 1, 16<<10, 1<<20), SmallestChunk: sim.Pick(d, 4096, 8192),
		LargestChunk: sim.Pick(d, 8192, 16384, 65536), IndexInterval: sim.Pick(d, 1, 300, 4096),
		OpenFiles: sim.Pick(d, 1, 2, 100), OpenWriters: sim.Pick(d, 1, 100), Writers: 1 + int(seed%2),
		QueueBytes: sim.Pick(d, int64(4096), 1<<20), TailBytes: sim.Pick(d, int64(4096), 1<<20)}
	if d.Chance(0.7) {
		m.options.SpareDir, m.options.SpareBytes = "spare", d.Skewed(1, 20_000)
	}
	m.boot()
	err := w.Run()
	w.Close()
	return err
}

func (m *model) boot() {
	life := m.crashes
	m.node.Boot(func(h host.Host) {
		if err := m.checkSynced(h); err != nil {
			m.fail("recover: %w", err)
			return
		}
		s := partition.NewShared(h, m.options)
		s.AllowSpares(1 << 20)
		if err := s.RemoveDir("spare"); err != nil {
			m.fail("recover: %w", err)
			return
		}
		l, err := m.recover(h, s)
		if err != nil {
			m.fail("recover: %w", err)
			return
		}
		m.log = l
		for i := range 2 {
			h.Tasks.Go(fmt.Sprintf("reader%d", i), func() { m.read(h, l, m.w.Draws(fmt.Sprintf("reader%d.%d", i, life))) })
		}
		m.own(h, l)
	})
	if m.crashes < 3 {
		m.w.After(time.Duration(m.d.Between(1, int64(400*time.Millisecond))), func() {
			m.crashes++
			m.node.Crash(sim.Pick(m.d, sim.Power, sim.Power, sim.Kill))
			m.boot()
		})
	}
}

// recover opens the partition at the durable checkpoint and applies what came after.
func (m *model) recover(h host.Host, s *partition.Shared) (*partition.Log, error) {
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
	for _, e := range m.entries[m.covered:] {
		if err := apply(l, e); err != nil {
			return nil, err
		}
	}
	l.Publish()
	return l, m.compare(l)
}

func apply(l *partition.Log, e entry) error {
	if e.batch == nil {
		return l.SetLogStart(e.logStart)
	}
	return l.Append(partition.Batch{Bytes: e.batch.bytes, Wall: e.batch.wall, Roll: e.batch.roll})
}

// compare checks the state that recovery must restore.
func (m *model) compare(l *partition.Log) error {
	v := l.View()
	if v.LogStart != m.start || v.End != m.end {
		return fmt.Errorf("got offsets %d to %d, want %d to %d", v.LogStart, v.End, m.start, m.end)
	}
	if e, end := l.EpochEnd(m.epoch); m.end > 0 && (e != m.epoch || end != m.end) {
		return fmt.Errorf("EpochEnd = %d, %d, want %d, %d", e, end, m.epoch, m.end)
	}
	for _, pid := range []int64{1, 2, 3} {
		s, ok := m.seqs[pid]
		if !ok {
			continue
		}
		n := 0 // a producer's last five batches must be recognized as duplicates
		for i := len(m.batches) - 1; i >= 0 && n < 5; i-- {
			b := m.batches[i]
			if b.seq.ProducerID != pid || b.seq.Epoch != s.Epoch {
				continue
			}
			n++
			if verdict, base, _, err := l.Producers().Check(b.seq); verdict != partition.Duplicate || base != b.base ||
				err != nil {
				return fmt.Errorf("batch %d of producer %d: got %v at %d, %v, want Duplicate at %d",
					n, pid, verdict, base, err, b.base)
			}
		}
	}
	return nil
}

// own is the owner's task.
func (m *model) own(h host.Host, l *partition.Log) {
	var began []byte
	var covered int
	durable := host.NewQueue[int](h.Tasks, 10, nil)
	busy := false
	for ; m.steps > 0; m.steps-- {
		if done, _ := durable.Drain(nil); len(done) > 0 {
			l.Checkpointed()
			busy = false
		}
		switch n := m.d.Between(0, 99); {
		case n < 70:
			e := m.next(h, l)
			if err := apply(l, e); err != nil {
				m.fail("append: %w", err)
				return
			}
			m.record(e)
			if m.d.Between(0, 2) > 0 || m.steps < 3 {
				l.Publish()
			}
		case n < 76 && m.end > m.start:
			e := entry{logStart: m.d.Between(m.start, m.end)}
			if m.d.Between(0, 5) == 0 {
				e.logStart = m.end
			}
			m.record(e)
			if err := apply(l, e); err != nil {
				m.fail("set log start: %w", err)
				return
			}
		case n < 88 && !busy:
			busy = true
			p := l.BeginCheckpoint()
			covered = len(m.entries)
			h.Tasks.Go("checkpoint", func() {
				c, err := p.Wait()
				if err == nil {
					err = h.Disk.SyncAll()
				}
				if err != nil {
					m.fail("checkpoint: %w", err)
					return
				}
				began = c.Encode(nil, level.Newest)
				m.durable, m.covered = began, covered
				m.settle(c.End)
				durable.Put(1)
			})
		case n < 90 && !busy:
			l.Idle()
		case n < 94:
			m.stage(l)
		default:
			h.Clock.Sleep(time.Duration(m.d.Between(1, int64(10*time.Millisecond))))
		}
		checkInvariants(m.w, l)
	}
	l.Publish()
	if err := m.compare(l); err != nil {
		m.fail("at the end: %w", err)
	}
	for offset := m.start; offset < m.end; {
		next, err := m.check(h, l, offset, 1<<20)
		if err != nil {
			m.fail("at the end: %w", err)
			return
		}
		offset = next
	}
	m.w.Stop()
}

func (m *model) record(e entry) {
	m.entries = append(m.entries, e)
	if e.batch == nil {
		m.start = max(m.start, e.logStart)
		return
	}
	m.batches = append(m.batches, e.batch)
	m.end, m.epoch = e.batch.next, e.batch.epoch
	if e.batch.seq.ProducerID > 0 {
		m.seqs[e.batch.seq.ProducerID] = e.batch.seq
	}
}

func (m *model) newBatch(h host.Host) entry {
	n := int(m.d.Skewed(1, 30))
	size := int(m.d.Skewed(1, 3000))
	b := &written{base: m.end, next: m.end + int64(n), epoch: m.epoch, wall: h.Clock.Wall().UnixMilli(),
		roll: m.d.Between(0, 14) == 0}
	if m.d.Between(0, 15) == 0 {
		b.epoch++
	}
	header := batch.Header{BaseOffset: b.base, LeaderEpoch: b.epoch, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
	header.Attributes = int16(sim.Pick(m.d, batch.None, batch.None, batch.LZ4))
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
		t := m.d.Between(1000, 100000)
		b.times = append(b.times, t)
		records = append(records, batch.Record{Timestamp: t, Value: bytes.Repeat([]byte{byte(b.base) + byte(i)}, size)})
	}
	b.bytes, _ = batch.Encode(nil, header, records, nil)
	return entry{batch: b}
}

// read is a reader's task: it reads at random offsets and holds ranges for a while before it looks at them.
func (m *model) read(h host.Host, l *partition.Log, d *sim.Draws) {
	w := h.Tasks.NewWaiter()
	l.Watch(w)
	defer l.Unwatch(w)
	for {
		v := l.View()
		if v.LogStart == v.End || d.Between(0, 3) == 0 {
			w.WaitUntil(h.Clock.Now().Add(5 * time.Millisecond))
			continue
		}
		offset := d.Between(v.LogStart, v.End)
		if d.Between(0, 4) == 0 {
			if err := m.checkTime(l, d.Between(0, 101000)); err != nil && !errors.Is(err, partition.ErrOffsetOutOfRange) {
				m.fail("time: %w", err)
				return
			}
			continue
		}
		_, err := m.check(h, l, offset, int(d.Skewed(1, 100000)))
		if err != nil && !errors.Is(err, partition.ErrOffsetOutOfRange) {
			m.fail("reader: %w", err)
			return
		}
		m.reads++
	}
}

// check reads a range and compares it with the model.
func (m *model) check(h host.Host, l *partition.Log, offset int64, maxBytes int) (int64, error) {
	r, err := l.Read(offset, maxBytes, true)
	if err != nil {
		return 0, err
	}
	defer r.Release()
	if offset == r.View.End {
		if r.Bytes != 0 || r.Next != offset {
			return 0, fmt.Errorf("got %d bytes at the log end, want an empty range", r.Bytes)
		}
		return offset, nil
	}
	h.Clock.Sleep(time.Duration(m.w.Draws("late").Between(0, int64(20*time.Millisecond))))
	got, err := gather(r.Parts)
	if err != nil {
		return 0, fmt.Errorf("offset %d: %w", offset, err)
	}
	if len(got) != r.Bytes {
		return 0, fmt.Errorf("offset %d: %d bytes, announced %d", offset, len(got), r.Bytes)
	}
	i, _ := slices.BinarySearchFunc(m.batches, offset, func(b *written, o int64) int {
		if b.next <= o {
			return -1
		}
		return 1
	})
	var want []byte
	next := offset
	for ; i < len(m.batches) && next < r.Next; i++ {
		want = append(want, m.batches[i].bytes...)
		next = m.batches[i].next
	}
	if next != r.Next || !bytes.Equal(got, want) {
		return 0, fmt.Errorf("offset %d, %d bytes: got %d bytes up to %d, want %d up to %d",
			offset, maxBytes, len(got), r.Next, len(want), next)
	}
	if len(got) > maxBytes && m.batches[i-1].base > offset {
		return 0, fmt.Errorf("offset %d: %d bytes, at most %d allowed", offset, len(got), maxBytes)
	}
	return r.Next, nil
}

// gather concatenates parts. Like a connection, it reads file parts only now, possibly long after Read returned.
func gather(parts []host.Part) ([]byte, error) {
	var out []byte
	for _, p := range parts {
		if p.File == nil {
			out = append(out, p.Bytes...)
			continue
		}
		b := make([]byte, p.Len)
		if n, err := p.File.ReadAt(b, p.Off); n < len(b) {
			return nil, fmt.Errorf("a file part is short: %d of %d bytes: %w",
				n, len(b), errors.Join(err, io.ErrUnexpectedEOF))
		}
		out = append(out, b...)
	}
	return out, nil
}

// checkTime compares OffsetForTime with the model, allowing for concurrent changes of the log start and end.
func (m *model) checkTime(l *partition.Log, ts int64) error {
	before := l.View()
	p, found, err := l.OffsetForTime(ts)
	if err != nil {
		return err
	}
	after := l.View()
	for _, b := range m.batches {
		for i, t := range b.times {
			o := b.base + int64(i)
			if t < ts || o < before.LogStart || o >= after.End {
				continue
			}
			if found && o == p.Offset && t == p.Timestamp && p.Epoch == b.epoch {
				return nil
			}
			if o >= after.LogStart && o < before.End {
				return fmt.Errorf("time %d: found %v %+v, want offset %d with time %d", ts, found, p, o, t)
			}
		}
	}
	if found {
		return fmt.Errorf("timestamp %d: got %+v, want no record", ts, p)
	}
	return nil
}

func TestModel(t *testing.T) {
	seeds := uint64(150)
	if testing.Short() {
		seeds = 20
	}
	for seed := range seeds {
		if err := run(seed, 150); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
	// Regression seeds: after flushTail switched to a smaller chunk and that was evicted, readers used the old chunk's
	// outdated last block.
	for _, seed := range []uint64{1722, 2687, 3119, 3955} {
		if err := run(seed, 300); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
