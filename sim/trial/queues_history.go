package trial

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// queueHistory is what members saw of one partition in one era.
type queueHistory struct {
	era       *shareEra
	partition int32
	records   map[int64]*recordHistory
	// Invariant: minStart <= the queue's initial start offset <= maxStart. Records from maxStart on must be delivered.
	minStart, maxStart int64
	// Records below excused predate an accepted data loss, so checkFinished skips them.
	excused int64
	// described is the last start offset that the coordinator reported, or -1.
	described int64
	latest    *shareDelivery
	// heldStarts are the reported start offsets that were below the log start.
	heldStarts []int64
	// refusals are the requests that got INVALID_RECORD_STATE.
	refusals []*shareAck
}

func (q *queueHistory) String() string { return "share group " + q.name() }

func (q *queueHistory) name() string {
	return fmt.Sprintf("%s, %s-%d", q.era.name, jobsTopic, q.partition)
}

func (q *queueHistory) record(offset int64) *recordHistory {
	if q.records[offset] == nil {
		q.records[offset] = &recordHistory{offset: offset}
	}
	return q.records[offset]
}

// recordHistory is what members saw of one offset.
type recordHistory struct {
	offset     int64
	deliveries []*shareDelivery
	acks       []*shareAck
}

// interval is a time span, on the clients' clock, at some point of which a broker handled a request.
type interval struct{ from, until host.Instant }

// shareDelivery is a record in a response that a member received.
type shareDelivery struct {
	interval
	member  *shareMember
	session *shareSession
	offset  int64
	count   int16
	// job is nil if the response had no valid record at the offset.
	job *job
	// suspect is set if the broker may have read the record from a corrupt segment.
	suspect bool
}

// shareAck is the acknowledgement of one offset. If its outcome is unknown, it may take effect at any later time.
type shareAck struct {
	interval
	member  *shareMember
	kind    client.AckType
	outcome client.Outcome
	err     error
	// requestRecords are all records of the partition in the same request, which succeed or fail together. It is set
	// only for queueHistory.refusals.
	requestRecords []*recordHistory
}

// lostFetch is a fetch that may have acquired records of a partition without the member learning of it.
type lostFetch struct {
	interval
	partition int32
}

// shareSession is a member's share session with one broker process.
type shareSession struct {
	*client.ShareSession
	broker *broker
	boots  int
	// alive is the send time of the last successful request. failed is the send time of the first request that failed
	// or closed the session, or 0.
	alive, failed host.Instant
	// confirmed is set once a request has succeeded, closed once the final one was sent.
	confirmed, closed bool
	// releases is the interval in which the broker may have ended the session and released the member's locks. If
	// crashed is set, the broker instead crashed before releases.until, and released nothing.
	releases interval
	crashed  bool
}

// maxRequestDelay is how long after a client's timeout a running broker may still act on its request or its
// disconnection.
const maxRequestDelay = 30 * time.Second

// gone reports whether the broker's process has ended.
func (s *shareSession) gone() bool {
	return !s.broker.node.Running() || s.broker.node.Boots() != s.boots
}

// horizon returns the latest time at which the requests sent so far in this session can take effect.
func (s *shareSession) horizon(now host.Instant) host.Instant {
	if s.gone() {
		return now
	}
	return now.Add(maxRequestDelay)
}

func (t *trial) brokerAt(addr string) *broker {
	return t.brokers[slices.IndexFunc(t.brokers, func(b *broker) bool { return b.addr() == addr })]
}

func (m *shareMember) opened(x *client.ShareSession) {
	b := m.w.t.brokerAt(x.Addr)
	m.sessions = append(m.sessions, &shareSession{
		ShareSession: x, broker: b, boots: b.node.Boots(), alive: m.w.t.host.Clock.Now(),
	})
}

func (m *shareMember) session(x *client.ShareSession) *shareSession {
	return m.sessions[slices.IndexFunc(m.sessions, func(s *shareSession) bool { return s.ShareSession == x })]
}

// ended notes when a session may have released records. In general a connection can break without the client noticing.
// With a single broker and a network that resets nothing, only the client or a crash ends it.
func (m *shareMember) ended(x *client.ShareSession) {
	t, s := m.w.t, m.session(x)
	now := t.host.Clock.Now()
	s.releases = interval{s.alive, s.horizon(now)}
	if len(t.brokers) == 1 && t.plan.World.Net.Reset == 0 && len(t.plan.Faults) == 0 {
		s.releases.from, s.crashed = cmp.Or(s.failed, now), s.gone() && !s.closed
	}
}

// exchanged adds the outcome of a request to the history, and gives the member its records.
func (m *shareMember) exchanged(e *client.ShareExchange) {
	w, s := m.w, m.session(e.Session)
	w.t.world.Note("oracle: %s at %s: acknowledges %v: %v, %v; fetches %v: %v",
		m.id, s.Addr, e.Acks, e.Err, e.AckErrors, e.Fetched, e.FetchErrors)
	s.closed = s.closed || e.Closes
	if s.failed == 0 && (e.Err != nil || e.Closes) {
		s.failed = e.Sent
	}
	if e.Err == nil {
		m.confirm(s, e)
	}
	if e.Throttle > 0 {
		w.reached["responses throttled"]++
		m.throttled = max(m.throttled, e.Received.Add(e.Throttle))
	}
	m.noteAcks(e)
	for _, p := range e.Fetched {
		// A leader that is deposed or stops during a fetch responds without the records that it may have locked.
		switch code := e.FetchErrors[p]; {
		case errors.Is(e.Err, client.ErrUnanswered):
			*m.era.lost = append(*m.era.lost, lostFetch{interval{e.Sent, s.horizon(e.Received)}, p})
		case code == wire.ErrNotLeaderOrFollower || code == wire.ErrKafkaStorageError || s.broker.stopping:
			*m.era.lost = append(*m.era.lost, lostFetch{interval{e.Sent, e.Received}, p})
		}
	}
	w.checkGaps(e, m.era.name, w.topic)
	for _, a := range e.Acquired {
		m.process(e, a, m.noteDelivery(e, s, a))
	}
	for _, p := range e.Fetched {
		if m.era.plan.Ordered && len(e.Acquired) > 0 {
			w.checkOrder(e, m.era.name, w.topic, p, w.keys[p])
		}
	}
	if e.Err == nil && !s.gone() {
		m.injectLeaderFault(e, s.broker)
	}
}

// confirm records a successful request in s. The first one proves that the member's earlier sessions with that broker
// have ended.
func (m *shareMember) confirm(s *shareSession, e *client.ShareExchange) {
	for _, old := range m.sessions {
		if !s.confirmed && old.confirmed && old.broker == s.broker {
			old.releases.until = min(old.releases.until, e.Received)
		}
	}
	s.alive, s.confirmed = e.Sent, true
}

// ackOutcome classifies the error of an acknowledgement.
func ackOutcome(err error) client.Outcome {
	var code wire.ErrorCode
	switch {
	case err == nil:
		return client.Acked
	case errors.Is(err, client.ErrUnanswered) || !errors.As(err, &code) || code == wire.ErrRequestTimedOut:
		return client.Unknown
	}
	return client.Refused
}

func (m *shareMember) noteAcks(e *client.ShareExchange) {
	for _, q := range m.era.queues {
		err := cmp.Or(e.Err, e.AckErrors[q.partition].Err())
		var with []*recordHistory
		var last *shareAck
		for _, a := range e.Acks {
			if a.Partition == q.partition {
				r := q.record(a.Offset)
				last = &shareAck{
					interval: interval{e.Sent, e.Received}, member: m, kind: a.Type, outcome: ackOutcome(err), err: err,
				}
				r.acks, with = append(r.acks, last), append(with, r)
				m.w.reached[fmt.Sprintf("acknowledgements: %v, %v", a.Type, last.outcome)]++
			}
		}
		if last != nil && client.IsCode(err, wire.ErrInvalidRecordState) {
			last.requestRecords, q.refusals = with, append(q.refusals, last)
		}
	}
}

// noteDelivery adds a delivery to the history, checks its offset, contents and timestamp, and returns its job, or nil
// if it has none.
func (m *shareMember) noteDelivery(e *client.ShareExchange, s *shareSession, a client.Acquired) *job {
	w, t, q := m.w, m.w.t, m.era.queues[a.Partition]
	t.world.Note("oracle: %v: %s receives offset %d with count %d", q, m.id, a.Offset, a.Count)
	r := q.record(a.Offset)
	d := &shareDelivery{interval: interval{e.Sent, e.Received}, member: m, session: s, offset: a.Offset, count: a.Count}
	d.suspect = t.exempt(checks.ExemptCorruptDelivery, s.broker.mayServeCorruption())
	r.deliveries, q.latest, q.maxStart = append(r.deliveries, d), d, min(q.maxStart, a.Offset)
	w.reached["deliveries"]++
	if a.Count > 1 {
		w.reached["redeliveries"]++
	}
	if a.Offset < q.minStart {
		w.violated(checks.Q1, q, r, "was delivered although the queue begins at %d or later", q.minStart)
	}
	if a.Record == nil {
		return nil
	}
	d.job = w.findJob(a.Record)
	switch {
	case d.job == nil:
		w.violated(checks.Q1, q, r, "was delivered with a record that was never sent: key %q", a.Record.Key)
	case w.plan.Delay > 0 && t.host.Clock.Wall().UnixMilli() < d.job.Timestamp && !d.suspect:
		w.violated(checks.Q10, q, r, "was delivered %d ms before its timestamp", d.job.Timestamp-t.host.Clock.Wall().UnixMilli())
	}
	return d.job
}

// violated fails the run, with the history of the offset.
func (w *queueWorkload) violated(check *checks.Check, q *queueHistory, r *recordHistory, format string, args ...any) bool {
	lines := make(map[host.Instant][]string)
	add := func(at interval, what string) {
		lines[at.from] = append(lines[at.from],
			fmt.Sprintf("\n  %v to %v: %s", w.worldTime(at.from), w.worldTime(at.until), what))
	}
	for _, a := range r.acks {
		add(a.interval, fmt.Sprintf("%s sends %v: %v", a.member.id, a.kind, cmp.Or(a.err, error(wire.ErrNone))))
	}
	for _, d := range r.deliveries {
		add(d.interval,
			fmt.Sprintf("%s receives it from %s with count %d", d.member.id, d.session.broker.node.Name(), d.count))
	}
	var history strings.Builder
	for _, at := range slices.Sorted(maps.Keys(lines)) {
		history.WriteString(strings.Join(lines[at], ""))
	}
	what := fmt.Sprintf("offset %d %s", r.offset, fmt.Sprintf(format, args...))
	w.t.violate(check, "%v: %s%s", q, what, history.String())
	return false
}

// worldTime converts a time of the clients' clock to the time in traces.
func (w *queueWorkload) worldTime(at host.Instant) time.Duration {
	return (w.t.world.Now() - w.t.host.Clock.Now().Sub(at)).Round(time.Microsecond)
}
