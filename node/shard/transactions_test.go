package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
)

// TestTransactionsOfAnEarlierTerm moves leadership away from a node and back. The node's old tickets and transaction
// numbers must be invalid: the other leader has ended those transactions, and numbers of a later epoch may be lower.
func TestTransactionsOfAnEarlierTerm(t *testing.T) {
	if err := inGroups(nil, leadTransactionsAgain); err != nil {
		t.Error(err)
	}
}

func leadTransactionsAgain(s *scripted) error {
	first := s.leader()
	second := s.follower(nil)
	begin := s.ticket(first, 5, 0)
	late := s.ticket(first, 6, 0)
	err := errors.Join(
		s.want("the first batch", s.transact(first, 5, 0, Transaction{Ticket: begin, Number: 100}), wire.ErrNone),
		s.handTo(second),
		s.want("its marker", s.mark(second, Marker{ProducerID: 5, Number: 100}), wire.ErrNone),
		s.want("the marker of a transaction without a batch",
			s.mark(second, Marker{ProducerID: 6, Number: 101}), wire.ErrNone))
	begin = s.ticket(second, 5, 1)
	return errors.Join(err,
		s.want("a batch of the next epoch, after the clock went back",
			s.transact(second, 5, 1, Transaction{Ticket: begin, Number: 40}), wire.ErrNone),
		s.handTo(first),
		s.want("a batch after its marker",
			s.transact(first, 6, 0, Transaction{Ticket: late, Number: 101}), wire.ErrNotLeaderOrFollower),
		s.want("the marker of the next epoch", s.mark(first, Marker{ProducerID: 5, Epoch: 1, Number: 40}), wire.ErrNone),
		s.await("agreement", 5*time.Second, s.settled),
		s.await("the end of all transactions", time.Second, func() error {
			place, _ := first.shard.Held(groupPartition(1))
			if v := place.Log.View(); v.LastStable != v.End {
				return fmt.Errorf("got last stable offset %d, want %d", v.LastStable, v.End)
			}
			return nil
		}))
}

// TestDeposedLeaderFailsNoValidTransaction gives a leader the requests that queue up during a pause: the marker of one
// transaction, and the first batch of the next. The batch gets its ticket while the earlier transaction is still open.
func TestDeposedLeaderFailsNoValidTransaction(t *testing.T) {
	if err := inGroups(nil, transactAtDeposed); err != nil {
		t.Error(err)
	}
}

func transactAtDeposed(s *scripted) error {
	old := s.leader()
	first := Transaction{Ticket: s.ticket(old, 5, 0), Number: 100}
	if err := s.want("the first transaction", s.transact(old, 5, 0, first), wire.ErrNone); err != nil {
		return err
	}
	marker := Marker{ProducerID: 5, Commit: true, Number: 100}
	records := Transaction{Ticket: s.ticket(old, 5, 0)}
	offsets := Transaction{Ticket: records.Ticket, Number: 101, Unsequenced: true}
	afterMarker := func(n *groupNode, t Transaction) wire.ErrorCode {
		return s.ask(n, 2*time.Second, func(shard *Shard) *Pending {
			shard.EndTransaction(groupPartition(1), marker)
			return shard.AppendTransactional(groupPartition(1), transactionalBatch(5, 0, 1), nil, -1, t)
		})
	}
	s.isolate(old, true)
	err := errors.Join(
		s.want("records of the next transaction", afterMarker(old, records), wire.ErrNotLeaderOrFollower),
		s.want("offsets of the next transaction", afterMarker(old, offsets), wire.ErrNotLeaderOrFollower),
		s.await("another leader", 10*time.Second, s.leads(old, false)))
	if err != nil {
		return err
	}
	next := s.leader()
	err = s.want("the marker at the new leader", s.mark(next, marker), wire.ErrNone)
	retry := Transaction{Ticket: s.ticket(next, 5, 0), Number: 101}
	return errors.Join(err, s.want("the retry", afterMarker(next, retry), wire.ErrNone))
}

// handTo transfers leadership to a node.
func (s *scripted) handTo(n *groupNode) error {
	return s.await("another leader", 10*time.Second, func() error {
		now := s.leader()
		if now == n {
			return nil
		}
		if now != nil {
			now.withShard("transfer", func(shard *Shard) { shard.Transfer(int32(n.index + 1)) })
		}
		return errors.New("the target is not the leader")
	})
}

// ticket asks a node for a producer's ticket in partition 1.
func (s *scripted) ticket(n *groupNode, producer int64, epoch int16) (ticket Ticket) {
	known := false
	n.withShard("ticket", func(shard *Shard) {
		ticket, known = shard.Ticket(groupPartition(1), producer, epoch).GetUntil(n.host.Clock.Now().Add(time.Second))
	})
	for until := s.world.Now() + 2*time.Second; !known && s.world.Now() < until; {
		s.h.Clock.Sleep(time.Millisecond)
	}
	return ticket
}

// firstOf is the first batch of a producer's transaction.
func firstOf(producer int64, epoch int16) batch.Info { return transactionalBatch(producer, epoch, 0) }

func transactionalBatch(producer int64, epoch int16, sequence int32) batch.Info {
	header := batch.Header{
		ProducerID: producer, ProducerEpoch: epoch, BaseSequence: sequence, Attributes: batch.TransactionalBit,
	}
	b, err := batch.Encode(nil, header,
		[]batch.Record{{Value: fmt.Append(nil, producer, "/", epoch), Timestamp: 1}}, nil)
	if err != nil {
		panic(err)
	}
	info := batch.Info{Bytes: b}
	if info.Header, err = batch.Parse(b); err != nil {
		panic(err)
	}
	return info
}

// transact appends the first batch of a transaction to partition 1.
func (s *scripted) transact(n *groupNode, producer int64, epoch int16, t Transaction) wire.ErrorCode {
	return s.ask(n, 2*time.Second, func(shard *Shard) *Pending {
		return shard.AppendTransactional(groupPartition(1), firstOf(producer, epoch), nil, -1, t)
	})
}

// mark appends a transaction marker to partition 1.
func (s *scripted) mark(n *groupNode, m Marker) wire.ErrorCode {
	return s.ask(n, 2*time.Second, func(shard *Shard) *Pending { return shard.EndTransaction(groupPartition(1), m) })
}
