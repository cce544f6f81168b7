package hosted

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
)

// The first batch of a transaction in a partition may be appended only if the coordinator has added the partition to
// the transaction; otherwise no marker would ever end it. The caller gets a [Ticket] from the shard, checks with the
// coordinator, and then appends. A marker may end the transaction between the check and the append. The shard detects
// that by comparing transaction numbers.

// Ticket lets one producer open a transaction in a partition.
type Ticket struct {
	// Open is set if the transaction is already open in the partition: the coordinator need not be asked.
	Open   bool
	term   uint64
	number uint64
}

// Transaction holds what admission needs besides the batch: the ticket and number of its transaction, and flags that
// control the check of its producer sequence.
type Transaction struct {
	Ticket Ticket
	// Number orders the transactions of one producer epoch: a later one has a higher number. Those of a later epoch may
	// be lower, since the coordinator takes them from its wall clock.
	Number int64
	// Unsequenced marks a batch written by a coordinator. Its sequence is always 0 and is not checked.
	Unsequenced bool
	// Begins is set if the client starts each epoch at sequence 0 (KIP-890), so that an unknown producer must start at
	// 0 too.
	Begins bool
}

// Marker ends a transaction in a partition.
type Marker struct {
	ProducerID int64
	// Epoch is the producer's epoch after the transaction.
	Epoch            int16
	CoordinatorEpoch int32
	Commit           bool
	// Number is the Transaction.Number of the transaction to end.
	Number int64
	// Raised is set if ending the transaction bumped the epoch. A transaction that is open in Epoch is then a later
	// one, which this marker must not end.
	Raised bool
	// IfOpen writes the marker only if the producer has an open transaction in the partition. Either way, no
	// outstanding ticket can open the ended transaction.
	IfOpen bool
}

// ticketKey identifies a producer in a partition. It includes PartitionMeta.Home, so that tickets do not survive a
// migration out of the shard and back.
type ticketKey struct {
	partition partition.ID
	home      uint64
	producer  int64
}

func (p *hostedPartition) ticketKey(producer int64) ticketKey {
	return ticketKey{p.id, p.Home, producer}
}

// ticketState is the leader's unreplicated state of one producer's transaction in a partition.
type ticketState struct {
	ticket uint64           // the valid ticket's number, or 0
	number int64            // Transaction.Number of the open transaction
	ended  transactionOrder // the newest transaction that a marker has ended since the ticket was issued
}

// transactionOrder orders a producer's transactions: by epoch, then by number.
type transactionOrder struct {
	epoch  int16
	number int64
}

// before reports whether e precedes the transaction with the given epoch and number.
func (e transactionOrder) before(epoch int16, number int64) bool {
	return epoch > e.epoch || (epoch == e.epoch && number > e.number)
}

// ticketTable holds the tickets and transaction numbers of one leadership term. It is not replicated.
type ticketTable struct {
	term  uint64
	known map[ticketKey]ticketState
	// lastTicket is the number of the most recently issued ticket.
	lastTicket uint64
}

// maxTickets limits the size of a ticketTable. At the limit the table is cleared, which invalidates all outstanding
// tickets.
const maxTickets = 100_000

// forTerm returns the ticket table, after clearing it if the term has changed: other leaders may have appended
// transaction markers and batches since.
func (s *ticketTable) forTerm(term uint64) *ticketTable {
	if s.term != term {
		*s = ticketTable{term: term}
	}
	return s
}

// ticket returns a producer's valid ticket number, and issues one if there is none.
func (s *ticketTable) ticket(key ticketKey) uint64 {
	if s.known == nil || len(s.known) >= maxTickets {
		s.known = map[ticketKey]ticketState{}
	}
	j := s.known[key]
	if j.ticket == 0 {
		s.lastTicket++
		j.ticket = s.lastTicket
		s.known[key] = j
	}
	return j.ticket
}

// Ticket returns a ticket for opening a transaction in a partition, or reports that one is already open. It yields the
// zero Ticket if this replica is not serving or does not host the partition. The future may never complete if the shard
// stops, so wait with a deadline.
func (h *Handle) Ticket(id partition.ID, producer int64, epoch int16) *host.Future[Ticket] {
	response, _ := ask(h, func(s *Partitions) Ticket {
		p, term := s.byID[id], s.replica.State().Term
		switch {
		case p == nil || !s.serving():
			return Ticket{}
		case s.admitter.admissionFor(p, term).producerTable().OpenIn(producer, epoch):
			return Ticket{Open: true, term: term}
		}
		return Ticket{term: term, number: s.admitter.tickets.forTerm(term).ticket(p.ticketKey(producer))}
	})
	return response
}

// AppendTransactional appends a transactional batch as Append does. A batch that opens the transaction in the partition
// needs t.Ticket. It fails with NOT_LEADER_OR_FOLLOWER if the ticket is no longer valid, or a marker has ended the
// transaction.
func (h *Handle) AppendTransactional(
	p partition.ID, b batch.Info, hold *host.Buffer, acks int16, t Transaction,
) *Pending {
	if hold != nil {
		hold.Retain()
	}
	return h.request(&Request{kind: entry.KindBatch, partition: p, batch: b, hold: hold, acks: acks, transaction: &t})
}

// EndTransaction appends a transaction marker. It succeeds without one if the marker is a duplicate, m.IfOpen is set
// and no transaction is open, or an import is active. It fails with INVALID_PRODUCER_EPOCH if the partition has a later
// epoch or transaction of the producer, and with TRANSACTION_COORDINATOR_FENCED if a newer coordinator has written a
// marker.
func (h *Handle) EndTransaction(p partition.ID, m Marker) *Pending {
	return h.request(&Request{kind: entry.KindBatch, partition: p, acks: -1, marker: &m})
}

// open validates and consumes the ticket of a batch that opens a transaction. t is nil for a batch without a ticket,
// which is rejected permanently.
//
// An outdated ticket gets a retriable error, because the producer's transaction may be valid: a deposed leader or
// coordinator can have taken the previous transaction for the current one. The retry asks the coordinator again, which
// confirms its leadership before it returns a permanent error.
func (s *ticketTable) open(key ticketKey, epoch int16, t *Transaction) (Result, bool) {
	if t == nil {
		return Result{Error: wire.ErrInvalidTxnState, Message: "the partition is not part of the transaction"}, false
	}
	state := s.known[key]
	issued := state.ticket != 0 && t.Ticket == Ticket{term: s.term, number: state.ticket}
	if !issued || !state.ended.before(epoch, t.Number) {
		return Result{
			Error:   wire.ErrNotLeaderOrFollower,
			Message: "the leader changed or a transaction ended while the batch was being verified",
		}, false
	}
	s.known[key] = ticketState{number: t.Number}
	return Result{}, true
}

// noteMarker records a transaction marker, so that an outstanding ticket cannot reopen the transaction that it ended.
func (s *ticketTable) noteMarker(key ticketKey, m *Marker) {
	j, ok := s.known[key]
	switch {
	case !ok:
	case j.ticket == 0:
		delete(s.known, key)
	default:
		if j.ended.before(m.Epoch, m.Number) {
			j.ended = transactionOrder{m.Epoch, m.Number}
		}
		s.known[key] = ticketState{ticket: j.ticket, ended: j.ended}
	}
}

// admitMarker adds a transaction marker to the entry, unless it belongs to an earlier transaction or coordinator epoch,
// or is redundant; see Handle.EndTransaction.
func (a *Admitter) admitMarker(q *Request, into *Proposal) {
	p, m := a.partitions.byID[q.partition], q.marker
	appended := a.admissionFor(p, a.term)
	tickets, key := a.tickets.forTerm(a.term), p.ticketKey(m.ProducerID)
	j := tickets.known[key]
	state := appended.producerTable().Of(m.ProducerID)
	open, sameEpoch := state.TransactionStart >= 0, state.Epoch == m.Epoch
	laterTransaction := sameEpoch && open && (m.Raised || j.number > m.Number)
	duplicate := sameEpoch && !open && state.CoordinatorEpoch == m.CoordinatorEpoch
	switch {
	case state.Epoch > m.Epoch, laterTransaction:
		q.answer(Result{Error: wire.ErrInvalidProducerEpoch, Message: "the marker belongs to an earlier transaction"})
		return
	case state.CoordinatorEpoch > m.CoordinatorEpoch:
		q.answer(Result{
			Error:   wire.ErrTransactionCoordinatorFenced,
			Message: "a newer transaction coordinator has written markers to this partition",
		})
		return
	case duplicate, m.IfOpen && !open:
		tickets.noteMarker(key, m)
		// No marker is needed, but the one that ended the transaction may not be committed yet, or lack the copies
		// that min.insync.replicas requires, so wait for it.
		copies := a.quorum.requiredCopies(p)
		into.Waits = append(into.Waits, Waiter{Pending: q.pending, record: -1, Acks: -1, Copies: copies})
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
	tickets.noteMarker(key, m)
	a.addBatch(q, into, p, appended.admit(&q.batch, m, p.settings.Roll, a.wall))
}
