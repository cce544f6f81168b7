package hosted

import (
	"testing"

	"millrace/net/wire"
	"millrace/partition/batch"
)

// ticket returns the ticket of producer 5 in epoch 0 for the first partition.
func (r *fakeReplica) ticket() Ticket { return r.Ticket(first, 5, 0).Get() }

// transact submits a batch of that producer's transaction with the given number.
func (r *fakeReplica) transact(ticket Ticket, number int64, sequence int32) *Pending {
	header := batch.Header{ProducerID: 5, BaseSequence: sequence, Attributes: batch.TransactionalBit}
	b, err := batch.Encode(nil, header, []batch.Record{{Value: []byte("x"), Timestamp: 1}}, nil)
	r.noError(err)
	header, err = batch.Parse(b)
	r.noError(err)
	transaction := Transaction{Ticket: ticket, Number: number}
	return r.AppendTransactional(first, batch.Info{Header: header, Bytes: b}, nil, -1, transaction)
}

// end submits the commit marker of that producer's transaction with the given number.
func (r *fakeReplica) end(number int64, coordinatorEpoch int32) *Pending {
	m := Marker{ProducerID: 5, Commit: true, Number: number, CoordinatorEpoch: coordinatorEpoch}
	return r.EndTransaction(first, m)
}

func (r *fakeReplica) wantStable(when string, stable, end int64) {
	r.t.Helper()
	if v := r.view(); v.LastStable != stable || v.End != end {
		r.t.Errorf("%s: got last stable offset %d and end %d, want %d and %d", when, v.LastStable, v.End, stable, end)
	}
}

func TestOnlyATicketOpensATransaction(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		r.want("a first batch without a ticket", r.transact(Ticket{}, 10, 0), wire.ErrNotLeaderOrFollower)
		r.want("one with a ticket", r.transact(r.ticket(), 10, 0), wire.ErrNone)
		if got := r.ticket(); !got.Open {
			t.Errorf("got the ticket %+v in an open transaction, want Open", got)
		}
		r.want("a second batch without a ticket", r.transact(Ticket{}, 10, 1), wire.ErrNone)
		r.wantStable("in the transaction", 0, 2)
		r.want("the marker", r.end(10, 0), wire.ErrNone)
		r.want("its repetition", r.end(10, 0), wire.ErrNone)
		r.wantStable("after the marker", 3, 3)
	})
}

// No marker would end a transaction that a batch opens after its own marker.
func TestMarkerInvalidatesTheTicket(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		ticket := r.ticket()
		r.do(r.end(10, 0))
		r.want("a batch of the ended transaction", r.transact(ticket, 10, 0), wire.ErrNotLeaderOrFollower)
		r.want("a batch of the next one", r.transact(ticket, 11, 0), wire.ErrNone)
	})
}

func TestOutdatedMarkersEndNothing(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		r.do(r.transact(r.ticket(), 10, 0))
		r.do(r.end(10, 2))
		r.do(r.transact(r.ticket(), 11, 1))
		r.want("a late marker of the earlier transaction", r.end(10, 2), wire.ErrInvalidProducerEpoch)
		r.want("a marker of a deposed coordinator", r.end(11, 1), wire.ErrTransactionCoordinatorFenced)
		r.wantStable("after both", 2, 3)
	})
}

// Other leaders may have appended markers between two terms of this one.
func TestTicketOfAnEarlierTerm(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		ticket := r.ticket()
		r.leadAgain()
		r.want("the old ticket", r.transact(ticket, 10, 0), wire.ErrNotLeaderOrFollower)
		r.want("a new ticket", r.transact(r.ticket(), 10, 0), wire.ErrNone)
	})
}

// TestTransactionsOfAPartitionThatCameBack migrates a partition out and back within one term. An earlier ticket must be
// invalid, because the other shard may have appended markers.
func TestTransactionsOfAPartitionThatCameBack(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		before := r.ticket()
		r.do(r.Seal(first, 5))
		sealed, _ := r.Sealing(first)
		r.do(r.Leave(first, 5))
		r.do(r.Prepare(new(sealed.Get().Manifest), 6, true))
		r.do(r.Settle(first, 6, 0))
		r.want("the ticket from before the move", r.transact(before, 10, 0), wire.ErrNotLeaderOrFollower)
		r.want("a new ticket", r.transact(r.ticket(), 10, 0), wire.ErrNone)
	})
}
