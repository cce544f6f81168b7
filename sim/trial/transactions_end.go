package trial

import (
	"slices"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// txnTimeoutSlack is how long after its timeout an open transaction may take to be aborted once faults have ended.
const txnTimeoutSlack = 10 * time.Second

// allowTransactionsOnOneReplica lowers min.insync.replicas of __transaction_state, as the manual advises, if a
// reassignment has left one of its partitions with two replicas, and one of them is on a broker that fails.
func (t *trial) allowTransactionsOnOneReplica(fails func(*broker) bool) bool {
	failing := filter(t.brokers, fails)
	up := filter(t.liveBrokers(), (*broker).up)
	if len(failing) == 0 || len(up) == 0 {
		return true
	}
	isAffected := func(p *catalog.Partition) bool {
		hosts := func(b *broker) bool { return slices.Contains(p.Replicas, int32(b.id)) }
		return len(p.Replicas) == 2 && slices.ContainsFunc(failing, hosts)
	}
	topic, exists := node.Newest(up[0].running).Topic(txnStateTopic)
	reduced := exists && t.plan.reassigns(txnStateTopic) && slices.ContainsFunc(topic.Partitions, isAffected)
	if !t.exempt(checks.ExemptTransactionMinISR, reduced) {
		return true
	}
	c := t.newClient("min-isr", ActorPlan{})
	defer c.Close()
	return t.alterTopic(c, txnStateTopic, "min.insync.replicas", "1")
}

// readBack reads txnTopic with read_committed after the load. Every transaction must have ended, and must be visible
// completely or not at all, according to its outcome.
func (g *txnWorkload) readBack(when string) bool {
	t := g.t
	for _, d := range g.txns {
		for _, m := range d.written {
			m.seen = 0
		}
	}
	c := t.newClient("moves "+when, ActorPlan{})
	defer c.Close()
	r := g.newReader(c, client.FetchOptions{
		MaxWait: 10 * time.Millisecond, MinBytes: 1, MaxBytes: 8 << 20, PartitionMaxBytes: 1 << 20, Committed: true,
	})
	var longest time.Duration
	for _, p := range g.plan.Transactors {
		longest = max(longest, p.Longest)
	}
	if !r.readToEnd(when, t.host.Clock.Now().Add(longest+txnTimeoutSlack)) || !g.fenceAll(when) ||
		!r.readToEnd(when, t.host.Clock.Now().Add(txnTimeoutSlack)) {
		return false
	}
	for _, d := range g.txns {
		seen, want := 0, 0
		for _, m := range d.written {
			if m.seen > 1 {
				t.violate(checks.T6, "%s: %v: record %v is there %d times", when, d, m.id, m.seen)
			}
			seen += m.seen
			if m.seen > 0 || !m.log.superseded(m) {
				want++
			}
		}
		switch {
		case seen != 0 && seen != want:
			t.violate(checks.T1, "%s: %v is torn: %d of %d records are there", when, d, seen, want)
		case seen == 0 && d.outcome == committed && want > 0,
			seen > 0 && (d.outcome == aborted || !d.commitRequested || d.fenced):
			t.violate(checks.T3, "%s: %v: %d of %d records are there", when, d, seen, want)
		}
	}
	g.checkOrders(when, c)
	g.checkNoTears(when)
	return true
}

// logTorn is what a coordinator logs when a partition contradicts its receipts.
const logTorn = "transactions may be torn; run `millrace transaction check`"

// checkNoTears fails the run for a false alarm: the workload's plans lose no acknowledged record.
func (g *txnWorkload) checkNoTears(when string) {
	for _, b := range g.t.brokers {
		if b.node.Said(logTorn) > 0 {
			g.t.violate(checks.T13, "%s: %s has reported torn transactions, and nothing was lost", when, b.node.Name())
		}
	}
}

// readToEnd reads all partitions up to their high watermarks. It fails the run if an open transaction still blocks it
// at the deadline.
func (r *txnReader) readToEnd(when string, deadline host.Instant) bool {
	t := r.g.t
	for _, p := range r.positions {
		p.High = -1 // force a fetch that returns the current high watermark
	}
	for {
		r.poll()
		left := -1
		for i, p := range r.positions {
			if p.High < 0 || (p.Offset < max(p.High, r.g.logs[i].high) && !r.exhausted[i]) {
				left = i
			}
		}
		if left < 0 {
			return true
		}
		if t.host.Clock.Now() > deadline {
			p := r.positions[left]
			t.violate(checks.T11, "%s: a transaction is not decided: %v can be read up to %d of %d, the last stable offset is %d",
				when, r.g.logs[left], p.Offset, p.High, p.Stable)
			return false
		}
	}
}

// fenceAll initializes a new producer for each transactional id. That waits for all outstanding markers, even in
// partitions without records of the transaction.
func (g *txnWorkload) fenceAll(when string) bool {
	for _, p := range g.plan.Transactors {
		p.ActorPlan = ActorPlan{}
		x := g.newInstance("closer of "+p.ID, &p)
		ok := x.begin()
		x.client.Close()
		if !ok {
			g.t.violate(checks.T11, "%s: transactional id %s got no epoch within %v", when, p.ID, transactionPatience)
			return false
		}
	}
	return true
}
