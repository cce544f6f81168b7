package trial

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"millrace/node"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// txnWorkload is the workload of transactions, and tracks them and their output topic. It checks these invariants of
// docs/internals/simulator-checks.md:
//
//	T1  a read_committed consumer receives all of a transaction or none of it
//	T2  it receives nothing of one that was aborted or rejected
//	T3  it receives every one whose commit was acknowledged
//	T4  it receives none before its commit was requested
//	T5  the last stable offset does not exceed the high watermark, and never decreases on a node
//	T8  a fenced producer has no effect, and no producer is fenced without a reason
//	T9  a marker ends one transaction
//	T10 a fetch lists the aborted transactions that the consumer needs
//	T11 without faults, every transaction completes in time
//	T12 a rejected batch is nowhere
type txnWorkload struct {
	noHooks
	t      *trial
	plan   *TransactionsPlan
	topic  *topicState
	logs   []*txnLog
	txns   []*txn
	orders *orderLog // input of the consume-transform-produce loop; nil if the plan has none
	// ids holds the state of each transactional id.
	ids            map[string]*txnIDState
	requests       []capturedRequest
	transientTopic string // short-lived topic that transactions may also write to, or ""
	reached        map[string]int
}

// txnIDState tracks the producer ids and epochs that were assigned to one transactional id.
type txnIDState struct {
	initCount int // number of producers that have sent InitProducerId
	// pendingInits counts the producers whose InitProducerId is in flight, or was retried so that a duplicate may be.
	// Such a request can still fence the current producer.
	pendingInits int
	// id and epoch are the latest that InitProducerId has returned.
	id    int64
	epoch int16
	// current is the latest producer id and epoch, from InitProducerId or EndTxn. pastIDs are the earlier producer ids.
	current producerEpoch
	pastIDs []int64
}

// initializedAfter reports whether InitProducerId has returned a higher epoch for this producer id, or another id has
// replaced it. Either fences the given one.
func (o *txnIDState) initializedAfter(id int64, epoch int16) bool {
	return (o.id == id && o.epoch > epoch) || slices.Contains(o.pastIDs, id)
}

// txnLog is the model of one partition of txnTopic.
type txnLog struct {
	*partitionLog
	written map[int64]*txnRecord // acknowledged or fetched records, by offset
	stable  map[string]int64     // highest last stable offset that each broker process has reported
	keys    map[string][]*txnRecord
}

// txn records what one transaction wrote, how it ended, and what consumers saw of it.
type txn struct {
	number   uint32
	producer *txnProducer
	id       int64
	epoch    int16
	written  []*txnRecord
	// offsets are the consumer offsets in ordersTopic that the transaction commits.
	offsets []*client.Commit
	outcome txnOutcome
	// commitRequested is set just before EndTxn(commit) is sent. fenced is set if a newer producer had the
	// transactional id by then.
	commitRequested, fenced bool
	// delivered is a record of the transaction that a read_committed consumer received, and skipped one that a consumer
	// passed over. Atomicity requires that at most one is set.
	delivered, skipped *txnRecord
}

type txnOutcome int

const (
	undecided txnOutcome = iota // still open, or the outcome is unknown
	committed
	aborted
)

func (d *txn) String() string {
	return fmt.Sprintf("transaction %d of %s (%s, id %s, producer %d/%d, %s)",
		d.number, d.producer.name, d.producer.plan.Library, d.producer.plan.ID, d.id, d.epoch,
		[...]string{"unknown outcome", "committed", "aborted"}[d.outcome])
}

// txnRecord is a record of a transaction.
type txnRecord struct {
	id     recordID
	txn    *txn
	log    *txnLog
	key    string // set only if the topic is compacted
	value  string
	batch  *client.Batch
	offset int64 // -1 until the record is acknowledged or read
	seen   int   // number of times fetched; reset before each final read
}

func newTxnWorkload(t *trial) workload {
	if t.plan.Transactions == nil {
		return nil
	}
	return &txnWorkload{t: t, plan: t.plan.Transactions, ids: make(map[string]*txnIDState), reached: make(map[string]int)}
}

func (g *txnWorkload) configure(_ *broker, c *node.Config) { c.LastEpoch = g.plan.LastEpoch }

func (g *txnWorkload) replicas() int16 { return cmp.Or(g.plan.Replicas, g.t.plan.workloadReplicas()) }

func (g *txnWorkload) createTopics(c *client.Client) bool {
	t, p := g.t, g.plan
	state, err := t.createTopic(c, TopicPlan{
		Name: txnTopic, Partitions: p.Partitions, Replicas: g.replicas(), Configs: p.Configs,
	})
	if err != nil {
		t.violate(checks.D18, "create topic %s: %w", txnTopic, err)
		return false
	}
	g.topic = state
	for _, l := range state.logs[:p.Partitions] {
		g.logs = append(g.logs, &txnLog{
			partitionLog: l,
			written:      make(map[int64]*txnRecord),
			stable:       make(map[string]int64),
			keys:         make(map[string][]*txnRecord),
		})
	}
	if p.Group != "" {
		state, err := t.createTopic(c, TopicPlan{
			Name: ordersTopic, Partitions: int32(len(p.Transactors)), Replicas: g.replicas(),
		})
		if err != nil {
			t.violate(checks.D18, "create topic %s: %w", ordersTopic, err)
			return false
		}
		g.orders = &orderLog{topic: state}
	}
	return true
}

// start starts the transactional producers and the consumers.
func (g *txnWorkload) start() {
	for i, p := range g.plan.Transactors {
		g.spawn(fmt.Sprint("transactional-producer-", i), func(name string) { g.transact(name, p) })
	}
	if g.orders != nil {
		g.spawn("order-producer", func(name string) { g.placeOrders(name, g.plan.Orderer) })
	}
	if g.plan.Zombie.Kind != "" {
		g.spawn("transaction-zombie", func(name string) { g.resendOld(name, g.plan.Zombie) })
	}
	if g.plan.Passer.Kind != "" {
		g.spawn("transient-topic-admin", func(name string) { g.churnTopics(name, g.plan.Passer) })
	}
	for i, a := range g.plan.Readers {
		g.spawn(fmt.Sprint("transaction-consumer-", i), func(name string) { g.consume(name, a, !g.plan.Plain[i]) })
	}
}

func (g *txnWorkload) spawn(name string, act func(name string)) {
	g.t.spawn(name, func() { act(name) })
}

func (g *txnWorkload) ownTopics() []ownTopic {
	if g.topic == nil {
		return nil
	}
	return []ownTopic{{topicState: g.topic, compacted: g.plan.compacts(), tracked: true}}
}

func (g *txnWorkload) at(p phase) bool {
	switch p {
	case phaseStable:
		isLost := func(b *broker) bool { return b.lost != "" }
		return g.t.allowTransactionsOnOneReplica(isLost)
	case phaseReplicated:
		return g.checkLogs(atTheEnd)
	case phaseRestarted:
		return g.t.awaitReplicas() && g.checkLogs(afterRestart)
	}
	return true
}

func (g *txnWorkload) coverage(counts map[string]int) {
	for what, n := range g.reached {
		counts["(transactions) "+what] += n
	}
}

// placeRecord records that m is at offset. It fails the run if m had another offset, or the offset another record.
func (g *txnWorkload) placeRecord(m *txnRecord, offset int64, how string) {
	l := m.log
	have := l.written[offset]
	switch {
	case have != nil && have != m:
		g.t.violate(checks.D1, "%v: offset %d holds record %v, and now %v (%s)", l, offset, have.id, m.id, how)
	case m.offset >= 0 && m.offset != offset:
		g.t.violate(checks.D1Duplicate, "%v: record %v is at offset %d and at %d (%s)", l, m.id, m.offset, offset, how)
	}
	l.written[offset], m.offset = m, offset
}

// batchDone records the outcome of a transactional batch, and checks that no record of a rejected batch was read. It
// ignores batches outside txnTopic.
func (g *txnWorkload) batchDone(d *txn, b *client.Batch) {
	if b.Topic != txnTopic {
		return
	}
	g.recordBatch(d, b)
	for i, r := range b.Records {
		m := d.find(r.Value)
		switch {
		case b.Outcome == client.Refused && m.offset >= 0:
			g.t.violate(checks.T12, "%v: record %v was refused (%v) and is at offset %d", m.log, m.id, b.Err, m.offset)
		case b.Outcome == client.Acked && b.Offset >= 0:
			g.placeRecord(m, b.Offset+int64(i), "acknowledged")
		}
	}
}

// findRecord returns the sent record whose id is in value, or nil.
func (g *txnWorkload) findRecord(value []byte) *txnRecord {
	id, ok := parseValue(value)
	if !ok || id.producer == 0 || int(id.producer) > len(g.txns) {
		return nil
	}
	return g.txns[id.producer-1].find(value)
}

func (d *txn) find(value []byte) *txnRecord {
	id, ok := parseValue(value)
	if !ok || id.producer != d.number || id.count == 0 || int(id.count) > len(d.written) {
		return nil
	}
	return d.written[id.count-1]
}

// decided records the result of EndTxn, and checks it against what consumers have seen.
func (g *txnWorkload) decided(d *txn, commit bool, called host.Instant, err error) {
	g.recordEnd(d, commit, called, err)
	g.t.world.Note("oracle: %v: end, commit %v: %v", d, commit, err)
	switch {
	case err != nil && (!commit || errors.Is(err, client.ErrUnanswered)):
		return
	case err != nil || !commit:
		d.outcome = aborted
	case d.fenced:
		g.t.violate(checks.T8, "%v was committed although another instance had its transactional id", d)
	default:
		d.outcome = committed
	}
	g.checkVisibility(d)
}

// checkVisibility checks T1 to T4: what consumers received or skipped of a transaction must agree with its outcome.
func (g *txnWorkload) checkVisibility(d *txn) {
	switch {
	case d.delivered != nil && d.skipped != nil:
		g.t.violate(checks.T1, "%v is torn: a consumer received record %v at %v/%d, and one skipped %v at %v/%d",
			d, d.delivered.id, d.delivered.log, d.delivered.offset,
			d.skipped.id, d.skipped.log, d.skipped.offset)
	case d.delivered != nil && (d.outcome == aborted || !d.commitRequested || d.fenced):
		violated := checks.T4
		if d.outcome == aborted || d.fenced {
			violated = checks.T2
		}
		g.t.violate(violated, "%v: a consumer received record %v at %v/%d; commit requested: %v, with an old epoch: %v",
			d, d.delivered.id, d.delivered.log, d.delivered.offset, d.commitRequested, d.fenced)
	case d.skipped != nil && d.outcome == committed:
		g.t.violate(checks.T3, "%v: a consumer did not receive record %v at %v/%d", d, d.skipped.id, d.skipped.log, d.skipped.offset)
	}
}

// cannotBeFenced reports whether the coordinator has no reason to fence x: no other producer has initialized its
// transactional id, its transaction cannot have timed out, and the id cannot have expired. It is always false if wall
// clocks jump.
func (g *txnWorkload) cannotBeFenced(x *txnProducer, began host.Instant) bool {
	o, now := g.ids[x.plan.ID], g.t.host.Clock.Now()
	if idle := now.Sub(x.lastStored); g.plan.Expiration > 0 && idle > g.plan.Expiration*8/10 {
		return false
	}
	jumps := g.t.exempt(checks.ExemptTransactionClock, g.t.plan.wallClockJumps())
	return x.uncontested && o.initCount == x.number && !x.mayHaveTimedOut(began, now) && !jumps
}
