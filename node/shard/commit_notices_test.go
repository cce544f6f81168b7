package shard

import (
	"fmt"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// countNotices appends batches one by one, and returns how many empty appends each node was sent.
func (s *scripted) countNotices(batches int) (map[*groupNode]int, error) {
	notices := map[*groupNode]int{}
	s.loses = func(to *groupNode, m *raftpb.Message, _ []OutgoingPayload) bool {
		if m.GetType() == raftpb.MsgApp && len(m.GetEntries()) == 0 {
			notices[to]++
		}
		return false
	}
	defer func() { s.loses = nil }()
	for range batches {
		if err := s.appendAll(1); err != nil {
			return nil, err
		}
		s.h.Clock.Sleep(15 * time.Millisecond)
	}
	return notices, nil
}

func TestCommitNoticesGoOnlyToFollowersWithConsumers(t *testing.T) {
	const batches = 20
	script := func(s *scripted) error {
		if err := s.appendAll(3); err != nil {
			return err
		}
		read := s.follower(nil)
		unread := s.follower(read)
		read.withShard("consumer", (*Shard).NoteFollowerFetch)
		notices, err := s.countNotices(batches)
		if err != nil {
			return err
		}
		// The rest are Raft's probes, after a heartbeat that has overtaken an acknowledgement.
		if notices[read] < batches || notices[unread] > batches/4 {
			return fmt.Errorf("got %d notices with a consumer and %d without, want at least %d and at most %d",
				notices[read], notices[unread], batches, batches/4)
		}
		return s.await("the last batch on the follower without consumers", 2*TickEvery, func() error {
			if got, want := unread.shard.Status().Applied, s.leader().shard.Status().Applied; got != want {
				return fmt.Errorf("got the applied index %d, want %d", got, want)
			}
			return nil
		})
	}
	if err := inGroups(noCheckpoints, script); err != nil {
		t.Error(err)
	}
}

func TestOmittedNoticeIsDueWhenTheFollowerWantsIt(t *testing.T) {
	var n commitNotices
	notice := &raftpb.Message{Type: raftpb.MsgApp.Enum(), Commit: new(uint64(7))}
	n.acknowledge(true)
	if !n.omits(notice) {
		t.Fatal("got a declined notice sent, want it omitted")
	}
	if got := n.acknowledge(false); got != notice {
		t.Errorf("after an acknowledgement without the signal: got %v, want the omitted notice", got)
	}
	n.acknowledge(true)
	if n.omits(notice) {
		t.Error("got an empty append with a known commit index omitted, want it sent as a probe")
	}
}
