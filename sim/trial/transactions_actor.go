package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// txnProducer is one incarnation of a transactional producer.
type txnProducer struct {
	g           *txnWorkload
	name        string
	plan        *TransactorPlan
	number      int  // value of txnIDState.initCount after its own InitProducerId
	uncontested bool // no other InitProducerId for the id was pending during its own
	client      *client.Client
	*client.Transactor
	txn        *txn           // the open transaction, or nil
	consumer   *orderConsumer // nil if the producer consumes no orders
	lastStored host.Instant   // lower bound on when the coordinator last updated the id, which restarts its expiration
}

func (x *txnProducer) String() string {
	return fmt.Sprintf("%s (%s, id %s, producer %d/%d)", x.name, x.plan.Library, x.plan.ID, x.ID, x.Epoch)
}

// The timeouts of a transactional producer.
const (
	transactionPatience = 20 * time.Second // for retrying a request to the coordinator
	transactionDelivery = 15 * time.Second // for delivering a batch
)

// Producers that share a transactional id can fence each other hundreds of times a second for the whole load, which
// would exhaust the run's steps. So a producer waits restartBackoff once it has had immediateRestarts incarnations.
const (
	immediateRestarts = 300
	restartBackoff    = 100 * time.Millisecond
)

// transact is the task of a transactional producer. It starts a new incarnation whenever the previous one fails or is
// abandoned.
func (g *txnWorkload) transact(name string, p TransactorPlan) {
	d := g.t.world.Draws("actor/" + name)
	for incarnation := 0; !g.t.stop; incarnation++ {
		x := g.newInstance(fmt.Sprint(name, ".", incarnation), &p)
		if !x.begin() {
			x.client.Close()
			g.t.host.Clock.Sleep(time.Duration(d.Skewed(1, 200)) * time.Millisecond)
			continue
		}
		x.consumer = x.newConsumer(&p)
		for !g.t.stop && x.transaction(d) {
			g.t.pause(d, p.ActorPlan)
		}
		x.consumer.close()
		if x.txn == nil { // otherwise a separate task continues the open transaction, and closes the client
			x.client.Close()
		}
		if incarnation >= immediateRestarts {
			g.t.host.Clock.Sleep(restartBackoff)
		}
	}
}

func (g *txnWorkload) newInstance(name string, p *TransactorPlan) *txnProducer {
	x := &txnProducer{g: g, name: name, plan: p, client: g.t.newClient(name, p.ActorPlan)}
	x.Transactor = client.NewTransactor(x.client, client.TransactorOptions{
		ID:       p.ID,
		Library:  p.Library,
		Timeout:  p.Longest,
		Patience: transactionPatience,
		Producer: client.ProducerOptions{
			Delivery: transactionDelivery,
			Refused:  g.t.plan.unstableSizeLimit(),
			Done:     func(b *client.Batch) { g.batchDone(x.txn, b) },
		},
	})
	if g.plan.Zombie.Kind != "" {
		client.Overhear(x.client, func(s client.Said) { g.capture(p.ID, s) })
	}
	return x
}

// reachedProducerInit is the coverage key that counts successful InitProducerId calls.
const reachedProducerInit = "instance begun"

// begin obtains a producer id and epoch with InitProducerId, and reports whether that succeeded.
func (x *txnProducer) begin() bool {
	g := x.g
	o := g.ids[x.plan.ID]
	if o == nil {
		o = &txnIDState{id: -1}
		g.ids[x.plan.ID] = o
	}
	o.initCount++
	o.pendingInits++
	x.number, x.uncontested = o.initCount, o.pendingInits == 1
	called, before := g.t.host.Clock.Now(), o.current.id
	err := x.Init()
	if !x.Repeated {
		o.pendingInits--
	}
	g.t.world.Note("oracle: %v begins: %v", x, err)
	if err != nil {
		g.checkError("begin", err)
		return false
	}
	g.reached[reachedProducerInit]++
	x.uncontested = x.uncontested && !x.Repeated
	if x.ID != o.id || x.Epoch > o.epoch {
		o.id, o.epoch = x.ID, x.Epoch
	}
	x.lastStored = called
	x.recordEpoch(before)
	return true
}

// recordEpoch records the producer's current id and epoch in the state of its transactional id, whose
// current id was before when the request was sent.
func (x *txnProducer) recordEpoch(before int64) {
	o := x.g.ids[x.plan.ID]
	if o.current.id > 0 && x.ID != o.current.id {
		x.g.reached["another producer id"]++
	}
	o.recordEpoch(x.ID, x.Epoch, before)
}

// checkError counts a failed request to a coordinator. It fails the run unless faults, fencing, a rebalance or an
// unfinished upgrade explain the error.
func (g *txnWorkload) checkError(what string, err error) {
	g.countError(what, err)
	code, _ := errors.AsType[wire.ErrorCode](err)
	switch {
	case errors.Is(err, client.ErrFenced), code == wire.ErrTransactionAbortable:
	case slices.Contains(membershipErrors, code):
	default:
		g.t.check("transactions", what, err)
	}
}

// countError counts a failed step for coverage, by its root cause.
func (g *txnWorkload) countError(what string, err error) {
	g.reached[fmt.Sprint(what, ": ", lastCause(err))]++
}

// transaction runs one transaction. It returns false if the caller must start a new incarnation: this one has failed or
// crashed, or continues in a separate task to compete with its successor.
func (x *txnProducer) transaction(d *sim.Draws) bool {
	g := x.g
	x.txn = &txn{number: uint32(len(g.txns)) + 1, producer: x, id: x.ID, epoch: x.Epoch}
	g.txns = append(g.txns, x.txn)
	left := d.Between(1, 8)
	var taken []*order
	if x.consumer != nil {
		taken, x.txn.offsets = x.consumer.poll(d)
		if len(taken) > 0 {
			left = int64(len(taken))
		}
	}
	began := g.t.host.Clock.Now()
	x.Begin()
	if err := x.writeToTransientTopic(d); err != nil {
		return x.abort(err, began)
	}
	for i := range left {
		if err := x.processOrder(taken, i, d); err != nil {
			return x.abort(err, began)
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
			return x.abandon()
		case 1:
			g.reached["instance falls silent"]++
			g.t.host.Clock.Sleep(x.plan.Longest * time.Duration(d.Between(5, 15)) / 10)
		default:
			g.reached["instance lives on beside the next"]++
			g.spawn("zombie of "+x.name, func(name string) {
				d := g.t.world.Draws("actor/" + name)
				g.t.host.Clock.Sleep(time.Duration(d.Skewed(1, 3000)) * time.Millisecond)
				var err error
				for j := i + 1; j < left && err == nil; j++ {
					err = x.processOrder(taken, j, d)
				}
				x.end(err == nil, began)
				x.abandon()
				x.client.Close()
			})
			return false
		}
	}
	if x.end(d.Chance(0.8), began) {
		x.txn = nil
		return true
	}
	return x.abandon()
}

// abandon stops the producer, and leaves the outcome of its in-flight batches unknown. It always returns false.
func (x *txnProducer) abandon() bool {
	x.Abandon()
	x.txn = nil
	return false
}

// processOrder sends one output batch. If the transaction has consumed orders, it marks taken[i] as processed by it.
func (x *txnProducer) processOrder(taken []*order, i int64, d *sim.Draws) error {
	if taken != nil {
		taken[i].processedBy = append(taken[i].processedBy, x.txn)
	}
	return x.sendBatch(d)
}

// sendBatch sends a batch into one of the partitions.
func (x *txnProducer) sendBatch(d *sim.Draws) error {
	g, now := x.g, x.g.t.host.Clock.Wall().UnixMilli()
	l := g.logs[d.Below(int64(len(g.logs)))]
	b := &client.Batch{Topic: txnTopic, Partition: l.index}
	for range d.Skewed(1, x.plan.Records) {
		m := &txnRecord{
			id: recordID{x.txn.number, uint32(len(x.txn.written)) + 1}, txn: x.txn, log: l, batch: b, offset: -1,
		}
		text := recordValue(m.id, d.Skewed(1, x.plan.Bytes))
		m.value = string(text)
		x.txn.written = append(x.txn.written, m)
		b.Records = append(b.Records, client.Record{Key: g.keyOf(m, d), Value: text, Timestamp: now})
	}
	return x.Send(b)
}

// abort aborts the transaction after err, and reports whether the producer can continue.
func (x *txnProducer) abort(err error, began host.Instant) bool {
	g := x.g
	g.t.world.Note("oracle: %v cannot go on: %v", x.txn, err)
	g.checkError("transaction", err)
	if errors.Is(err, client.ErrFenced) {
		x.checkFencing(err, began)
		return x.abandon()
	}
	if !x.end(false, began) {
		return x.abandon()
	}
	x.txn = nil
	return true
}

// end commits or aborts the transaction, and reports whether the producer can continue. A commit becomes an abort if
// sending the offsets or flushing fails.
func (x *txnProducer) end(commit bool, began host.Instant) bool {
	g := x.g
	d := x.txn
	if commit && len(d.offsets) > 0 {
		if err := x.Offsets(x.consumer.consumed(d)); err != nil {
			g.t.world.Note("oracle: %v: offsets: %v", d, err)
			g.checkError("offsets", err)
			commit = false
		} else {
			g.reached["offsets sent"]++
		}
	}
	if commit {
		if err := x.Flush(); err != nil {
			g.countError("flush", err)
			commit = false
		}
	}
	if !commit && x.consumer != nil {
		x.consumer.dropPositions(nil) // rewind to the committed offsets
	}
	if commit {
		d.commitRequested, d.fenced = true, g.ids[x.plan.ID].initializedAfter(d.id, d.epoch)
	}
	called, before := g.t.host.Clock.Now(), g.ids[x.plan.ID].current.id
	err := x.End(commit)
	g.decided(d, commit, called, err)
	if err != nil {
		g.checkError("end", err)
		x.checkFencing(err, began)
		return false
	}
	x.recordEpoch(before)
	called = x.storedSince(began, called)
	if called > x.lastStored {
		x.lastStored = called
	}
	g.reached[map[bool]string{true: "committed", false: "aborted"}[commit]]++
	return true
}

// storedSince returns a lower bound on when the coordinator last updated the transactional id, after a successful
// EndTxn sent at called. That is called, or began if the transaction may have timed out earlier. It is 0 if no batch
// was acknowledged, since the coordinator may not know the transaction.
func (x *txnProducer) storedSince(began, called host.Instant) host.Instant {
	there := slices.ContainsFunc(x.txn.written, func(m *txnRecord) bool { return m.batch.Outcome == client.Acked })
	switch {
	case !there:
		return 0
	case x.mayHaveTimedOut(began, called):
		return began
	}
	return called
}

// mayHaveTimedOut reports whether a transaction has used at least 80% of its timeout.
func (x *txnProducer) mayHaveTimedOut(began, now host.Instant) bool {
	return now.Sub(began) >= x.plan.Longest*8/10
}

// checkFencing fails the run if err says that the producer was fenced although nothing justifies that (T8).
func (x *txnProducer) checkFencing(err error, began host.Instant) {
	if errors.Is(err, client.ErrFenced) && x.g.cannotBeFenced(x, began) {
		x.g.t.violate(checks.T8, "%v was fenced without a reason: %w", x, err)
	}
}

// lastCause returns the innermost wrapped error. Of joined errors it follows the last.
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
