package txn

import (
	"maps"
	"math"
	"slices"

	"millrace/net/wire"
	"millrace/node/host"
)

// lastEpoch is the last one that Kafka's formats hold.
const lastEpoch = math.MaxInt16

// Coordinator is the state machine of one partition of __transaction_state.
type Coordinator struct {
	config Config
	newID  func() int64
	// known is what the log says.
	known map[string]*record
	// receipts are those of the log. The leader also has those that it has yet to write.
	receipts map[Place]receipt

	// The rest is the leader's.
	elected bool
	epoch   int32 // leader epoch of the partition
	live    map[string]*live
	// newest is the last connection on which the producer of a transactional id has spoken.
	newest    map[string]int64
	generated map[string]generatedID // by transactional ID
	flights   []flight               // appends without a fate, in their order
	token     uint64
	sweep     host.Instant
	expiry    expiry
	future    map[string]futureUpdate
	comparison

	// Of the call under way.
	now Now
	out Output
	// charges is the next result of TakeCharges.
	charges map[string]int64
}

// live is what only the leader knows of a transactional id.
type live struct {
	open    bool // an append has no fate yet
	waiting []waiting
	// unmarked are the partitions that lack the marker of a decided transaction.
	unmarked []Partition
	// marked are the partitions whose receipts go into the log with the end of that transaction.
	marked []Place
	// deadline is when the open transaction is aborted; Never while none is open.
	deadline host.Instant
	// pause is until when nothing is handed out, since the log has refused what the coordinator did by itself; 0 without.
	pause host.Instant
}

// waiting is a request that waits for what is under way.
type waiting struct {
	tag     uint64
	request Request
	until   host.Instant
}

// flight is an append without a fate.
type flight struct {
	token uint64
	id    string
	next  *record // nil: the transactional id is forgotten
	tag   uint64  // of the request that is answered then; 0: none
	reply Response
}

// New returns the coordinator of an empty log. newID returns a producer ID that has never been used.
func New(c Config, newID func() int64) *Coordinator {
	return &Coordinator{config: c, newID: newID, known: map[string]*record{}, live: map[string]*live{}, newest: map[string]int64{},
		generated: map[string]generatedID{}, future: map[string]futureUpdate{}, receipts: map[Place]receipt{}}
}

// Apply applies a record of the log, with the creator that was stored beside it.
func (c *Coordinator) Apply(key, value []byte, creator string) error {
	if isReceiptKey(key) {
		return c.applyReceipt(key, value)
	}
	id, ok, err := decodeKey(key)
	if err != nil || !ok {
		return err
	}
	if value == nil {
		c.store(id, nil)
		return nil
	}
	r, err := decodeValue(value)
	if err == nil {
		r.creator = creator
		c.store(id, r)
	}
	return err
}

// Elect makes this replica the active coordinator. Open transactions keep the rest of their timeout, by the
// wall clock, and decided ones are completed.
func (c *Coordinator) Elect(now Now, leaderEpoch int32) Output {
	c.begin(now)
	c.elected, c.epoch, c.sweep = true, leaderEpoch, now.Instant.Add(c.config.Sweep)
	c.beginComparison()
	for _, id := range slices.Sorted(maps.Keys(c.known)) {
		r := c.known[id]
		switch {
		case r.state == Ongoing:
			c.of(id).deadline = c.deadlineOf(r)
		case r.state.preparing():
			c.carryOut(id)
		}
	}
	return c.end()
}

// Resign ends the leadership. Requests with a pending append keep waiting for Committed or Failed.
func (c *Coordinator) Resign(now Now) Output {
	c.begin(now)
	c.elected = false
	for _, id := range slices.Sorted(maps.Keys(c.live)) {
		for _, w := range c.live[id].waiting {
			c.refuse(w.tag, wire.ErrNotCoordinator)
		}
	}
	c.live, c.newest = map[string]*live{}, map[string]int64{}
	c.expiry = expiry{}
	clear(c.future)
	clear(c.generated)
	return c.end()
}

// Step handles a request.
func (c *Coordinator) Step(now Now, tag uint64, r Request) Output {
	c.begin(now)
	if !c.elected {
		c.refuse(tag, wire.ErrNotCoordinator)
		return c.end()
	}
	if c.look(tag, r) {
		return c.end()
	}
	if r.transactionalID() == "" {
		c.refuse(tag, wire.ErrInvalidRequest)
		return c.end()
	}
	l := c.of(r.transactionalID())
	l.waiting = append(l.waiting, waiting{tag, r, now.Instant.Add(c.config.Patience)})
	c.proceed(r.transactionalID())
	return c.end()
}

// Committed reports that an append was applied.
func (c *Coordinator) Committed(now Now, token uint64) Output {
	c.begin(now)
	f, ok := c.land(token)
	if !ok {
		c.settleSave(token, wire.ErrNone)
		return c.end()
	}
	previous := c.known[f.id]
	c.store(f.id, f.next)
	if f.next == nil {
		delete(c.future, f.id)
		delete(c.newest, f.id)
		delete(c.generated, f.id)
	}
	if f.tag != 0 {
		c.reply(f.tag, f.reply)
	}
	if c.elected {
		l := c.of(f.id)
		deadline := l.deadline
		l.open, l.deadline, l.pause = false, host.Never, 0
		switch {
		case f.next == nil:
		case f.next.state == Ongoing && previous != nil && previous.state == Ongoing:
			l.deadline = deadline // adding partitions does not move it, whatever the wall clock has done
		case f.next.state == Ongoing:
			l.deadline = c.deadlineOf(f.next)
		case f.next.state.preparing():
			c.ended(&f, deadline <= now.Instant)
			c.carryOut(f.id)
		}
		c.proceed(f.id)
		c.removeExpired()
	}
	return c.end()
}

// land takes out the flight of a token.
func (c *Coordinator) land(token uint64) (flight, bool) {
	i := slices.IndexFunc(c.flights, func(f flight) bool { return f.token == token })
	if i < 0 {
		return flight{}, false
	}
	f := c.flights[i]
	c.flights = slices.Delete(c.flights, i, i+1)
	return f, true
}

// Marked reports that a partition has a transaction's marker, or never can have it. The receipts are from the topics
// that have or had its name.
func (c *Coordinator) Marked(now Now, m Mark, p Partition, receipts ...Receipt) Output {
	c.begin(now)
	r := c.known[m.ID]
	if !c.elected || r == nil || !r.state.preparing() || r.producer != m.ProducerID || r.epoch != m.Epoch || r.startedMilli != m.Number || m.CoordinatorEpoch != c.epoch {
		return c.end()
	}
	l := c.of(m.ID)
	l.unmarked = slices.DeleteFunc(l.unmarked, func(q Partition) bool { return p == q })
	for _, one := range receipts {
		c.keep(one)
		l.marked = append(l.marked, one.Place)
	}
	c.proceed(m.ID)
	return c.end()
}

// Deadline returns the time of the next call to Expire.
func (c *Coordinator) Deadline() host.Instant {
	if !c.elected {
		return host.Never
	}
	next := c.sweep
	for _, l := range c.live { //host:ordered the earliest, whatever the order
		switch {
		case l.open:
		case l.pause > 0:
			next = min(next, l.pause)
		default:
			next = min(next, l.deadline)
		}
		if len(l.waiting) > 0 {
			next = min(next, l.waiting[0].until)
		}
	}
	return next
}

// Expire handles the timeouts that are due.
func (c *Coordinator) Expire(now Now) Output {
	c.begin(now)
	for _, id := range slices.Sorted(maps.Keys(c.live)) {
		l := c.live[id]
		for len(l.waiting) > 0 && l.waiting[0].until <= now.Instant {
			c.refuse(l.waiting[0].tag, wire.ErrConcurrentTransactions)
			l.waiting = l.waiting[1:]
		}
		c.proceed(id)
	}
	if c.sweep <= now.Instant {
		c.chooseExpired()
	}
	return c.end()
}

// of is what is live of a transactional id.
func (c *Coordinator) of(id string) *live {
	l := c.live[id]
	if l == nil {
		l = &live{deadline: host.Never}
		c.live[id] = l
	}
	return l
}

// proceed does what can be done for a transactional id now.
func (c *Coordinator) proceed(id string) {
	l := c.of(id)
	if l.pause > c.now.Instant {
		return
	}
	l.pause = 0
	for !l.open {
		r := c.known[id]
		switch {
		case r == nil || (r.state != Ongoing && !r.state.preparing()):
			l.deadline = host.Never
		case r.state.preparing():
			if len(l.unmarked) == 0 {
				c.finish(id, r)
				return
			}
		case l.deadline <= c.now.Instant:
			c.abort(id, r)
			return
		}
		if len(l.waiting) == 0 || !c.handle(id, r, l.waiting[0]) {
			break
		}
		l.waiting = l.waiting[1:]
	}
	if !l.open && len(l.waiting) == 0 && len(l.unmarked) == 0 && l.deadline == host.Never {
		delete(c.live, id)
	}
}

// carryOut has the markers of a decided transaction written.
func (c *Coordinator) carryOut(id string) {
	r, l := c.known[id], c.of(id)
	l.marked = nil
	if l.unmarked = slices.Clone(r.partitions); len(l.unmarked) == 0 {
		c.proceed(id)
		return
	}
	c.mark(id, r)
}

func (c *Coordinator) mark(id string, r *record) {
	c.out.Marks = append(c.out.Marks, Mark{ID: id, ProducerID: r.producer, Epoch: r.epoch, Commit: r.state == PrepareCommit,
		CoordinatorEpoch: c.epoch, Number: r.startedMilli, Raised: r.client >= 2, Partitions: slices.Clone(r.partitions)})
}

// append hands out the next record of a transactional id.
func (c *Coordinator) append(id string, next *record, tag uint64, reply Response) {
	a := Append{}
	if next == nil {
		key, err := encodeKey(id)
		if err != nil {
			panic("txn: cannot encode the key of a stored transactional ID: " + err.Error())
		}
		a.Records = []Record{{Key: key}}
	} else {
		record, err := next.encode(id)
		if err != nil {
			c.refuse(tag, wire.ErrInvalidRequest) // the id is longer than its field can say
			return
		}
		a.Records, a.Creator = []Record{record}, next.creator
	}
	c.token++
	a.Token = c.token
	c.of(id).open = true
	c.flights = append(c.flights, flight{c.token, id, next, tag, reply})
	c.out.Appends = append(c.out.Appends, a)
}

func (c *Coordinator) begin(now Now) { c.now, c.out = now, Output{} }

func (c *Coordinator) end() Output {
	out := c.out
	c.out = Output{}
	return out
}

func (c *Coordinator) reply(tag uint64, r Response) {
	if tag != 0 {
		c.out.Replies = append(c.out.Replies, Reply{tag, r})
	}
}

func (c *Coordinator) refuse(tag uint64, code wire.ErrorCode) { c.reply(tag, Refusal(nil, code)) }
