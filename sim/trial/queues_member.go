package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
)

// shareMember is one instance of a share consumer, with a member id of its own.
type shareMember struct {
	w        *queueWorkload
	id       string
	plan     ShareMemberPlan
	era      *shareEra
	draws    *sim.Draws
	consumer *client.ShareConsumer
	sessions []*shareSession

	held []heldRecord
	// unsent are acknowledgements that wait for the next request.
	unsent []client.ShareAck
	// throttled is when the quota throttle time of the latest response ends. The member sends nothing until then.
	throttled host.Instant
	crashes   bool
}

// heldRecord is a record that a member works on. Its acknowledgement is sent at due, after the renewals.
type heldRecord struct {
	client.ShareAck
	due      host.Instant
	renewals int16
	pinned   bool
}

// consume is the task of a share group member. It starts a new instance whenever the previous one leaves or crashes,
// until done returns true.
func (w *queueWorkload) consume(name string, p ShareMemberPlan, done func() bool) {
	t := w.t
	d := t.world.Draws("actor/" + name)
	for ; !done(); t.host.Clock.Sleep(20 * time.Millisecond) {
		era := w.groups[p.Group].era
		if !w.ready || era == nil || era.closing {
			continue
		}
		w.instances++
		m := &shareMember{w: w, id: fmt.Sprint("member-", w.instances), plan: p, era: era, draws: d}
		m.consumer = client.NewShareConsumer(t.newClient(name, ActorPlan{First: p.First}), client.ShareOptions{
			Group:      era.name,
			Topic:      jobsTopic,
			ID:         m.id,
			Library:    p.Library,
			MaxRecords: p.MaxRecords,
			MinBytes:   p.MinBytes,
			MaxBytes:   p.MaxBytes,
			MaxWait:    p.MaxWait,
			Exact:      p.Exact,
			Stubborn:   p.Stubborn,
			Opened:     m.opened,
			Ended:      m.ended,
			Exchanged:  m.exchanged,
		})
		era.members++
		m.run(done)
		era.members--
	}
}

// run polls until the instance leaves or crashes.
func (m *shareMember) run(done func() bool) {
	w, t := m.w, m.w.t
	for leaves := false; !leaves && !done() && !m.era.closing; {
		if wait := m.throttled.Sub(t.host.Clock.Now()); wait > 0 {
			t.host.Clock.Sleep(min(wait, 100*time.Millisecond))
			continue
		}
		if err := m.consumer.Heartbeat(); err != nil {
			t.world.Note("%s: heartbeat: %v", m.id, err)
		}
		m.collect()
		if m.draws.Chance(m.plan.Restless) {
			leaves = m.misbehave()
		}
		if m.plan.Commits {
			m.unsent = append(m.consumer.Acknowledge(m.takeUnsent()), m.unsent...)
		}
		later, fetched := m.consumer.Fetch(m.takeUnsent())
		m.unsent = later
		if m.crashes {
			w.reached["members crashed"]++
			m.consumer.Disconnect()
			return
		}
		pause := time.Duration(m.draws.Skewed(1, 30)) * time.Millisecond
		if !fetched {
			pause = 100 * time.Millisecond
		}
		t.host.Clock.Sleep(pause)
		t.waitOutIdlePeriod(ActorPlan{})
	}
	m.collect()
	m.consumer.Leave(m.takeUnsent())
}

func (m *shareMember) takeUnsent() []client.ShareAck {
	acks := m.unsent
	m.unsent = nil
	return acks
}

// collect moves the acknowledgements that are due to unsent.
func (m *shareMember) collect() {
	now := m.w.t.host.Clock.Now()
	var kept []heldRecord
	for _, h := range m.held {
		ack := h.ShareAck
		if h.due > now || slices.ContainsFunc(m.unsent, h.same) {
			kept = append(kept, h)
			continue
		}
		if h.renewals > 0 || (h.pinned && m.w.pinned) {
			ack.Type, h.due, h.renewals = client.AckRenew, now.Add(m.era.plan.Lock/3), max(h.renewals-1, 0)
			kept = append(kept, h)
		}
		m.unsent = append(m.unsent, ack)
	}
	m.held = kept
}

func (h heldRecord) same(a client.ShareAck) bool {
	return a.Partition == h.Partition && a.Offset == h.Offset
}

// misbehave makes the member leave, disconnect, abandon a fetch, repeat a request or acknowledge another member's
// record. It reports whether the member leaves.
func (m *shareMember) misbehave() (leaves bool) {
	reached := m.w.reached
	switch m.draws.Below(8) {
	case 0:
		reached["members left"]++
		return true
	case 1:
		reached["connections closed"]++
		m.consumer.Disconnect()
	case 2:
		reached["fetches abandoned"]++
		m.consumer.Abandon(m.takeUnsent())
	case 3:
		reached["requests repeated"] += m.consumer.Repeat()
	default:
		m.acknowledgeForeign()
	}
	return false
}

// acknowledgeForeign accepts a record that the member does not hold, together with its own of that partition. The
// broker must refuse all of them. Half of the time the member then sends its own again.
func (m *shareMember) acknowledgeForeign() {
	q := sim.Pick(m.draws, m.era.queues...)
	if len(m.unsent) > 0 {
		q = m.era.queues[m.unsent[0].Partition]
	}
	last := q.latest
	if last == nil {
		return
	}
	foreign := heldRecord{
		Addr: last.session.Addr, Partition: q.partition, Offset: last.offset, Type: client.AckAccept,
	}
	if last.member == m {
		foreign.Offset++
	}
	if slices.ContainsFunc(m.unsent, foreign.same) ||
		slices.ContainsFunc(m.held, func(h heldRecord) bool { return h.same(foreign.ShareAck) }) {
		return
	}
	m.w.reached["acknowledgements of foreign records"]++
	own := m.takeUnsent()
	m.consumer.Acknowledge(append(slices.Clone(own), foreign.ShareAck))
	if m.draws.Chance(0.5) {
		m.unsent = own
	}
}

// process schedules the acknowledgement of a delivered record according to its jobFate.
func (m *shareMember) process(e *client.ShareExchange, a client.Acquired, j *job) {
	lock, healed := m.era.plan.Lock, m.w.t.healed
	h := heldRecord{
		Addr: e.Session.Addr, Partition: a.Partition, Offset: a.Offset, Type: client.AckAccept,
		due: e.Received,
	}
	m.held = slices.DeleteFunc(m.held, func(old heldRecord) bool { return h.same(old.ShareAck) })
	m.unsent = slices.DeleteFunc(m.unsent, h.same)
	switch {
	case j == nil && m.session(e.Session).broker.mayServeCorruption():
		h.Type = client.AckRelease
	case j == nil && m.plan.Library == client.ShareLibrdkafka && !slices.ContainsFunc(e.Acquired, hasRecord):
		return // librdkafka never acknowledges a fetch without records
	case j == nil:
		h.Type = client.AckGap
	case j.fate == fateFails && a.Count <= j.times, j.fate == fatePoison, j.fate == fateIgnored && healed:
		h.Type = client.AckRelease
	case j.fate == fateRejected:
		h.Type = client.AckReject
	case j.fate == fatePinned:
		h.pinned = true
	case healed: // accept at once: the remaining fates would only delay the end of the run
	case j.fate == fateKills && a.Count <= j.times:
		m.crashes = true
	case j.fate == fateIgnored:
		return
	case j.fate == fateLate && a.Count <= j.times:
		h.due = h.due.Add(lock + time.Duration(m.draws.Below(int64(lock/2))))
	case j.fate == fateRenewed && m.plan.Library != client.ShareLibrdkafka:
		h.due, h.renewals = h.due.Add(lock/3), j.times+1
	case j.fate == fateSlow || j.fate == fateRenewed:
		h.due = h.due.Add(lock / 3)
	}
	m.held = append(m.held, h)
}

func hasRecord(a client.Acquired) bool { return a.Record != nil }

// mayServeCorruption reports whether a response of b may have corrupt batches. The CRC does not cover their offsets.
func (b *broker) mayServeCorruption() bool {
	return b.trial.corruptsSegments() && !b.trial.healed && !b.hasIntactDisk()
}

// injectLeaderFault sometimes crashes a broker that has just responded, or transfers its leadership. This exposes
// responses sent before their state was durable, and hands active locks to a new leader. Once per run it also crashes
// the broker after a delivery at the limit, which the member then never acknowledges.
func (m *shareMember) injectLeaderFault(e *client.ShareExchange, b *broker) {
	w, t := m.w, m.w.t
	partition, last := int32(-1), false
	for _, a := range e.Acks {
		partition = a.Partition
	}
	for _, a := range e.Acquired {
		partition, last = a.Partition, last || a.Count >= m.era.plan.Limit
	}
	serving := b.up() && b.lost == "" && !b.stopping && !b.leaves
	switch {
	case w.plan.Strikes == 0 || t.stop || partition < 0 || !serving:
	case last && !w.crashedAtLimit && !m.crashes && m.draws.Chance(0.5):
		w.reached["leaders crashed after a last delivery"]++
		w.crashedAtLimit, m.held = true, nil
		b.node.Crash(sim.Kill)
	case w.leaderFaults >= w.plan.Strikes || !m.draws.Chance(0.06):
	case len(t.brokers) > 1 && m.draws.Chance(0.5):
		w.leaderFaults++
		w.reached["leaders replaced after a response"]++
		running := b.running
		b.node.Go("harness: leader transfer", func() { running.Transfer(w.topic.id, partition, -1) })
	default:
		w.leaderFaults++
		w.reached["leaders crashed after a response"]++
		b.node.Crash(sim.Pick(m.draws, sim.Power, sim.Power, sim.Kill))
	}
}
