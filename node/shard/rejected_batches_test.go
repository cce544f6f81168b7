package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/partitiontest"
)

// TestWhatFollowsARefusedBatchWaitsForIt refuses the first batch of a producer for want of space, and sends the second
// when there is space again.
func TestWhatFollowsARefusedBatchWaitsForIt(t *testing.T) {
	if err := followRefused(t); err != nil {
		t.Error(err)
	}
}

func followRefused(t *testing.T) error {
	h, s, space := startAlone(t)
	id := partition.ID{Topic: [16]byte{1}}
	done(t, h, s.Adopt(id, 0))
	for i, step := range []struct {
		full  bool
		first int32
		want  wire.ErrorCode
	}{
		{true, 2, wire.ErrKafkaStorageError},
		{true, 0, wire.ErrKafkaStorageError},
		{true, 1, wire.ErrKafkaStorageError},
		{false, 1, wire.ErrNotLeaderOrFollower},
		{false, 0, wire.ErrNone},
		{false, 1, wire.ErrNone},
		{false, 2, wire.ErrNone},
		{false, 9, wire.ErrOutOfOrderSequenceNumber},
	} {
		space.Store(&Space{Produce: !step.full, Grow: true})
		b, err := partitiontest.Batch(partitiontest.Producer{ID: 5, First: step.first}, fmt.Sprint(step.first))
		if err != nil {
			return err
		}
		if r := s.Append(id, b, nil, -1).Get(); r.Error != step.want {
			return fmt.Errorf("step %d, sequence %d: got %v, want %v", i, step.first, r.Error, step.want)
		}
	}
	return nil
}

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
		s.want("its early retry", s.appendAs(old, 5, 1), wire.ErrNotLeaderOrFollower),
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
	// The rejection must expire: a producer whose state was removed never sends sequence 0 again.
	return errors.Join(err, s.await("a forgotten producer", rejectionTTL+time.Second, func() error {
		return s.want("its batch", s.appendAs(next, 6, 70), wire.ErrNone)
	}))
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
