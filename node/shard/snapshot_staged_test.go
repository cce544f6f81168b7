package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// A follower has two entries that it does not know to be committed, and loses the staged payload of the first. The
// snapshot that it then gets must not discard the record of the second, of which it may have the last copy.
func TestSnapshotKeepsBatchesAfterLostPayload(t *testing.T) {
	inGroup(t, func(o *groupOptions) {
		stagingOptions(o)
		o.wal.MaxBytes = 512 << 10
	}, installAfterLostPayload)
}

func installAfterLostPayload(s *scripted) error {
	if err := s.listSegment(); err != nil {
		return err
	}
	leader, away := s.leader(), s.follower(nil)
	s.h.Clock.Sleep(time.Second)
	err := s.on(away, func(shard *Shard) error { return checkpointOne(away.host, shard) })
	s.loses = func(_ *groupNode, m *raftpb.Message, _ []OutgoingPayload) bool {
		return m.GetType() == raftpb.MsgAppResp
	}
	s.appendBytes(leader, 14_000, 100*time.Millisecond)
	s.appendBytes(leader, 100, 100*time.Millisecond)
	s.isolate(away, true)
	s.loses = nil
	err = errors.Join(err, s.loseStaged(away))
	offset := int64(3)
	err = errors.Join(err, s.await("the leader to discard entries", 2*time.Minute, func() error {
		s.appendBytes(leader, 2000, time.Second)
		offset++
		_ = s.on(leader, func(shard *Shard) error { return checkpointOne(leader.host, shard) })
		for _, m := range leader.shard.Status().Matches {
			if m.Node == int32(away.index+1) && m.Behind {
				return nil
			}
		}
		return errors.New("the leader still has the entries that the follower needs")
	}))
	s.heal()
	return errors.Join(err, s.await("the snapshot", 10*time.Second, func() error {
		_ = s.on(away, func(shard *Shard) error { return checkpointOne(away.host, shard) })
		place, _ := away.shard.Held(groupPartition(1))
		got, want := fmt.Sprint(place.Log.View().Holes()), fmt.Sprintf("[{1 2} {3 %d}]", offset)
		if got != want {
			return fmt.Errorf("got the holes %s, want %s", got, want)
		}
		return nil
	}))
}
