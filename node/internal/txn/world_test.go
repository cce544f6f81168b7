package txn

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// world is a coordinator with its log, the partitions that it marks, and clients of both versions of the protocol. Everything
// that travels may be late or lost; the coordinator may be replaced at any time.
type world struct {
	draws *rand.Rand
	c     *Coordinator
	now   Now
	epoch int32

	log     []Record
	pending []Append // handed out, in order
	marks   []mark
	ids     int64
	tag     uint64
	calls   map[uint64]func(Response)

	partitions map[Partition]*partition
	clients    []*client
	txns       []*transaction
	instances  int
	// connections counts those of all clients.
	connections int64
}

// mark is a marker on its way to one partition.
type mark struct {
	Mark
	to Partition
}

// transaction is what a client did in one.
type transaction struct {
	name   string
	writes []*write
	// committed and aborted say what the client was told; fenced that it cannot commit any more.
	committed, aborted, asked bool
}

// write is a record in a partition.
type write struct {
	at       Partition
	decided  bool
	visible  bool
	producer int64
}

// partition follows the rules for producers and markers.
type partition struct {
	producers map[int64]*producerState
}

type producerState struct {
	epoch       int16
	coordinator int32
	open        []*write
	number      int64
	// ticket is drawn anew by each marker: a join that was asked for before it is void.
	ticket int
}

func (p *partition) of(id int64) *producerState {
	s := p.producers[id]
	if s == nil {
		s = &producerState{epoch: -1, coordinator: -1}
		p.producers[id] = s
	}
	return s
}

// take is what a partition does with a marker; true when it has nothing more to do for it.
func (p *partition) take(m Mark) bool {
	s := p.of(m.ProducerID)
	s.ticket++
	switch {
	case s.coordinator > m.CoordinatorEpoch, s.epoch > m.Epoch, len(s.open) > 0 && s.number > m.Number:
		return true // the coordinator that sent it is deposed, or the marker is of a transaction before
	}
	for _, w := range s.open {
		w.decided, w.visible = true, m.Commit
	}
	s.open, s.epoch, s.coordinator = nil, m.Epoch, m.CoordinatorEpoch
	return true
}

// client is one instance of a producer.
type client struct {
	id       string
	name     string
	version  int16
	producer int64
	epoch    int16
	dead     bool // fenced
	// waits says that an answer is awaited; again repeats the request when it was lost.
	waits bool
	call  uint64
	again func()
	txn   *transaction
	ended bool // the present transaction was sent to its end
	parts map[Partition]bool
	// last is its last EndRequest, which was sent to the coordinator of that epoch. connection is the one that it speaks on.
	last       *EndRequest
	lastTo     int32
	connection int64
}

func newWorld(seed uint64) *world {
	w := &world{draws: rand.New(rand.NewPCG(seed, 0)), ids: 100, calls: map[uint64]func(Response){}, partitions: map[Partition]*partition{}}
	for i := range int32(3) {
		w.partitions[Partition{"t", i}] = &partition{producers: map[int64]*producerState{}}
	}
	w.now = Now{Instant: host.Instant(time.Hour), WallMillis: 1_000_000}
	if w.between(0, 1) == 0 { // near the last epoch
		r := &record{producer: 50, epoch: lastEpoch - 3, lastEpoch: -1, previous: -1, next: -1, timeout: 10_000, updated: w.now.WallMillis}
		stored, err := r.encode("a")
		if err != nil {
			fail("%v", err)
		}
		w.log = append(w.log, stored)
	}
	w.elect()
	w.c.generated["a"] = generatedID{producer: 50, replaced: -1} // so that its epochs are used up
	return w
}

// fail ends the run; play returns what it says.
func fail(format string, args ...any) { panic(fmt.Errorf(format, args...)) }

func (w *world) between(from, to int) int { return from + w.draws.IntN(to-from+1) }

func (w *world) config() Config {
	c := DefaultConfig()
	c.Sweep, c.Expiration = 3*time.Second, 8*time.Second
	return c
}

// elect replaces the coordinator. What it had handed out is in the log up to some point.
func (w *world) elect() {
	for n := w.between(0, len(w.pending)); n > 0; n-- {
		w.log = append(w.log, w.pending[0].Records...)
		w.pending = w.pending[1:]
	}
	w.pending = nil
	w.c = New(w.config(), w.newID)
	for _, r := range w.log {
		if err := w.c.Apply(r.Key, r.Value, ""); err != nil {
			fail("%v", err)
		}
	}
	w.epoch++
	w.calls = map[uint64]func(Response){}
	w.handle(w.c.Elect(w.now, w.epoch))
}

func (w *world) handle(out Output) {
	w.pending = append(w.pending, out.Appends...)
	for _, m := range out.Marks {
		for _, p := range m.Partitions {
			w.marks = append(w.marks, mark{m, p})
		}
	}
	for _, r := range out.Replies {
		if f := w.calls[r.Tag]; f != nil {
			delete(w.calls, r.Tag)
			f(r.Response)
		}
	}
	if out.Confirm {
		w.handle(w.c.Confirmed(w.now, true))
	}
}

// ask sends a request of a client.
func (w *world) ask(c *client, r Request, answer func(Response)) {
	w.tag++
	tag := w.tag
	c.waits, c.call = true, tag
	c.again = func() { w.ask(c, w.resent(c, r), answer) }
	w.calls[tag] = func(a Response) {
		switch a.Error {
		case wire.ErrConcurrentTransactions, wire.ErrNotCoordinator, wire.ErrCoordinatorNotAvailable:
			return // it is sent again
		}
		if c.call == tag {
			c.waits = false
			answer(a)
		}
	}
	w.handle(w.c.Step(w.now, tag, r))
}

func (w *world) start() {
	w.instances++
	c := &client{id: []string{"a", "b"}[w.between(0, 1)], name: fmt.Sprint("client ", w.instances), producer: -1, epoch: -1,
		version: int16(w.between(1, 2))}
	w.clients = append(w.clients, c)
	w.connections++
	c.connection = w.connections
	w.init(c)
}

func (w *world) init(c *client) {
	w.ask(c, &InitRequest{ID: c.id, Timeout: 10 * time.Second, ProducerID: c.producer, Epoch: c.epoch, Connection: c.connection}, func(a Response) {
		if a.Error != wire.ErrNone {
			c.dead = true
			return
		}
		c.producer, c.epoch, c.txn = a.ProducerID, a.Epoch, nil
	})
}

// produce writes a record: the partition has to be in the transaction, and the partition asks when it does not know it yet.
func (w *world) produce(c *client, p Partition) {
	if c.txn == nil {
		c.txn, c.ended, c.parts = &transaction{name: fmt.Sprint(c.name, " transaction ", len(w.txns))}, false, map[Partition]bool{}
		w.txns = append(w.txns, c.txn)
	}
	join := &JoinRequest{ID: c.id, ProducerID: c.producer, Epoch: c.epoch, Partitions: []Partition{p}, Client: c.version, Connection: c.connection}
	if c.version < 2 && !c.parts[p] {
		w.ask(c, join, func(a Response) {
			c.parts[p] = a.Error == wire.ErrNone
			if a.Error != wire.ErrNone {
				c.dead = true
			}
		})
		return
	}
	c.parts[p] = true
	s := w.partitions[p].of(c.producer)
	if s.epoch > c.epoch {
		c.dead = true
		return
	}
	written := &write{at: p, producer: c.producer}
	if len(s.open) > 0 && s.epoch == c.epoch {
		s.open, c.txn.writes = append(s.open, written), append(c.txn.writes, written)
		return
	}
	verify := *join
	verify.Verify, verify.Connection = c.version < 2, 0
	ticket, txn := s.ticket, c.txn
	w.ask(c, &verify, func(a Response) {
		if a.Error != wire.ErrNone || s.ticket != ticket {
			c.dead = true // enough for this world: a new instance goes on
			return
		}
		s.epoch, s.number = c.epoch, a.Number
		s.open, txn.writes = append(s.open, written), append(txn.writes, written)
	})
}

func (w *world) end(c *client, commit bool) {
	txn := c.txn
	txn.asked = txn.asked || commit
	c.last = &EndRequest{ID: c.id, ProducerID: c.producer, Epoch: c.epoch, Commit: commit, Client: c.version, Connection: c.connection}
	c.lastTo = w.epoch
	w.ask(c, c.last, func(a Response) {
		if a.Error != wire.ErrNone {
			c.dead = true
			if a.Error == wire.ErrProducerFenced && !txn.asked {
				txn.aborted = true
			}
			return
		}
		txn.committed, txn.aborted = commit, !commit
		c.txn = nil
		if c.version >= 2 {
			c.producer, c.epoch = a.ProducerID, a.Epoch
		}
	})
}

// late brings an old request once more. Of the first version of the protocol only the connection says that it is old: the client
// has given it up.
func (w *world) late(c *client) {
	if c.last != nil && (c.version >= 2 || (c.lastTo == w.epoch && c.last.Connection < c.connection)) {
		w.tag++
		w.handle(w.c.Step(w.now, w.tag, c.last))
	}
}

// resent is a request as it is sent again: on a new connection.
func (w *world) resent(c *client, r Request) Request {
	w.connections++
	c.connection = w.connections
	switch q := r.(type) {
	case *InitRequest:
		again := *q
		again.Connection = c.connection
		return &again
	case *JoinRequest:
		again := *q
		if again.Connection != 0 {
			again.Connection = c.connection
		}
		return &again
	case *EndRequest:
		again := *q
		again.Connection = c.connection
		return &again
	}
	return r
}

// act has a client do what it can do now.
func (w *world) act(c *client) {
	switch {
	case c.dead:
	case c.waits:
		if w.calls[c.call] == nil { // the answer was lost, or said to try again
			c.again()
		}
	case c.txn == nil || w.between(0, 2) > 0:
		w.produce(c, Partition{"t", int32(w.between(0, 2))})
	case len(c.txn.writes) == 0 && c.version < 2 && len(c.parts) == 0:
	default:
		w.end(c, w.between(0, 2) > 0)
	}
}

// store decides the fate of the oldest append.
func (w *world) store() {
	if len(w.pending) == 0 {
		return
	}
	a := w.pending[0]
	w.pending = w.pending[1:]
	if w.between(0, 9) == 0 {
		w.handle(w.c.Failed(w.now, a.Token, wire.ErrNotEnoughReplicas))
		return
	}
	w.log = append(w.log, a.Records...)
	w.handle(w.c.Committed(w.now, a.Token))
}

// deliver brings a marker to its partition, perhaps not for the last time.
func (w *world) deliver(repeat bool) {
	if len(w.marks) == 0 {
		return
	}
	i := w.between(0, len(w.marks)-1)
	m := w.marks[i]
	if !repeat {
		w.marks = slices.Delete(w.marks, i, i+1)
	}
	if w.partitions[m.to].take(m.Mark) {
		w.handle(w.c.Marked(w.now, m.Mark, m.to))
	}
}

func (w *world) newID() int64 {
	w.ids++
	return w.ids
}

func (w *world) pass(d time.Duration) {
	w.now.Instant, w.now.WallMillis = w.now.Instant.Add(d), w.now.WallMillis+d.Milliseconds()
	for n := 0; w.c.Deadline() <= w.now.Instant; n++ {
		w.handle(w.c.Expire(w.now))
		if n > 100 {
			fail("the coordinator has always something to do, and does nothing")
		}
	}
}

// check looks at every transaction: all or nothing, and as its client was told.
func (w *world) check(rest bool) {
	for _, txn := range w.txns {
		visible, open := 0, 0
		for _, one := range txn.writes {
			if one.visible {
				visible++
			}
			if !one.decided {
				open++
			}
		}
		n := len(txn.writes)
		switch {
		case visible > 0 && (txn.aborted || !txn.asked):
			fail("%s was not committed, and %d of %d records are visible", txn.name, visible, n)
		case visible > 0 && visible+open < n:
			fail("%s is torn: of %d records %d are visible and %d undecided", txn.name, n, visible, open)
		case txn.committed && visible+open < n:
			fail("%s was committed, and only %d of %d records are visible", txn.name, visible, n)
		case rest && open > 0:
			fail("%s has %d records that nobody decides on", txn.name, open)
		}
	}
}

// settle heals everything: each request gets its answer, each transaction its end.
func (w *world) settle() {
	for range 20 {
		for range 50 {
			for len(w.pending) > 0 {
				a := w.pending[0]
				w.pending, w.log = w.pending[1:], append(w.log, a.Records...)
				w.handle(w.c.Committed(w.now, a.Token))
			}
			for len(w.marks) > 0 {
				m := w.marks[0]
				w.marks = w.marks[1:]
				w.partitions[m.to].take(m.Mark)
				w.handle(w.c.Marked(w.now, m.Mark, m.to))
			}
		}
		w.pass(time.Second)
	}
	for id, r := range w.c.known {
		if r.state == Ongoing || r.state.preparing() {
			fail("the transaction of %s is still %v", id, r.state)
		}
	}
}
