package shard

import (
	"errors"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/internal/batchorder"
)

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
