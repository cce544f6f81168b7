package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/internal/batchorder"
	"millrace/partition"
	"millrace/partition/partitiontest"
)

// TestWhatFollowsASupersededBatchWaitsForIt cuts a leader off while it appends the first batch of a producer, which
// another leader's entries replace, and sends the second one when the node leads again.
func TestWhatFollowsASupersededBatchWaitsForIt(t *testing.T) {
	if err := inGroups(nil, followSuperseded); err != nil {
		t.Error(err)
	}
}

func followSuperseded(s *scripted) error {
	old := s.leader()
	s.isolate(old, true)
	replaced := noAnswer
	old.withShard("first batch", func(shard *Shard) {
		b, err := partitiontest.Batch(partitiontest.Producer{ID: 5}, "replaced")
		if err != nil {
			panic(err)
		}
		if r, ok := shard.Append(groupPartition(1), b, nil, -1).GetUntil(old.host.Clock.Now().Add(time.Minute)); ok {
			replaced = r.Error
		}
	})
	if err := s.await("another leader", 10*time.Second, s.leads(old, false)); err != nil {
		return err
	}
	other := s.leader()
	err := s.want("a batch of the other leader", s.append(other, -1, 5*time.Second), wire.ErrNone)
	s.heal()
	err = errors.Join(err, s.await("agreement", 10*time.Second, s.settled))
	if now := s.leader(); now != old {
		now.withShard("transfer", func(shard *Shard) { shard.Transfer(int32(old.index + 1)) })
	}
	return errors.Join(err,
		s.await("the old leader", 5*time.Second, s.leads(old, true)),
		s.want("the batch that was replaced", replaced, wire.ErrNotLeaderOrFollower),
		s.want("what follows it", s.appendAs(old, 5, 1), wire.ErrNotLeaderOrFollower),
		s.want("it, again", s.appendAs(old, 5, 0), wire.ErrNone),
		s.want("what follows it, again", s.appendAs(old, 5, 1), wire.ErrNone),
		s.await("agreement", 5*time.Second, s.settled))
}

// TestWhatFollowsABatchOfAnEarlierLeaderWaitsForIt sends a producer's first batch to a leader that has just stepped
// down, and the second to its successor.
func TestWhatFollowsABatchOfAnEarlierLeaderWaitsForIt(t *testing.T) {
	if err := inGroups(nil, followToSuccessor); err != nil {
		t.Error(err)
	}
}

func followToSuccessor(s *scripted) error {
	old := s.leader()
	next := s.nodes[(old.index+1)%len(s.nodes)]
	old.withShard("transfer", func(shard *Shard) { shard.Transfer(int32(next.index + 1)) })
	err := errors.Join(
		s.await("the successor", 5*time.Second, s.leads(next, true)),
		s.await("agreement", 5*time.Second, s.settled),
		s.want("the first batch", s.appendAs(old, 5, 0), wire.ErrNotLeaderOrFollower),
		s.want("what follows it", s.appendAs(next, 5, 1), wire.ErrNotLeaderOrFollower),
		s.want("it, again", s.appendAs(next, 5, 0), wire.ErrNone),
		s.want("what follows it, again", s.appendAs(next, 5, 1), wire.ErrNone))
	err = errors.Join(err,
		s.want("an expired producer's batch", s.appendAs(next, 6, 70), wire.ErrNotLeaderOrFollower),
		s.want("its retry", s.appendAs(next, 6, 70), wire.ErrNone),
		s.want("another one's batch", s.appendAs(next, 7, 70), wire.ErrNotLeaderOrFollower))
	s.h.Clock.Sleep(batchorder.Window + time.Second)
	return errors.Join(err,
		s.want("its next batch, when the election is old", s.appendAs(next, 7, 71), wire.ErrNotLeaderOrFollower),
		s.want("its retry", s.appendAs(next, 7, 70), wire.ErrNone),
		s.want("a third one's batch", s.appendAs(next, 8, 70), wire.ErrNone))
}

// TestBatchesWaitInOrderForAnInquiry pipelines the batches of two expired producers, of which the brokers clear one.
func TestBatchesWaitInOrderForAnInquiry(t *testing.T) {
	h, s := startAlone(t)
	id := partition.ID{Topic: [16]byte{1}}
	done(t, h, s.Adopt(id, 0))
	origin, asked := NewOrigin(h.Tasks), make(chan batchorder.Inquiry, 10)
	send := func(producer int64, first int32) *Pending {
		b, err := partitiontest.Batch(partitiontest.Producer{ID: producer, First: first}, "x")
		if err != nil {
			t.Fatal(err)
		}
		inquire := func(q batchorder.Inquiry) { asked <- q }
		return s.AppendFrom(&ClientBatch{Partition: id, Batch: b, Acks: -1, Origin: origin, Inquire: inquire})
	}
	pending := []*Pending{send(5, 70), send(5, 71), send(6, 70), send(6, 71)}
	if r := send(7, 0).Get(); r.Error != wire.ErrNone || r.BaseOffset != 0 {
		t.Fatalf("a new producer: got %v at offset %d, want it to pass the held batches", r.Error, r.BaseOffset)
	}
	for range 2 {
		q := <-asked
		q.Reply(q.Producer == 5)
	}
	pending = append(pending, send(6, 70), send(6, 71))
	rejected := wire.ErrNotLeaderOrFollower
	for i, want := range []wire.ErrorCode{wire.ErrNone, wire.ErrNone, rejected, rejected, wire.ErrNone, wire.ErrNone} {
		if got := pending[i].Get().Error; got != want {
			t.Errorf("batch %d: got %v, want %v", i, got, want)
		}
	}
	held := send(8, 70)
	<-asked
	s.Stop()
	if got := held.Get().Error; got != rejected {
		t.Errorf("a held batch at the stop: got %v, want %v", got, rejected)
	}
}

// TestBatchAfterAReusedSequenceFailsToo pipelines two batches after an abort, as librdkafka does when it has purged one.
func TestBatchAfterAReusedSequenceFailsToo(t *testing.T) {
	if err := inGroups(nil, reuseInPipeline); err != nil {
		t.Error(err)
	}
}

func reuseInPipeline(s *scripted) error {
	leader, id := s.leader(), groupPartition(1)
	origin, other := NewOrigin(leader.host.Tasks), NewOrigin(leader.host.Tasks)
	send := func(o *Origin, number int64, first int32) wire.ErrorCode {
		return s.ask(leader, 2*time.Second, func(shard *Shard) *Pending {
			b := transactionalBatch(5, 0, first)
			txn := Transaction{Ticket: shard.Ticket(id, 5, 0).Get(), Number: number}
			c := Condition{Transactional: true, Transaction: txn}
			return shard.AppendFrom(&ClientBatch{Partition: id, Batch: b, Acks: -1, Origin: o, Condition: c})
		})
	}
	return errors.Join(
		s.want("the purged batch", send(origin, 1, 0), wire.ErrNone),
		s.want("the abort", s.mark(leader, Marker{ProducerID: 5, Number: 1}), wire.ErrNone),
		s.want("the reused sequence", send(origin, 2, 0), wire.ErrUnknownProducerId),
		s.want("the batch after it", send(origin, 2, 2), wire.ErrUnknownProducerId),
		s.want("a gap on another connection", send(other, 2, 2), wire.ErrNotLeaderOrFollower))
}

// appendAs appends a batch of an idempotent producer.
func (s *scripted) appendAs(n *groupNode, producer int64, first int32) wire.ErrorCode {
	return s.ask(n, 2*time.Second, func(shard *Shard) *Pending {
		b, err := partitiontest.Batch(partitiontest.Producer{ID: producer, First: first}, fmt.Sprint("of sequence ", first))
		if err != nil {
			panic(err)
		}
		return shard.Append(groupPartition(1), b, nil, -1)
	})
}

// leads returns the condition that n leads or, if wanted is false, that another node does.
func (s *scripted) leads(n *groupNode, wanted bool) func() error {
	return func() error {
		if l := s.leader(); l == nil || (l == n) != wanted {
			return errors.New("the expected node is not the leader")
		}
		return nil
	}
}

// TestADeposedLeaderDoesNotJudgeSequences sends a batch to an isolated leader that lacks the previous one. It must not
// report an out-of-order sequence, which is fatal to a producer.
func TestADeposedLeaderDoesNotJudgeSequences(t *testing.T) {
	if err := inGroups(nil, followToDeposed); err != nil {
		t.Error(err)
	}
}

func followToDeposed(s *scripted) error {
	old := s.leader()
	err := errors.Join(
		s.want("the first batch", s.appendAs(old, 5, 0), wire.ErrNone),
		s.awaitOutOfOrder(old, 5, 2))
	s.isolate(old, true)
	return errors.Join(err, s.want("what may follow a batch of its successor",
		s.appendAs(old, 5, 2), wire.ErrNotLeaderOrFollower))
}

// TestADeposedLeaderDoesNotJudgeDeletions asks an isolated leader to delete up to an offset that only its successor may
// have. OFFSET_OUT_OF_RANGE would tell the client that the offset does not exist.
func TestADeposedLeaderDoesNotJudgeDeletions(t *testing.T) {
	if err := inGroups(nil, deleteAtDeposed); err != nil {
		t.Error(err)
	}
}

func deleteAtDeposed(s *scripted) error {
	old := s.leader()
	beyondEnd := func(shard *Shard) *Pending { return shard.DeleteRecords(groupPartition(1), 1000) }
	err := s.want("at the leader", s.ask(old, 2*time.Second, beyondEnd), wire.ErrOffsetOutOfRange)
	s.isolate(old, true)
	return errors.Join(err, s.want("in isolation", s.ask(old, 2*time.Second, beyondEnd), wire.ErrNotLeaderOrFollower))
}
