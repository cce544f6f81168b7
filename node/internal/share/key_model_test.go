package share

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"millrace/node/host"
	"millrace/partition/queue"
)

// keyedLog is a log of batches of three records. A key of 0 is null.
type keyedLog struct {
	keys      []KeyHash
	start     int64
	compacted map[int64]bool
	// opaque is the number of the batch that cannot be inspected.
	opaque int64
}

const keyedBatch = 3

func (l *keyedLog) span() Span { return Span{l.start, int64(len(l.keys))} }

// readKeys reads whole batches, as a fetch does.
func (l *keyedLog) readKeys(s Span) *Keys {
	k := &Keys{End: s.First}
	for k.End < s.End {
		end := min((k.End/keyedBatch+1)*keyedBatch, l.span().End)
		if k.End/keyedBatch == l.opaque {
			k.Barrier = Span{k.End, end}
			break
		}
		for ; k.End < end; k.End++ {
			if !l.compacted[k.End] {
				k.Records = append(k.Records, KeyedRecord{Offset: k.End, Key: l.keys[k.End]})
			}
		}
	}
	return k
}

// entry is a proposal. complete tells the leader of its outcome.
type entry struct {
	actions  []queue.Action
	ordered  bool
	complete func(applied bool)
}

// keyModel runs an ordered Queue through every way in which a record changes its state. Entries are applied in the order of their
// proposals, and the leader hears of that later.
type keyModel struct {
	t       *rapid.T
	q       *Queue
	config  Config
	applied *queue.Queue
	log     keyedLog
	now     host.Instant
	// entries are in flight. The first done of them are applied.
	entries []entry
	done    int
	// finishTurn is set between a pick and its take.
	finishTurn func()
}

func (m *keyModel) update() { m.q.Update(m.applied, m.config, m.now) }

func (m *keyModel) propose(w *Write) {
	if w != nil {
		m.entries = append(m.entries, entry{w.Actions, m.config.Ordered, func(applied bool) { m.q.Complete(w, applied, m.now) }})
	}
}

func (m *keyModel) apply(a queue.Action) {
	m.applied = queue.Trim(queue.Apply(m.applied, a), m.log.start)
}

func (m *keyModel) applyNext() {
	e := m.entries[m.done]
	m.done++
	for _, a := range e.actions {
		before := m.applied
		m.apply(a)
		for offset := range m.log.span().End {
			if e.ordered && before.At(offset) != queue.Locked && m.applied.At(offset) == queue.Locked {
				m.checkLocked(offset)
			}
		}
	}
}

// obstacle returns a record that forbids the lock of an offset, or -1. One that compaction has removed counts while it is in flight.
func (m *keyModel) obstacle(offset int64) int64 {
	for other, key := range m.log.keys {
		other, state := int64(other), m.applied.At(int64(other))
		switch {
		case other == offset || key == NoKey || key != m.log.keys[offset] || state.Finished():
		case state == queue.Available && m.log.compacted[other]:
		case state == queue.Locked || other < offset:
			return other
		}
	}
	return -1
}

func (m *keyModel) checkLocked(offset int64) {
	if other := m.obstacle(offset); other >= 0 {
		m.t.Fatalf("offset %d was locked in spite of offset %d: %v", offset, other, m.applied)
	}
}

// completeNext tells the leader of the oldest entry, which has failed unless it is applied.
func (m *keyModel) completeNext() {
	e, applied := m.entries[0], m.done > 0
	m.entries, m.done = m.entries[1:], max(m.done-1, 0)
	m.update()
	e.complete(applied)
}

func (m *keyModel) flush() {
	if m.finishTurn != nil {
		m.finishTurn()
	}
	for len(m.entries) > 0 {
		if m.done == 0 {
			m.applyNext()
		}
		m.completeNext()
	}
	m.update()
	m.q.Reconcile(m.log.start, m.now)
}

// pick begins a turn, and reports whether there is anything to do.
func (m *keyModel) pick(member string, records int64) bool {
	m.update()
	p := m.q.Pick(Want{Log: m.log.span(), Records: records, Exact: true}, m.now)
	keys := m.log.readKeys(p.ReadKeys)
	m.finishTurn = func() {
		m.finishTurn = nil
		m.update()
		m.propose(m.q.Take(member, &p, &Read{End: m.log.span().End}))
		m.propose(m.q.Learn(&p, keys, m.now))
	}
	return !p.Empty()
}

func (m *keyModel) acknowledge(offset int64, kind AckType) {
	m.update()
	for r := range m.applied.Scan(offset) {
		w, _ := m.q.Acknowledge(r.Owner, []Ack{of(offset, offset, kind)}, false, m.now)
		m.propose(w)
		break
	}
}

func (m *keyModel) replay(offset int64) {
	again := m.action(queue.Again, offset, queue.Available)
	m.q.BeginReplay()
	m.entries = append(m.entries, entry{actions: []queue.Action{again}, complete: func(bool) {
		m.q.EndReplay()
		m.q.Replayed(again.Spans, m.now)
	}})
}

func (m *keyModel) action(kind queue.Kind, offset int64, state queue.State) queue.Action {
	return queue.Action{Kind: kind, Epoch: m.applied.Epoch, Spans: []queue.Span{{First: offset, End: offset + 1, State: state}}}
}

func (m *keyModel) pass(d time.Duration) {
	m.now = m.now.Add(d)
	m.update()
	m.propose(m.q.Expire(m.now))
}

// elect applies some of the entries in flight, and loses the others with the leader's memory.
func (m *keyModel) elect(t *rapid.T) {
	for range rapid.IntRange(0, len(m.entries)-m.done).Draw(t, "committed") {
		m.applyNext()
	}
	m.q, m.entries, m.done, m.finishTurn = NewQueue(), nil, 0, nil
	m.update()
}

// offset prefers those that have been delivered.
func (m *keyModel) offset(t *rapid.T) int64 {
	return rapid.Int64Range(max(m.applied.Start-2, 0), min(m.applied.Next+1, m.log.span().End-1)).Draw(t, "offset")
}

func (m *keyModel) leaderSteps() map[string]func(*rapid.T) {
	turn := func(t *rapid.T) {
		if m.finishTurn != nil {
			m.finishTurn()
		} else {
			m.pick(members.Draw(t, "member"), rapid.Int64Range(1, 4).Draw(t, "records"))
		}
	}
	return map[string]func(*rapid.T){
		"turn": turn,
		"fetch": func(t *rapid.T) {
			turn(t)
			m.flush()
			turn(t)
			m.flush()
		},
		"acknowledge": func(t *rapid.T) {
			m.acknowledge(m.offset(t), rapid.SampledFrom([]AckType{Accept, Release, Reject}).Draw(t, "type"))
		},
		"apply": func(*rapid.T) {
			if m.done < len(m.entries) {
				m.applyNext()
			}
		},
		"complete": func(*rapid.T) {
			if len(m.entries) > 0 {
				m.completeNext()
			}
		},
		"sweep": func(*rapid.T) {
			m.update()
			m.q.Reconcile(m.log.start, m.now)
		},
		"wait":     func(t *rapid.T) { m.pass(time.Duration(rapid.IntRange(1, 4).Draw(t, "seconds")) * time.Second) },
		"elect":    m.elect,
		"saturate": func(*rapid.T) { m.saturate() },
	}
}

// disturb changes the queue or its log from outside.
func (m *keyModel) disturb(t *rapid.T) {
	switch offset := m.offset(t); rapid.SampledFrom([]string{"replay", "replay", "letter", "letter", "compact", "trim", "carry", "switch", "budget", "budget"}).Draw(t, "what") {
	case "replay":
		if !m.log.compacted[offset] {
			m.replay(offset)
		}
	case "letter":
		m.apply(m.action(queue.Archive, offset, queue.Archived))
	case "compact":
		m.log.compacted[offset] = true
	case "trim":
		m.log.start = max(m.log.start, offset)
		m.applied = queue.Trim(m.applied, m.log.start)
	case "carry":
		m.apply(m.action(queue.Resolve, offset, queue.Acknowledged))
	case "budget":
		m.config.MaxKeyBytes = rapid.SampledFrom([]int64{0, 256, 400, 600}).Draw(t, "bytes")
	case "switch":
		m.config.Ordered = !m.config.Ordered
	}
}

// saturate fetches until nothing is left. Unless the queue reports a hold, every record that may be locked must then be.
func (m *keyModel) saturate() {
	m.config.MaxKeyBytes = 0 // only limits of MinKeyBytes or more promise progress, and this log never reaches those
	m.flush()
	m.pass(m.config.MaxBackoff)
	m.flush()
	for turns := 0; m.pick("a", 100); turns++ {
		m.flush()
		if turns > 100 {
			m.t.Fatalf("fetches do not come to an end: %v", m.applied)
		}
	}
	m.flush()
	if hold, _ := m.q.KeyHold(m.log.start, m.now); hold != NoHold || m.q.order == nil || m.q.locksUnknownKeys() {
		return
	}
	for r := range m.q.Ranges(m.log.span(), m.now) {
		for offset := r.First; r.State == queue.Available && r.DueIn == 0 && offset < r.End; offset++ {
			m.checkWaiting(offset, r.BehindKey)
		}
	}
	if known := m.q.KeysKnown(); known < m.log.span().End {
		m.t.Fatalf("keys are known below offset %d, want %d: %v", known, m.log.span().End, m.applied)
	}
}

func (m *keyModel) checkWaiting(offset int64, behindKey bool) {
	if !behindKey {
		m.t.Fatalf("offset %d is not delivered, and waits for nothing: %v", offset, m.applied)
	}
	before, current := m.q.Awaited(offset)
	for _, other := range []int64{before, current} {
		state := m.applied.At(other)
		if other == offset || m.log.keys[other] != m.log.keys[offset] || state.Finished() || (other > offset && state != queue.Locked) {
			m.t.Fatalf("offset %d waits for offset %d, want an earlier or locked record of its key: %v", offset, other, m.applied)
		}
	}
}

func TestKeyModel(t *testing.T) { rapid.Check(t, checkKeyModel) }

func checkKeyModel(t *rapid.T) {
	m := &keyModel{t: t, q: NewQueue(), now: 1, config: Config{
		Ordered: true, LockDuration: 8 * time.Second, DeliveryLimit: 3, MaxLocks: 100, DeadLetters: rapid.Bool().Draw(t, "letters"),
		Backoff: time.Duration(rapid.IntRange(0, 1).Draw(t, "backoff")) * time.Second, MaxBackoff: 2 * time.Second,
		MaxWaiting: rapid.SampledFrom([]int{100, 100, 3}).Draw(t, "limit"),
	}}
	m.log = keyedLog{compacted: map[int64]bool{}, opaque: rapid.SampledFrom([]int64{-1, -1, -1, 0, 2}).Draw(t, "opaque")}
	for _, key := range rapid.SliceOfN(rapid.IntRange(0, 3), 12, 12).Draw(t, "keys") {
		m.log.keys = append(m.log.keys, KeyHash(3-key))
	}
	m.applied = queue.Apply(nil, queue.Action{Kind: queue.Open, Group: "g", Epoch: queue.Epoch{Offset: 1}})
	m.update()
	steps := m.leaderSteps()
	steps["disturb"], steps["disturb again"] = m.disturb, m.disturb
	t.Repeat(steps)
	m.drain()
}

// drain accepts everything and writes the dead letters. Every key must come to its end.
func (m *keyModel) drain() {
	for range 3 * len(m.log.keys) {
		m.saturate()
		for _, r := range slices.Collect(m.applied.Scan(0)) {
			for offset := r.First; offset < r.End; offset++ {
				m.acknowledge(offset, Accept)
				m.apply(m.action(queue.Archive, offset, queue.Archived))
			}
		}
	}
	m.flush()
	if m.applied.Start != m.log.span().End {
		m.t.Fatalf("at the end the queue is %v, want every record finished", m.applied)
	}
	if o := m.q.order; o != nil && len(o.index.records)+len(o.index.chains)+len(o.letters) > 0 {
		m.t.Fatalf("at the end the leader has %+v, want nothing left", o)
	}
}
