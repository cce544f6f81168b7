package harness

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
)

// The APIs that faults are aimed at. acknowledge includes a ShareFetch that has acknowledgements.
const (
	produce          = "Produce"
	addPartitions    = "AddPartitionsToTxn"
	addOffsets       = "AddOffsetsToTxn"
	txnOffsetCommit  = "TxnOffsetCommit"
	endTxn           = "EndTxn"
	offsetCommit     = "OffsetCommit"
	acknowledge      = "ShareAcknowledge"
	fetch            = "Fetch"
	shareFetch       = "ShareFetch"
	classicHeartbeat = "Heartbeat"
	shareHeartbeat   = "ShareGroupHeartbeat"
)

const (
	// A request is frequent up to the first interval, and rare beyond the second. maxInterval admits Kafka Streams' 30 seconds.
	frequentInterval = 2500 * time.Millisecond
	rareInterval     = 8 * time.Second
	maxInterval      = 35 * time.Second
	// maxCycle limits the requests of a cycle, apart from commits and declared output.
	maxCycle = 10
)

// request is a kind of request. Only Produce has a topic.
type request struct{ api, topic string }

func (q request) String() string { return strings.TrimSuffix(q.api+":"+q.topic, ":") }

// commits reports whether the request makes work final.
func (q request) commits() bool {
	return q.api == endTxn || q.api == offsetCommit || q.api == acknowledge
}

// recurrence says when a kind of request succeeded and had an effect.
type recurrence struct {
	request
	first, last verdict.Time
	// interval is the longest gap without faults. Until it is measured, it is the wait for the first request.
	interval time.Duration
	measured bool
	// provoked is true if it first appeared during the severe faults, as a dead letter for a failed write does.
	provoked bool
	// recurs is true if one process kept sending it, and not only at its start. resumed is the first request of the last process.
	recurs  bool
	resumed verdict.Time
	// readBack is true for a write to a topic that the program also reads.
	readBack bool
}

// feedsProgram reports whether the program keeps writing a topic that it also reads, so that its results depend on the writes.
func (n recurrence) feedsProgram() bool { return n.readBack && n.recurs && !n.provoked }

// cycle lists the writes and commits of the program in the order in which they first appeared.
type cycle []recurrence

func (c cycle) of(q request) recurrence {
	if i := slices.IndexFunc(c, func(n recurrence) bool { return n.request == q }); i >= 0 {
		return c[i]
	}
	return recurrence{}
}

func (c cycle) has(api string) bool {
	return slices.ContainsFunc(c, func(n recurrence) bool { return n.api == api })
}

// commit returns the request that commits the input, or the zero value.
func (c cycle) commit() recurrence {
	if c.has(txnOffsetCommit) {
		return c.of(request{api: endTxn})
	}
	return cmp.Or(c.of(request{api: offsetCommit}), c.of(request{api: acknowledge}))
}

func (c cycle) commitInterval() time.Duration {
	if n := c.commit(); n.measured || n.api == "" {
		return n.interval
	}
	return maxInterval
}

// writeInterval returns the interval of the most frequent output, and 0 if there is none.
func (c cycle) writeInterval(e verdict.Expectation) (shortest time.Duration) {
	for _, n := range c {
		if n.api == produce && e.IsOutput(n.topic) && n.measured && (shortest == 0 || n.interval < shortest) {
			shortest = n.interval
		}
	}
	return shortest
}

// cycleLog is the part of the recorder that learns the cycle.
type cycleLog struct {
	requests  cycle
	firstWork verdict.Time
	period    period
}

// period is a part of the run. After the first, gaps include waits and retries that the harness has caused.
type period int

const (
	noFaults period = iota
	mildFaults
	severeFaults
	afterFaults
)

// working returns the time since the program's first work.
func (r *recorder) working() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Duration(r.now() - r.firstWork)
}

func (r *recorder) cycle() cycle {
	r.mu.Lock()
	defer r.mu.Unlock()
	read := map[string]bool{}
	for key := range r.paces {
		read[key.topic] = true
	}
	for p := range r.fetched {
		read[p.Topic] = true
	}
	c := slices.Clone(r.requests)
	for i := range c {
		c[i].readBack = c[i].api == produce && read[c[i].topic]
	}
	return c
}

func (r *recorder) enter(p period) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.period = p
}

// repeat notes a request that had an effect.
func (r *recorder) repeat(e faultrule.Exchange, q request) {
	if e.Fault == faultrule.DropResponse || e.Fault == faultrule.Delay {
		r.s.applied++
	}
	at := r.began(e)
	r.firstWork = cmp.Or(r.firstWork, at)
	i := slices.IndexFunc(r.requests, func(n recurrence) bool { return n.request == q })
	if i < 0 {
		wait := time.Duration(max(0, at-r.firstWork))
		if len(r.requests) < maxCycle || q.api != produce || slices.Contains(r.expect.Outputs(), q.topic) {
			r.requests = append(r.requests, recurrence{request: q, first: at, last: at, resumed: at, interval: min(wait, maxInterval),
				measured: wait > rareInterval, provoked: r.period >= severeFaults})
		}
		return
	}
	n := &r.requests[i]
	if n.last == n.first && !n.measured {
		n.interval = 0
	}
	if r.period == noFaults || !n.measured {
		n.interval = min(maxInterval, max(n.interval, time.Duration(at-n.last)))
	}
	if n.last < r.abandonedAt {
		n.resumed = at
	}
	n.recurs = n.recurs || time.Duration(at-n.resumed) > time.Second
	// Requests for several partitions, or from several instances, come together.
	n.last, n.measured = max(n.last, at), n.measured || time.Duration(at-n.first) > time.Second
}

// hasWork reports whether a request that has just arrived would change something. With afterOutput, a commit must also follow
// output that the previous one did not cover: a crash before the commit of filtered records shows nothing.
func (r *recorder) hasWork(q request, m wire.Message, afterOutput bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if afterOutput && q.commits() && r.s.writes && r.s.wroteAt < r.requests.of(q).last {
		return false
	}
	switch m := m.(type) {
	case *wire.EndTxnRequest:
		return m.Committed
	case *wire.OffsetCommitRequest:
		for p, offset := range r.offsetsOf(m) {
			// Another group may be further in the same partition.
			if offset > cmp.Or(r.finished[assignment{m.GroupId, p}].offset, r.committed[p]) {
				return true
			}
		}
		return false
	}
	return q.api != acknowledge || len(r.acknowledged(m)) > 0
}
