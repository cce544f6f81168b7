package shard

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
)

// A transaction comes to a partition with a first batch, which may only be appended when its coordinator knows of the
// partition: otherwise nobody would end it here. Whoever brings the batch asks the shard for a [Ticket], then the coordinator,
// and then appends. A marker that passes meanwhile may have ended the transaction of which the coordinator spoke: its number
// tells.

// Ticket lets one producer open a transaction in a partition.
type Ticket struct {
	// Open says that the transaction is open here already: the coordinator need not be asked.
	Open   bool
	term   uint64
	number uint64
}

// Transaction says to which transaction a batch or a marker belongs.
type Transaction struct {
	Ticket Ticket
	// Number tells the transactions of one producer epoch apart: a later one has a higher number. Those of a later epoch may be
	// lower, since the coordinator takes them from its wall clock.
	Number int64
	// Unsequenced says that the batch is a coordinator's, whose sequence numbers say nothing: they are always 0.
	Unsequenced bool
	// Next is what AppendNext is for.
	Next bool
	// Begins says that the client begins each epoch with sequence 0 (KIP-890), also where nothing is known of it.
	Begins bool
}

// Marker ends a transaction in a partition.
type Marker struct {
	ProducerID int64
	// Epoch is that in which the producer goes on.
	Epoch            int16
	CoordinatorEpoch int32
	Commit           bool
	// Number is that of the transaction that ends, see Transaction.
	Number int64
	// Raised says that Epoch is higher than that of the transaction: one that is open in Epoch is a later one.
	Raised bool
	// IfOpen writes the marker only if the producer has an open transaction here. Tickets become void either way.
	IfOpen bool
}

// joinKey is a producer in a partition. A partition that has left the shard and come back has another home.
type joinKey struct {
	partition partition.ID
	home      uint64
	producer  int64
}

func (p *hostedPartition) joinKey(producer int64) joinKey { return joinKey{p.id, p.home, producer} }

// joined is what this leader knows of a producer's transaction in its term, beside the log.
type joined struct {
	ticket uint64 // the one that is valid; 0: none
	number int64  // of the open transaction
	ended  ending // the last marker that passed since the ticket was given
}

// ending tells at which transaction of a producer a marker was.
type ending struct {
	epoch  int16
	number int64
}

// before says that a transaction with this epoch and number is a later one.
func (e ending) before(epoch int16, number int64) bool {
	return epoch > e.epoch || epoch == e.epoch && number > e.number
}

// joins are the transactions of which a shard's leader knows more in its term than the log says.
type joins struct {
	term  uint64
	known map[joinKey]joined
	// tickets is the last one that was given.
	tickets uint64
}

// mostJoined bounds what is remembered. Producers whose tickets are forgotten ask for new ones.
const mostJoined = 100_000

// in are the joins of a term. What was known in an earlier one is void: other leaders have had markers and batches since.
func (s *joins) in(term uint64) *joins {
	if s.term != term {
		*s = joins{term: term}
	}
	return s
}

// ticket is the ticket that is valid for a producer.
func (s *joins) ticket(key joinKey) uint64 {
	if s.known == nil || len(s.known) >= mostJoined {
		s.known = map[joinKey]joined{}
	}
	j := s.known[key]
	if j.ticket == 0 {
		s.tickets++
		j.ticket = s.tickets
		s.known[key] = j
	}
	return j.ticket
}

// Ticket asks how a producer's transaction stands in a partition. The answer never comes when the shard ends meanwhile: wait
// with a deadline.
func (s *Shard) Ticket(id partition.ID, producer int64, epoch int16) *host.Future[Ticket] {
	answer, _ := ask(s, func(r *replica) Ticket {
		p := r.partitions.byID[id]
		switch {
		case p == nil || !r.serving:
			return Ticket{}
		case r.admitter.leads(p, r.term).known().OpenIn(producer, epoch):
			return Ticket{Open: true, term: r.term}
		}
		return Ticket{term: r.term, number: r.admitter.joins.in(r.term).ticket(p.joinKey(producer))}
	})
	return answer
}

// AppendTransactional is Append for a batch of a transaction. INVALID_TXN_STATE when the ticket has become void.
func (s *Shard) AppendTransactional(p partition.ID, b batch.Info, hold *host.Buffer, acks int16, t Transaction) *Pending {
	if hold != nil {
		hold.Retain()
	}
	return s.request(&request{kind: kindBatch, partition: p, batch: b, hold: hold, acks: acks, transaction: &t, next: t.Next})
}

// EndTransaction appends the marker of a transaction, unless it is there. INVALID_PRODUCER_EPOCH says that the partition is
// further than the marker, TRANSACTION_COORDINATOR_FENCED that a newer coordinator has spoken.
func (s *Shard) EndTransaction(p partition.ID, m Marker) *Pending {
	return s.request(&request{kind: kindBatch, partition: p, acks: -1, marker: &m})
}

// open says whether a batch may open its transaction here: its ticket must be valid. t is nil for a batch without one.
func (s *joins) open(key joinKey, epoch int16, t *Transaction) (Result, bool) {
	if t == nil {
		t = &Transaction{Ticket: Ticket{term: s.term}}
	}
	switch j := s.known[key]; {
	case t.Ticket.term != s.term:
		return Result{Error: wire.ErrNotLeaderOrFollower, Message: "the partition was added to the transaction under a different leader"}, false
	case t.Ticket.number != 0 && t.Ticket.number == j.ticket && j.ended.before(epoch, t.Number):
		s.known[key] = joined{number: t.Number}
	default:
		return Result{Error: wire.ErrInvalidTxnState, Message: "the transaction has ended, or the partition is not part of it"}, false
	}
	return Result{}, true
}

// pass notes a marker for whoever has a ticket and asks the coordinator.
func (s *joins) pass(key joinKey, m *Marker) {
	j, ok := s.known[key]
	switch {
	case !ok:
	case j.ticket == 0:
		delete(s.known, key)
	default:
		if j.ended.before(m.Epoch, m.Number) {
			j.ended = ending{m.Epoch, m.Number}
		}
		s.known[key] = joined{ticket: j.ticket, ended: j.ended}
	}
}

// admitMarker gives a marker its offset, or says why it gets none.
func (a *admitter) admitMarker(q *request, into *proposal) {
	p, m := a.partitions.byID[q.partition], q.marker
	given := a.leads(p, a.term)
	joins, key := a.joins.in(a.term), p.joinKey(m.ProducerID)
	j := joins.known[key]
	state := given.known().Of(m.ProducerID)
	switch {
	case state.Epoch > m.Epoch, state.Epoch == m.Epoch && state.TransactionStart >= 0 && (m.Raised || j.number > m.Number):
		q.answer(Result{Error: wire.ErrInvalidProducerEpoch, Message: "the marker belongs to an earlier transaction"})
		return
	case state.CoordinatorEpoch > m.CoordinatorEpoch:
		q.answer(Result{Error: wire.ErrTransactionCoordinatorFenced, Message: "a newer transaction coordinator has written markers to this partition"})
		return
	case state.Epoch == m.Epoch && state.TransactionStart < 0 && state.CoordinatorEpoch == m.CoordinatorEpoch, m.IfOpen && state.TransactionStart < 0:
		joins.pass(key, m)
		into.waits = append(into.waits, waiting{pending: q.pending, record: -1, acks: -1}) // the marker is there, or on its way
		return
	}
	b, err := batch.EncodeMarker(nil, batch.Header{ProducerID: m.ProducerID, ProducerEpoch: m.Epoch},
		batch.EndMarker{Commit: m.Commit, CoordinatorEpoch: m.CoordinatorEpoch, First: state.TransactionStart}, a.wall)
	if err == nil {
		q.batch.Bytes = b
		q.batch.Header, err = batch.Parse(b)
	}
	if err != nil {
		q.answer(Result{Error: wire.ErrUnknownServerError, Message: err.Error()})
		return
	}
	joins.pass(key, m)
	a.place(q, into, p, given.admit(&q.batch, m, p.settings.Roll, a.wall))
}
