package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/sim"
)

func TestStretch(t *testing.T) {
	for roundTrip, want := range map[time.Duration]int{0: 1, 100 * time.Millisecond: 1, 150 * time.Millisecond: 2, 500 * time.Millisecond: 5} {
		if got := Stretch(roundTrip); got != want {
			t.Errorf("Stretch(%v) = %d, want %d", roundTrip, got, want)
		}
	}
}

// TestElectionsBackOff makes a vote take longer than the election timeout, as a slow disk does. The measured round trip
// does not reflect that, so only the back-off lets an election finish.
func TestElectionsBackOff(t *testing.T) {
	err := inGroups(nil, func(s *scripted) error {
		s.loses = func(to *groupNode, m *raftpb.Message, _ []OutgoingPayload) bool {
			if m.GetType() == raftpb.MsgVoteResp {
				s.world.After(1200*time.Millisecond, func() {
					to.withShard("deliver", func(shard *Shard) { shard.Receive(m, nil) })
				})
			}
			return m.GetType() == raftpb.MsgVoteResp
		}
		s.leader().crash(sim.Kill)
		return s.await("a new leader", 30*time.Second, func() error {
			if s.leader() == nil {
				return errors.New("no leader")
			}
			return nil
		})
	})
	if err != nil {
		t.Error(err)
	}
}

// TestLateAppendDoesNotDelayFailover delivers a message of the dead leader after its followers have heard of its death.
func TestLateAppendDoesNotDelayFailover(t *testing.T) {
	err := inGroups(nil, func(s *scripted) error {
		old, held := s.leader(), map[*groupNode]*raftpb.Message{}
		s.slow = 50 * time.Microsecond
		for _, n := range s.nodes { // only a follower with consumers gets commit notices
			n.withShard("consumer", (*Shard).NoteFollowerFetch)
		}
		s.loses = func(to *groupNode, m *raftpb.Message, _ []OutgoingPayload) bool {
			if m.GetType() == raftpb.MsgApp && len(m.GetEntries()) == 0 {
				held[to] = m
			}
			return false
		}
		s.append(old, -1, time.Second)
		s.h.Clock.Sleep(10 * time.Millisecond)
		s.loses = nil
		old.crash(sim.Power)
		if len(held) != 2 {
			return fmt.Errorf("got empty appends for %d followers, want 2", len(held))
		}
		for _, n := range s.nodes {
			if m := held[n]; m != nil {
				n.withShard("late", func(shard *Shard) {
					shard.Suspect(int32(old.index + 1))
					shard.Receive(m, nil)
				})
			}
		}
		return s.await("a new leader", 6*TickEvery, func() error {
			if s.leader() == nil {
				return errors.New("no leader")
			}
			return nil
		})
	})
	if err != nil {
		t.Error(err)
	}
}
