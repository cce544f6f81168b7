package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
)

// instance is one producer with a transactional id, from its start to its end.
type instance struct {
	g      *txnWorkload
	name   string
	plan   *TransactorPlan
	number int  // of those that asked for an epoch of this id
	alone  bool // nobody's request for an epoch was under way when it got its own
	client *client.Client
	*client.Transactor
	txn   *txn         // under way
	taker *taker       // nil without
	used  host.Instant // the coordinator has stored something of it since then
}

func (x *instance) String() string {
	return fmt.Sprintf("%s (%s, id %s, producer %d/%d)", x.name, x.plan.Library, x.plan.ID, x.ID, x.Epoch)
}

// What a transactor waits for.
const (
	transactionPatience = 20 * time.Second // the answer to a request
	transactionDelivery = 15 * time.Second // a batch
)

// transact is the task of who has a transactional id: one instance after the other.
func (g *txnWorkload) transact(name string, p TransactorPlan) {
	d := g.t.world.Draws("actor/" + name)
	for life := 0; !g.t.stop; life++ {
		x := g.newInstance(fmt.Sprint(name, ".", life), &p)
		if !x.begin() {
			x.client.Close()
			g.t.host.Clock.Sleep(time.Duration(d.Skewed(1, 200)) * time.Millisecond)
			continue
		}
		x.taker = x.newTaker(&p)
		for !g.t.stop && x.transaction(d) {
			g.t.rest(d, p.ActorPlan)
		}
		x.taker.close()
		if x.txn == nil { // else the instance lives on
			x.client.Close()
		}
	}
}

func (g *txnWorkload) newInstance(name string, p *TransactorPlan) *instance {
	x := &instance{g: g, name: name, plan: p, client: g.t.newClient(name, p.ActorPlan)}
	x.Transactor = client.NewTransactor(x.client, client.TransactorOptions{ID: p.ID, Library: p.Library, Timeout: p.Longest, Patience: transactionPatience,
		Producer: client.ProducerOptions{Delivery: transactionDelivery, Refused: g.t.plan.refused(), Done: func(b *client.Batch) { g.batchDone(x.txn, b) }}})
	if g.plan.Zombie.Kind != "" {
		client.Overhear(x.client, func(s client.Said) { g.overhear(p.ID, s) })
	}
	return x
}

// begun counts the instances that got an epoch.
const begun = "instance begun"

// begin gets an epoch.
func (x *instance) begin() bool {
	g := x.g
	o := g.owners[x.plan.ID]
	if o == nil {
		o = &owner{id: -1}
		g.owners[x.plan.ID] = o
	}
	o.begun++
	o.open++
	x.number, x.alone = o.begun, o.open == 1
	called := g.t.host.Clock.Now()
	err := x.Init()
	if !x.Repeated {
		o.open--
	}
	g.t.world.Note("oracle: %v begins: %v", x, err)
	if err != nil {
		g.met("begin", err)
		return false
	}
	g.reached[begun]++
	if x.alone = x.alone && !x.Repeated; x.ID != o.id || x.Epoch > o.epoch {
		o.id, o.epoch = x.ID, x.Epoch
	}
	x.used = called
	x.give()
	return true
}

// give notes what the instance was given, or has once more.
func (x *instance) give() {
	o := x.g.owners[x.plan.ID]
	if o.now.id > 0 && x.ID != o.now.id {
		x.g.reached["another producer id"]++
	}
	o.give(x.ID, x.Epoch)
}

// met counts an error.
func (g *txnWorkload) met(what string, err error) {
	g.reached[fmt.Sprint(what, ": ", lastCause(err))]++
}

// transaction carries out one transaction. False when the instance is at its end, or lives on by itself.
func (x *instance) transaction(d *sim.Draws) bool {
	g := x.g
	x.txn = &txn{number: uint32(len(g.txns)) + 1, who: x, id: x.ID, epoch: x.Epoch}
	g.txns = append(g.txns, x.txn)
	left := d.Between(1, 8)
	var taken []*order
	if x.taker != nil {
		if taken, x.txn.offsets = x.taker.take(d); len(taken) > 0 {
			left = int64(len(taken))
		}
	}
	began := g.t.host.Clock.Now()
	x.Begin()
	if err := x.stray(d); err != nil {
		return x.giveUp(err, began)
	}
	for i := range left {
		if err := x.carryOut(taken, i, d); err != nil {
			return x.giveUp(err, began)
		}
		if d.Chance(0.5) {
			x.Pump()
		}
		if !d.Chance(x.plan.Restless) {
			continue
		}
		switch d.Below(4) {
		case 0:
			g.reached["instance dies in a transaction"]++
			return x.over()
		case 1:
			g.reached["instance falls silent"]++
			g.t.host.Clock.Sleep(x.plan.Longest * time.Duration(d.Between(5, 15)) / 10)
		default:
			g.reached["instance lives on beside the next"]++
			g.spawn("ghost of "+x.name, func(name string) {
				d := g.t.world.Draws("actor/" + name)
				g.t.host.Clock.Sleep(time.Duration(d.Skewed(1, 3000)) * time.Millisecond)
				var err error
				for j := i + 1; j < left && err == nil; j++ {
					err = x.carryOut(taken, j, d)
				}
				x.end(err == nil, began)
				x.over()
				x.client.Close()
			})
			return false
		}
	}
	if x.end(d.Chance(0.8), began) {
		x.txn = nil
		return true
	}
	return x.over()
}

// over is the end of an instance: nobody will know what became of the batches that it has under way. It returns false.
func (x *instance) over() bool {
	x.Abandon()
	x.txn = nil
	return false
}

// carryOut makes the moves of the next order, or some without one.
func (x *instance) carryOut(taken []*order, i int64, d *sim.Draws) error {
	if taken != nil {
		taken[i].taken = append(taken[i].taken, x.txn)
	}
	return x.sendBatch(d)
}

// sendBatch sends a batch into one of the partitions.
func (x *instance) sendBatch(d *sim.Draws) error {
	g, now := x.g, x.g.t.host.Clock.Wall().UnixMilli()
	l := g.logs[d.Below(int64(len(g.logs)))]
	b := &client.Batch{Topic: txnTopic, Partition: l.index}
	for range d.Skewed(1, x.plan.Records) {
		m := &txnRecord{id: recordID{x.txn.number, uint32(len(x.txn.written)) + 1}, txn: x.txn, log: l, batch: b, offset: -1}
		text := value(m.id, d.Skewed(1, x.plan.Bytes))
		m.value = string(text)
		x.txn.written = append(x.txn.written, m)
		b.Records = append(b.Records, client.Record{Key: g.keyOf(m, d), Value: text, Timestamp: now})
	}
	return x.Send(b)
}

// giveUp aborts what cannot go on. False when the instance is at its end.
func (x *instance) giveUp(err error, began host.Instant) bool {
	g := x.g
	g.t.world.Note("oracle: %v cannot go on: %v", x.txn, err)
	g.met("transaction", err)
	if errors.Is(err, client.ErrFenced) {
		x.fenced(err, began)
		return x.over()
	}
	if !x.end(false, began) {
		return x.over()
	}
	x.txn = nil
	return true
}

// end decides the transaction. False when the instance is at its end.
func (x *instance) end(commit bool, began host.Instant) bool {
	g := x.g
	d := x.txn
	if commit && len(d.offsets) > 0 {
		if err := x.Offsets(x.taker.consumed(d)); err != nil {
			g.t.world.Note("oracle: %v: offsets: %v", d, err)
			g.met("offsets", err)
			commit = false
		} else {
			g.reached["offsets sent"]++
		}
	}
	if commit {
		if err := x.Flush(); err != nil {
			g.met("flush", err)
			commit = false
		}
	}
	if !commit && x.taker != nil {
		x.taker.forget(nil) // it goes back to what is committed
	}
	if commit {
		d.asked, d.late = true, g.owners[x.plan.ID].after(d.id, d.epoch)
	}
	called := g.t.host.Clock.Now()
	err := x.End(commit)
	g.decided(d, commit, called, err)
	if err != nil {
		g.met("end", err)
		x.fenced(err, began)
		return false
	}
	x.give()
	if called = x.storedSince(began, called); called > x.used {
		x.used = called
	}
	g.reached[map[bool]string{true: "committed", false: "aborted"}[commit]]++
	return true
}

// storedSince is since when the coordinator has stored something, now that the transaction is decided: the decision, unless it
// may have aborted a slow one before it was asked; 0 when it may never have heard of it.
func (x *instance) storedSince(began, called host.Instant) host.Instant {
	there := slices.ContainsFunc(x.txn.written, func(m *txnRecord) bool { return m.batch.Outcome == client.Acked })
	switch {
	case !there:
		return 0
	case x.slow(began, called):
		return began
	}
	return called
}

// slow says that a transaction may have taken longer than its timeout.
func (x *instance) slow(began, now host.Instant) bool { return now.Sub(began) >= x.plan.Longest*8/10 }

// fenced sees that nobody is fenced without a reason.
func (x *instance) fenced(err error, began host.Instant) {
	if errors.Is(err, client.ErrFenced) && x.g.healthy(x, began) {
		x.g.t.failf("%v was fenced without a reason: %w", x, err)
	}
}

// lastCause is what an error says in the end.
func lastCause(err error) error {
	for {
		next := errors.Unwrap(err)
		if many, ok := err.(interface{ Unwrap() []error }); ok && len(many.Unwrap()) > 0 {
			next = many.Unwrap()[len(many.Unwrap())-1]
		}
		if next == nil {
			return err
		}
		err = next
	}
}
