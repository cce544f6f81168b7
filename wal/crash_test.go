package wal_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/sim"
	"millrace/wal"
)

// smallOptions makes the log rotate, relocate and reuse files within a few appends.
var smallOptions = wal.Options{
	Dir: "wal", Directory: [16]byte{7}, FileSize: 64 << 10, FirstFileSize: 16 << 10, MaxBytes: 256 << 10,
	GroupBytes: 16 << 10, MarkAfter: 5 * time.Millisecond,
}

// history generates random appends for one log and tracks the expected state across crashes.
type history struct {
	draws  *sim.Draws
	shards map[uint64]*shardHistory
	opens  int
	acked  int
	bytes  int64
	failed func(error)
	// externalBytes is the offset for the next part in the file of external parts.
	externalBytes int64
}

// shardHistory lists a shard's successive states. After a crash, the recovered state must be in states[acked:].
type shardHistory struct {
	states []*modelShard
	acked  int
	term   uint64
	// settled is the index through which external parts are durable.
	settled uint64
}

const shardCount = 4

// run opens the log, checks it against the history, and submits n appends unless the node crashes first.
func (hi *history) run(h host.Host, n int) {
	o := smallOptions
	o.MaxInFlight = 1 + int(hi.draws.Below(8))
	log, shards, err := wal.Open(h, o)
	if err != nil {
		hi.failed(fmt.Errorf("open %d: %w", hi.opens, err))
		return
	}
	hi.opens++
	if err := hi.check(log, shards); err != nil {
		hi.failed(fmt.Errorf("open %d: %w", hi.opens, err))
		return
	}
	for range n {
		if hi.draws.Chance(0.01) {
			log.SetMaxInFlight(1 + int(hi.draws.Below(4)))
		}
		if !hi.append(h, log) {
			hi.failed(fmt.Errorf("Submit or the read before it failed, want the append accepted"))
			return
		}
		switch {
		case hi.draws.Chance(0.05):
			h.Clock.Sleep(time.Duration(hi.draws.Below(20)) * time.Millisecond)
		case hi.draws.Chance(0.2):
			h.Clock.Sleep(time.Duration(hi.draws.Below(300)) * time.Microsecond)
		}
	}
	hi.bytes += log.Pressure().Written
	if err := log.Close(); err != nil {
		hi.failed(err)
	}
	for _, t := range hi.shards {
		if last := len(t.states) - 1; t.acked < last && !t.states[last].gone {
			// Deferrable appends have no Done callback, but Close makes them durable too.
			t.acked = last
		}
	}
}

// check verifies that each recovered shard is in its last acknowledged state or a later submitted one.
func (hi *history) check(log *wal.Log, shards []wal.RecoveredShard) error {
	reader := log.Reader()
	defer reader.Close()
	found := map[uint64]*modelShard{}
	for i, r := range shards {
		read := reader.ReadPayload
		if i%2 == 1 {
			read = log.ReadPayload
		}
		m, err := modelOf(r, read)
		if err != nil {
			return err
		}
		found[r.ID] = m
	}
	for id := range uint64(shardCount) {
		t := hi.shards[id]
		m := found[id]
		if m == nil {
			m = newModelShard()
			m.gone = true
		}
		delete(found, id)
		if err := t.match(id, m); err != nil {
			return err
		}
	}
	if len(found) > 0 {
		return fmt.Errorf("recovered %d shards that were never appended to, want none", len(found))
	}
	return nil
}

func (t *shardHistory) match(id uint64, m *modelShard) error {
	text := m.text()
	for i := t.acked; i < len(t.states); i++ {
		if t.states[i].text() == text {
			t.states, t.acked = []*modelShard{m}, 0
			return nil
		}
	}
	for i := range t.acked {
		if t.states[i].text() == text {
			return fmt.Errorf("shard %d: recovered state %d, want at least %d:\n%s\nacknowledged:\n%s",
				id, i, t.acked, text, t.states[t.acked].text())
		}
	}
	return fmt.Errorf("shard %d: recovered a state that was never submitted:\n%s\nacknowledged (%d of %d):\n%s\nlast:\n%s",
		id, text, t.acked, len(t.states), t.states[t.acked].text(), t.states[len(t.states)-1].text())
}

// append submits a random append to a random shard. It returns false on failure.
func (hi *history) append(h host.Host, log *wal.Log) bool {
	d := hi.draws
	id := uint64(d.Below(shardCount))
	t := hi.shards[id]
	current := t.states[len(t.states)-1]
	a := wal.Append{Shard: id}
	deferrable := false
	switch {
	case d.Chance(0.01) && !current.gone:
		a.Forget = true
	case d.Chance(0.1):
		a.HardState = &wal.HardState{Term: t.term, Vote: uint64(d.Below(3)), Commit: current.last}
		deferrable = d.Chance(0.7)
	case d.Chance(0.1) && current.last > 0:
		a.Compact = current.last - uint64(d.Below(min(4, int64(current.last))))
		hi.state(&a)
	case d.Chance(0.02):
		a.Compact = current.last + uint64(d.Below(50))
		hi.entries(h, t, &a, a.Compact+1)
	case d.Chance(0.03) && current.last > current.compact: // a snapshot that replaces the log
		a.Compact, a.Cut = current.compact+1+uint64(d.Below(int64(current.last-current.compact))), true
		a.HardState = &wal.HardState{Term: t.term, Commit: a.Compact}
		if d.Chance(0.5) {
			hi.entries(h, t, &a, a.Compact+1)
		}
	default:
		first := current.last + 1
		if d.Chance(0.1) && current.last > current.compact {
			first -= uint64(d.Below(int64(current.last-current.compact) + 1))
			t.term++
		}
		hi.entries(h, t, &a, first)
		if d.Chance(0.3) {
			a.HardState = &wal.HardState{Term: t.term, Vote: 1, Commit: current.last}
		}
		if d.Chance(0.05) {
			hi.state(&a)
		}
	}
	if err := current.read(log, d); err != nil {
		hi.failed(fmt.Errorf("shard %d: %w", id, err))
		return false
	}
	place := hi.place(t, &a)
	if place != nil {
		t.states = append(t.states, current.withoutEntries(a))
	}
	next := current.clone()
	next.apply(a)
	t.states = append(t.states, next)
	index := len(t.states) - 1
	written := place == nil
	if !deferrable {
		a.Done = func(err error) {
			if err != nil {
				hi.failed(fmt.Errorf("append was lost: %w", err))
			}
			t.acked = index
			if !written {
				t.acked = index - 2
			}
			hi.acked++
			for _, e := range a.Entries {
				if known, ok := next.entries[e.Index]; ok {
					*known.at = e.At
				}
			}
		}
	}
	ok := log.Submit(a)
	if place != nil {
		if err := place(h); err != nil {
			hi.failed(err)
		}
		written, t.settled = true, next.last
	}
	for i := range a.Entries {
		a.Entries[i].Payload.Release()
	}
	return ok
}

// place sometimes makes a range of the first entry's payload external. It returns a function that writes and syncs that
// range, or nil.
func (hi *history) place(t *shardHistory, a *wal.Append) func(host.Host) error {
	if len(a.Entries) == 0 {
		return nil
	}
	t.settled = min(t.settled, a.Entries[0].Index-1)
	if a.HardState != nil {
		a.HardState.Settled = t.settled
	}
	p := &a.Entries[0].Payload
	size := int64(p.Size())
	if size < 2 || a.Entries[0].Index <= a.Compact || hi.draws.Chance(0.8) {
		return nil
	}
	current := t.states[len(t.states)-1]
	if a.HardState == nil {
		a.HardState = &wal.HardState{
			Term: current.hard.Term, Vote: current.hard.Vote, Commit: current.hard.Commit, Settled: t.settled,
		}
	}
	from := hi.draws.Below(size - 1)
	to := from + 1 + hi.draws.Below(size-from-1)
	at, part := hi.externalBytes, bytes.Join(p.Parts, nil)[from:to]
	hi.externalBytes += to - from
	p.Refer(int(from), int(to), "elsewhere", at)
	return func(h host.Host) error {
		f, err := h.Disk.Open("elsewhere", host.Mode{})
		if err != nil {
			if f, err = h.Disk.Create("elsewhere", 0, host.Mode{}); err != nil {
				return err
			}
		}
		return errors.Join(f.WriteAt(at, part), f.Sync(), h.Disk.SyncDir(""), f.Close())
	}
}

// read sometimes verifies the payload of a random live entry, at the location reported when it became durable.
func (m *modelShard) read(log *wal.Log, d *sim.Draws) error {
	if m.last <= m.compact || d.Chance(0.5) {
		return nil
	}
	index := m.compact + 1 + uint64(d.Below(int64(m.last-m.compact)))
	e, ok := m.entries[index]
	if !ok || e.at.IsZero() {
		return nil
	}
	b, err := log.ReadPayload(*e.at)
	if err != nil {
		return fmt.Errorf("entry %d: %w", index, err)
	}
	defer b.Release()
	if !bytes.Equal(b.Bytes(), e.payload) {
		return fmt.Errorf("entry %d: payload = %s, want %s", index, abbreviate(b.Bytes()), abbreviate(e.payload))
	}
	return nil
}

// state adds random writes and deletions of keyed records to an append.
func (hi *history) state(a *wal.Append) {
	for range hi.draws.Below(5) {
		s := wal.State{Key: fmt.Sprint("key", hi.draws.Below(12))}
		if hi.draws.Chance(0.8) {
			s.Value = hi.random(hi.draws.Skewed(1, 3000) - 1)
		}
		a.State = append(a.State, s)
	}
}

// entries adds random entries to an append, starting at index first.
func (hi *history) entries(h host.Host, t *shardHistory, a *wal.Append, first uint64) {
	for i := range uint64(hi.draws.Skewed(1, 8)) {
		e := wal.Entry{Index: first + i, Term: t.term, Type: uint8(hi.draws.Below(3)), Data: hi.random(hi.draws.Below(60))}
		high := int64(6000)
		if hi.draws.Chance(0.01) {
			high = 100_000 // allows a payload larger than FileSize
		}
		for range hi.draws.Below(3) {
			b := h.Buffers.Get(int(hi.draws.Skewed(1, high)))
			copy(b.Bytes(), hi.random(int64(len(b.Bytes()))))
			e.Payload.Parts = append(e.Payload.Parts, b.Bytes())
			e.Payload.Holds = append(e.Payload.Holds, b)
		}
		// The model keeps its own copy: the buffers go back to the pool.
		a.Entries = append(a.Entries, e)
	}
}

func (hi *history) random(n int64) []byte {
	b := make([]byte, n)
	x := hi.draws.Uint64()
	for i := range b {
		x = x*6364136223846793005 + 1442695040888963407
		b[i] = byte(x >> 56)
	}
	return b
}

// TestCrashes submits random appends and crashes at random points. Each shard must recover to its last acknowledged
// state or a later submitted one. WAL_SEEDS and WAL_FIRST_SEED select the seeds.
func TestCrashes(t *testing.T) {
	seeds, first := uint64(100), uint64(0)
	if n, err := strconv.ParseUint(os.Getenv("WAL_SEEDS"), 10, 64); err == nil {
		seeds = n
	}
	if n, err := strconv.ParseUint(os.Getenv("WAL_FIRST_SEED"), 10, 64); err == nil {
		first = n
	}
	for seed := first; seed < first+seeds; seed++ {
		if err := crashes(seed, sim.Options{}); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func crashes(seed uint64, o sim.Options) error {
	o.Priorities = seed%3 == 2
	w := sim.New(seed, o)
	defer w.Close()
	n := w.AddNode("n")
	d := w.Draws("plan")
	hi := &history{draws: d, shards: map[uint64]*shardHistory{}, failed: w.Fail}
	for id := range uint64(shardCount) {
		gone := newModelShard()
		gone.gone = true
		hi.shards[id] = &shardHistory{states: []*modelShard{gone}}
	}
	points := []sim.Point{sim.PointYield, sim.PointWrite, sim.PointSync, sim.PointSynced, sim.PointName}
	control := w.AddNode("control")
	control.Boot(func(h host.Host) {
		for range 6 {
			ended := false
			n.Boot(func(h host.Host) {
				hi.run(h, int(d.Skewed(5, 300)))
				ended = true
			})
			if d.Chance(0.8) {
				point := sim.Pick(d, points...)
				maxCount := map[sim.Point]int64{
					sim.PointYield: 20000, sim.PointWrite: 300, sim.PointSync: 30, sim.PointSynced: 30, sim.PointName: 20,
				}
				count := uint64(d.Skewed(1, maxCount[point]))
				n.Arm(sim.CrashPoint{Point: point, Count: count, How: sim.Pick(d, sim.Power, sim.Kill)})
			}
			for !ended && n.Running() {
				h.Clock.Sleep(time.Millisecond)
			}
			n.Disarm()
			if ended && n.Running() {
				if leaks := n.Leaks(); len(leaks) > 0 {
					w.Fail(fmt.Errorf("leaks: %v", leaks))
				}
				n.Crash(sim.Pick(d, sim.Power, sim.Kill))
			}
		}
		w.Stop()
	})
	return w.Run()
}
