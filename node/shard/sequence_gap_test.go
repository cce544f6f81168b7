package shard

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/internal/batchorder"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
)

// TestGapAfterRejectionIsRetriable rejects batches of a known producer for lack of space, also where sequences wrap.
func TestGapAfterRejectionIsRetriable(t *testing.T) {
	for _, first := range []int32{0, math.MaxInt32 - 2, math.MaxInt32 - 1, math.MaxInt32} {
		if err := skipRejected(t, first); err != nil {
			t.Errorf("from sequence %d: %v", first, err)
		}
	}
}

func skipRejected(t *testing.T, first int32) error {
	h, s, space := startAlone(t)
	id := partition.ID{Topic: [16]byte{1}}
	done(t, h, s.Adopt(id, 0))
	for _, step := range []struct {
		what  string
		full  bool
		batch int32
		want  wire.ErrorCode
	}{
		{"the first batch", false, 0, wire.ErrNone},
		{"a true gap", false, 2, wire.ErrOutOfOrderSequenceNumber},
		{"a batch on a full disk", true, 1, wire.ErrKafkaStorageError},
		{"another one", true, 2, wire.ErrKafkaStorageError},
		{"the batch after them", false, 3, wire.ErrNotLeaderOrFollower},
		{"a duplicate", false, 0, wire.ErrNone},
		{"an old batch", false, math.MaxInt32 - 8, wire.ErrOutOfOrderSequenceNumber},
		{"the first retry", false, 1, wire.ErrNone},
		{"a batch before the second retry", false, 3, wire.ErrNotLeaderOrFollower},
		{"the second retry", false, 2, wire.ErrNone},
	} {
		space.Store(&Space{Produce: !step.full, Grow: true})
		b, err := partitiontest.Batch(partitiontest.Producer{ID: 5, First: batch.AddSequence(first, step.batch)}, "x")
		if err != nil {
			return err
		}
		if r := s.Append(id, b, nil, -1).Get(); r.Error != step.want {
			return fmt.Errorf("%s: got %v, want %v", step.what, r.Error, step.want)
		}
	}
	return nil
}

// TestTrueGapIsReportedInBoundedTime repeats a batch after a gap to a new leader, which does not know what its
// predecessor rejected. The repetitions must not extend the time in which the error is retriable.
func TestTrueGapIsReportedInBoundedTime(t *testing.T) {
	if err := inGroups(nil, repeatGap); err != nil {
		t.Error(err)
	}
}

func repeatGap(s *scripted) error {
	old := s.leader()
	next := s.nodes[(old.index+1)%len(s.nodes)]
	err := s.want("the first batch", s.appendAs(old, 5, 0), wire.ErrNone)
	old.withShard("transfer", func(shard *Shard) { shard.Transfer(int32(next.index + 1)) })
	return errors.Join(err,
		s.await("the successor", 5*time.Second, s.leads(next, true)),
		s.await("agreement", 5*time.Second, s.settled),
		s.want("a valid batch", s.appendAs(next, 5, 1), wire.ErrNone),
		s.want("a gap", s.appendAs(next, 5, 3), wire.ErrNotLeaderOrFollower),
		s.awaitOutOfOrder(next, 5, 3))
}

// TestGapAfterAFollowersRejectionIsRetriable sends a batch to a follower, and the next one to a leader whose election
// is too old to explain the gap.
func TestGapAfterAFollowersRejectionIsRetriable(t *testing.T) {
	if err := inGroups(nil, overtakeAtLeader); err != nil {
		t.Error(err)
	}
}

func overtakeAtLeader(s *scripted) error {
	s.h.Clock.Sleep(batchorder.Window + time.Second)
	leader := s.leader()
	return errors.Join(
		s.want("the first batch", s.appendAs(leader, 5, 0), wire.ErrNone),
		s.want("the second, at a follower", s.appendAs(s.follower(nil), 5, 1), wire.ErrNotLeaderOrFollower),
		s.want("the third", s.appendAs(leader, 5, 2), wire.ErrNotLeaderOrFollower),
		s.want("the second again", s.appendAs(leader, 5, 1), wire.ErrNone),
		s.want("the third again", s.appendAs(leader, 5, 2), wire.ErrNone),
		s.awaitOutOfOrder(leader, 5, 4),
		s.want("the missing batch", s.appendAs(leader, 5, 3), wire.ErrNone),
		s.want("a new gap", s.appendAs(leader, 5, 5), wire.ErrNotLeaderOrFollower))
}

// awaitOutOfOrder repeats a batch until the gap before it is no longer retriable.
func (s *scripted) awaitOutOfOrder(n *groupNode, producer int64, first int32) error {
	return s.await("a permanent error", batchorder.Window+time.Second, func() error {
		return s.want("a gap", s.appendAs(n, producer, first), wire.ErrOutOfOrderSequenceNumber)
	})
}
