package trial

import (
	"errors"
	"fmt"

	"millrace/node"
	"millrace/node/host"
	"millrace/sim/client"
)

// ledger is what is known of transactions and of the topic into which they write. Held against it, by the numbers in
// docs/simulation.md:
//
//	T1  a reader of committed records is given all of a transaction or nothing
//	T2  he is given nothing of one that was aborted or refused
//	T3  he is given each one whose commit was answered
//	T4  and none before its commit was asked for
//	T5  the last stable offset is no higher than the high watermark, and falls on no node
//	T8  who was fenced decides nothing any more, and who was not is not refused
//	T9  a marker ends one transaction
//	T10 he hears of the aborted transactions that he needs
//	T11 when nothing breaks any more, every transaction is decided in time
//	T12 what was refused is nowhere
type ledger struct {
	noHooks
	t      *trial
	plan   *TransactionsPlan
	topic  *topicState
	logs   []*movesLog
	deals  []*deal
	orders *orders // nil when nobody takes any
	// owners are the latest instances by transactional id.
	owners  map[string]*owner
	said    []heard
	passing string // the topic that passes, "" when there is none
	reached map[string]int
}

// owner is what is known of a transactional id.
type owner struct {
	begun int // how many instances have asked for an epoch
	// open is how many of them have got no answer, or asked more than once: what they sent may still give somebody a new epoch.
	open int
	// id and epoch are the highest that an instance was given at its begin.
	id    int64
	epoch int16
	// now are the id and epoch that were given out last, past the ids before.
	now  given
	past []int64
}

// after says that another instance had begun after the one that got this epoch.
func (o *owner) after(id int64, epoch int16) bool { return o.id == id && o.epoch > epoch }

// movesLog is a partition of the topic.
type movesLog struct {
	*partitionLog
	moves  map[int64]*move  // by offset
	stable map[string]int64 // the last stable offset that each start of each node has shown
	keys   map[string][]*move
}

// deal is a transaction.
type deal struct {
	number uint32
	who    *instance
	id     int64
	epoch  int16
	moves  []*move
	// offsets are how far the transaction comes in orders.
	offsets []*client.Commit
	fate    fate
	// asked says that its commit was asked for; late that another instance had been given its transactional id by then.
	asked, late bool
	// shown and hidden are records that readers of committed ones were given, or passed.
	shown, hidden *move
}

type fate int

const (
	undecided fate = iota // or nobody knows
	committed
	aborted
)

func (d *deal) String() string {
	return fmt.Sprintf("transaction %d of %s (%s, id %s, producer %d/%d, %s)", d.number, d.who.name, d.who.plan.Library, d.who.plan.ID, d.id, d.epoch, [...]string{"unknown outcome", "committed", "aborted"}[d.fate])
}

// move is a record of a transaction.
type move struct {
	id     recordID
	deal   *deal
	log    *movesLog
	key    string // of a compacted topic
	value  string
	batch  *client.Batch
	offset int64 // -1 as long as it is not known
	seen   int   // times, at the end
}

func newLedger(t *trial) workload {
	if t.plan.Transactions == nil {
		return nil
	}
	return &ledger{t: t, plan: t.plan.Transactions, owners: make(map[string]*owner), reached: make(map[string]int)}
}

func (g *ledger) configure(_ *broker, c *node.Config) { c.LastEpoch = g.plan.LastEpoch }

func (g *ledger) createTopics(c *client.Client) bool {
	t, p := g.t, g.plan
	state, err := t.createTopic(c, TopicPlan{Name: movesTopic, Partitions: p.Partitions, Replicas: p.Replicas, Configs: p.Configs})
	if err != nil {
		t.failf("create topic %s: %w", movesTopic, err)
		return false
	}
	g.topic = state
	for _, l := range state.logs[:p.Partitions] {
		g.logs = append(g.logs, &movesLog{partitionLog: l, moves: make(map[int64]*move), stable: make(map[string]int64), keys: make(map[string][]*move)})
	}
	if p.Group != "" {
		state, err := t.createTopic(c, TopicPlan{Name: ordersTopic, Partitions: int32(len(p.Transactors)), Replicas: p.Replicas})
		if err != nil {
			t.failf("create topic %s: %w", ordersTopic, err)
			return false
		}
		g.orders = &orders{topic: state}
	}
	return true
}

// start starts the transactional producers and the consumers.
func (g *ledger) start() {
	for i, p := range g.plan.Transactors {
		g.spawn(fmt.Sprint("transactor-", i), func(name string) { g.transact(name, p) })
	}
	if g.orders != nil {
		g.spawn("orderer", func(name string) { g.placeOrders(name, g.plan.Orderer) })
	}
	if g.plan.Zombie.Kind != "" {
		g.spawn("zombie of transactors", func(name string) { g.haunt(name, g.plan.Zombie) })
	}
	if g.plan.Passer.Kind != "" {
		g.spawn("passer", func(name string) { g.pass(name, g.plan.Passer) })
	}
	for i, a := range g.plan.Readers {
		g.spawn(fmt.Sprint("moves-reader-", i), func(name string) { g.follow(name, a, !g.plan.Plain[i]) })
	}
}

func (g *ledger) spawn(name string, act func(name string)) { g.t.spawn(name, func() { act(name) }) }

func (g *ledger) ownTopics() []ownTopic {
	if g.topic == nil {
		return nil
	}
	return []ownTopic{{topicState: g.topic, compacted: g.plan.compacts(), tracked: true}}
}

func (g *ledger) at(p phase) bool {
	switch p {
	case phaseReplicated:
		return g.checkLogs(atTheEnd)
	case phaseRestarted:
		return g.t.awaitCopies() && g.checkLogs(afterRestart)
	}
	return true
}

func (g *ledger) coverage(counts map[string]int) {
	for what, n := range g.reached {
		counts["(transactions) "+what] += n
	}
}

// placeMove notes where a record is: there and nowhere else, for ever.
func (g *ledger) placeMove(m *move, offset int64, how string) {
	l := m.log
	have := l.moves[offset]
	switch {
	case have != nil && have != m:
		g.t.failf("%v: offset %d holds record %v, and now %v (%s)", l, offset, have.id, m.id, how)
	case m.offset >= 0 && m.offset != offset:
		g.t.failf("%v: record %v is at offset %d and at %d (%s)", l, m.id, m.offset, offset, how)
	}
	l.moves[offset], m.offset = m, offset
}

// moveDone takes the outcome of a batch.
func (g *ledger) moveDone(d *deal, b *client.Batch) {
	if b.Topic != movesTopic {
		return
	}
	g.recordMoves(d, b)
	for i, r := range b.Records {
		m := d.find(r.Value)
		switch {
		case b.Outcome == client.Refused && m.offset >= 0:
			g.t.failf("%v: record %v was refused (%v) and is at offset %d", m.log, m.id, b.Err, m.offset)
		case b.Outcome == client.Acked && b.Offset >= 0:
			g.placeMove(m, b.Offset+int64(i), "acknowledged")
		}
	}
}

// findMove is the record with a value, nil when nobody has sent it.
func (g *ledger) findMove(value []byte) *move {
	id, ok := parseValue(value)
	if !ok || id.producer == 0 || int(id.producer) > len(g.deals) {
		return nil
	}
	return g.deals[id.producer-1].find(value)
}

func (d *deal) find(value []byte) *move {
	id, ok := parseValue(value)
	if !ok || id.producer != d.number || id.count == 0 || int(id.count) > len(d.moves) {
		return nil
	}
	return d.moves[id.count-1]
}

// decided takes what came of EndTxn.
func (g *ledger) decided(d *deal, commit bool, called host.Instant, err error) {
	g.recordEnd(d, commit, called, err)
	g.t.world.Note("oracle: %v: end, commit %v: %v", d, commit, err)
	switch {
	case err != nil && (!commit || errors.Is(err, client.ErrUnanswered)):
		return
	case err != nil || !commit:
		d.fate = aborted
	case d.late:
		g.t.failf("%v was committed although another instance had its transactional id", d)
	default:
		d.fate = committed
	}
	g.judge(d)
}

// judge compares what readers were given of a transaction with what is known of it.
func (g *ledger) judge(d *deal) {
	switch {
	case d.shown != nil && d.hidden != nil:
		g.t.failf("%v is torn: a consumer received record %v at %v/%d, and one skipped %v at %v/%d", d, d.shown.id, d.shown.log, d.shown.offset,
			d.hidden.id, d.hidden.log, d.hidden.offset)
	case d.shown != nil && (d.fate == aborted || !d.asked || d.late):
		g.t.failf("%v: a consumer received record %v at %v/%d; commit requested: %v, with an old epoch: %v", d, d.shown.id, d.shown.log, d.shown.offset, d.asked, d.late)
	case d.hidden != nil && d.fate == committed:
		g.t.failf("%v: a consumer did not receive record %v at %v/%d", d, d.hidden.id, d.hidden.log, d.hidden.offset)
	}
}

// healthy says that an instance cannot have been fenced: nobody else has asked for its transactional id since it did, its
// transaction has not taken long, and its id was used not long ago.
func (g *ledger) healthy(x *instance, began host.Instant) bool {
	o, now := g.owners[x.plan.ID], g.t.host.Clock.Now()
	if idle := now.Sub(x.used); g.plan.Expiration > 0 && idle > g.plan.Expiration*8/10 {
		return false
	}
	return x.alone && o.begun == x.number && !x.slow(began, now) && !g.t.plan.wallMoves()
}
