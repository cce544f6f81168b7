package share

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/queue"
)

// row is what the consumers know of one record.
type row struct {
	holder    string
	until     host.Instant // of the lock
	inherited bool
	count     int16
	due       host.Instant // the record must not come before
	finished  bool
}

// flight is a write in flight, with its effect on the rows once it is applied.
type flight struct {
	write  *Write
	effect func(acquired []Delivery)
}

// model runs a Queue with delayed and failing writes and with elections, against one row for each record.
type model struct {
	q       *Queue
	config  Config
	applied *queue.Queue
	rows    []row
	flights []flight
	now     host.Instant
}

var members = rapid.SampledFrom([]string{"a", "b"})

func (m *model) propose(w *Write, effect func([]Delivery)) {
	if w != nil {
		m.flights = append(m.flights, flight{w, effect})
	}
}

func (m *model) complete(applied bool) {
	f := m.flights[0]
	m.flights = m.flights[1:]
	if applied {
		for _, a := range f.write.Actions {
			m.applied = queue.Apply(m.applied, a)
		}
	}
	m.q.Update(m.applied, m.config, m.now)
	acquired := m.q.Complete(f.write, applied, m.now)
	if applied && f.effect != nil {
		f.effect(acquired)
	}
}

func (m *model) flush() {
	for m.propose(m.q.Expire(m.now), nil); len(m.flights) > 0; m.propose(m.q.Expire(m.now), nil) {
		m.complete(true)
	}
}

// comeBack ends a row's lock at a time.
func (m *model) comeBack(r *row, at host.Instant, archives bool) {
	r.holder, r.due = "", at.Add(min(m.config.Backoff<<(r.count-1), m.config.MaxBackoff))
	r.finished = archives && r.count >= m.config.DeliveryLimit
}

func (m *model) fetch(t *rapid.T, member string, records int64) {
	p := m.q.Pick(Want{Log: Span{0, int64(len(m.rows))}, Records: records, Exact: true}, m.now)
	if p.Records > records {
		t.Fatalf("planned %d records, want at most %d", p.Records, records)
	}
	m.propose(m.q.Take(member, &p, &Read{End: int64(len(m.rows))}), func(acquired []Delivery) {
		for _, d := range acquired {
			for offset := d.First; offset < d.End; offset++ {
				r := &m.rows[offset]
				if r.holder != "" && r.until <= m.now {
					m.comeBack(r, r.until, !r.inherited)
				}
				if r.finished || r.holder != "" || m.now < r.due || d.Count != r.count+1 {
					t.Fatalf("at %d, %s got offset %d with count %d, which is %+v", m.now, member, offset, d.Count, *r)
				}
				*r = row{holder: member, until: m.now.Add(m.config.LockDuration), count: d.Count}
			}
		}
	})
}

func (m *model) acknowledge(t *rapid.T, member string, offset int64, kind AckType) {
	r := &m.rows[offset]
	holds, busy := r.holder == member && m.now < r.until, m.q.busy.overlaps(Span{offset, offset + 1})
	w, code := m.q.Acknowledge(member, []Ack{of(offset, offset, kind)}, false, m.now)
	// An offset without a record needs no lock, and its acknowledgement changes nothing.
	gap := offset >= m.applied.Start && m.applied.At(offset).Finished() &&
		(kind == Gap || m.applied.From(offset)[0].Cause == queue.Gap)
	if offset >= m.applied.Start && (code == wire.ErrNone) != ((holds || gap) && !busy) {
		t.Fatalf("at %d, %s acknowledges offset %d, which is %+v: got %v", m.now, member, offset, *r, code)
	}
	if code == wire.ErrNone && holds && kind == Renew {
		r.until = m.now.Add(m.config.LockDuration)
	}
	m.propose(w, func([]Delivery) {
		m.comeBack(r, m.now, true)
		if kind != Release {
			r.finished = true
		}
	})
}

func (m *model) elect(*rapid.T) {
	m.flush()
	m.now = m.now.Add(retryAfter) // a failed write may have put off the end of locks
	m.flush()
	for i := range m.rows {
		if r := &m.rows[i]; r.until > m.now {
			r.until, r.inherited = m.now.Add(m.config.LockDuration), true
		}
	}
	m.q = NewQueue()
	m.q.Update(m.applied, m.config, m.now)
}

func TestModel(t *testing.T) { rapid.Check(t, checkModel) }

func checkModel(t *rapid.T) {
	m := &model{rows: make([]row, 6), q: NewQueue(), config: Config{
		LockDuration: 3 * time.Second, DeliveryLimit: rapid.Int16Range(2, 5).Draw(t, "limit"), MaxLocks: 4, Renew: true,
		Backoff: time.Duration(rapid.IntRange(0, 2).Draw(t, "backoff")) * time.Second, MaxBackoff: 5 * time.Second,
	}}
	m.applied = queue.Apply(nil, queue.Action{Kind: queue.Open, Group: "g", Epoch: queue.Epoch{Offset: 1}})
	m.q.Update(m.applied, m.config, m.now)
	t.Repeat(map[string]func(*rapid.T){
		"fetch": func(t *rapid.T) { m.fetch(t, members.Draw(t, "member"), rapid.Int64Range(1, 4).Draw(t, "records")) },
		"acknowledge": func(t *rapid.T) {
			m.acknowledge(t, members.Draw(t, "member"), rapid.Int64Range(0, 5).Draw(t, "offset"), AckType(rapid.IntRange(0, 4).Draw(t, "type")))
		},
		"complete": func(t *rapid.T) {
			if len(m.flights) > 0 {
				m.complete(rapid.IntRange(0, 4).Draw(t, "outcome") < 4)
			}
		},
		"flush": func(*rapid.T) { m.flush() },
		"wait": func(t *rapid.T) {
			m.now = m.now.Add(time.Duration(rapid.IntRange(1, 4).Draw(t, "seconds")) * time.Second)
			m.propose(m.q.Expire(m.now), nil)
		},
		"leave": func(t *rapid.T) {
			member := members.Draw(t, "member")
			m.q.Release(member, m.now)
			for i := range m.rows {
				if r := &m.rows[i]; r.holder == member {
					r.until = min(r.until, m.now)
				}
			}
		},
		"elect": m.elect,
	})
	m.finish(t)
}

// finish has a consumer accept everything. Each record must come, unless it was acknowledged or has reached the limit.
func (m *model) finish(t *rapid.T) {
	for range 3 * len(m.rows) {
		m.now = m.now.Add(10 * time.Second)
		m.flush()
		m.fetch(t, "last", 4)
		m.flush()
		for offset, r := range m.rows {
			if r.holder == "last" {
				m.acknowledge(t, "last", int64(offset), Accept)
			}
		}
		m.flush()
	}
	for offset, r := range m.rows {
		if exhausted := r.holder != "" && !r.inherited && r.count >= m.config.DeliveryLimit; !r.finished && !exhausted {
			t.Fatalf("offset %d, which is %+v, never came", offset, r)
		}
	}
	if q := m.q; m.applied.Start != int64(len(m.rows)) || len(q.locks)+(q.waits.entries-1)+len(q.origins)+len(q.busy)+len(q.takes) > 0 {
		t.Fatalf("at the end the queue is %+v and its leader has %+v, want nothing left", m.applied, q)
	}
}
