package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/sim"
)

// A dropped write may have been a vote for the third replica, so a leader that only the marked one would follow must
// not end the mark.
func TestMarkedReplicaFollowsOnlyConfirmedLeader(t *testing.T) {
	inGroup(t, func(o *groupOptions) {
		MarkDroppedTails(&o.wal)
		o.checkpointEvery = 0
	}, func(s *scripted) error {
		s.h.Clock.Sleep(time.Second) // until the partitions exist
		leader, marked := s.leader(), s.follower(nil)
		third := s.follower(marked)
		s.isolate(third, true)
		s.loses = func(_ *groupNode, m *raftpb.Message, _ []OutgoingPayload) bool {
			return m.GetType() == raftpb.MsgAppResp
		}
		s.append(leader, -1, 50*time.Millisecond)
		marked.crash(sim.Power)
		if !marked.node.FlipLastWrite([]byte("MRWG")) {
			return errors.New("got no header to corrupt")
		}
		s.loses = nil
		marked.boot()
		s.h.Clock.Sleep(5 * time.Second)
		if got := marked.shard.Status(); !got.Pair.DroppedTail || got.Leader != 0 {
			return fmt.Errorf("got the leader %d and a mark: %v, want none and true", got.Leader, got.Pair.DroppedTail)
		}
		s.heal()
		return s.await("the end of the mark", 5*time.Second, func() error {
			if marked.shard.Status().Pair.DroppedTail {
				return errors.New("the replica is still marked")
			}
			return s.settled()
		})
	})
}
