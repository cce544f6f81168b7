package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition"
)

// TestSealed checks that the source shard rejects reads and DeleteRecords for a sealed partition.
func TestSealed(t *testing.T) {
	if err := askSealed(t); err != nil {
		t.Error(err)
	}
}

func askSealed(t *testing.T) error {
	h, s := startAlone(t)
	id := partition.ID{Topic: [16]byte{1}}
	done(t, h, s.Adopt(id, -1))
	if _, _, code := s.Lookup(id); code != wire.ErrNone {
		return fmt.Errorf("lookup before the seal: got %v, want no error", code)
	}
	done(t, h, s.Expect(id, 5, 0))
	done(t, h, s.Seal(id, 5))
	if r := s.DeleteRecords(id, -1).Get(); r.Error != wire.ErrNotLeaderOrFollower {
		return fmt.Errorf("DeleteRecords after the seal: got %v, want NOT_LEADER_OR_FOLLOWER", r.Error)
	}
	if _, _, code := s.Lookup(id); code != wire.ErrNotLeaderOrFollower {
		return fmt.Errorf("lookup after the seal: got %v, want NOT_LEADER_OR_FOLLOWER", code)
	}
	return nil
}

// TestDroppedSeal checks that a partition accepts requests after Raft has rejected the proposal of its seal.
func TestDroppedSeal(t *testing.T) { inGroup(t, nil, dropSeal) }

func dropSeal(s *scripted) error {
	leader, target := s.leader(), s.follower(nil)
	err := s.want("a batch", s.append(leader, -1, time.Second), wire.ErrNone)
	s.isolate(target, true)
	lookup := noAnswer
	seal := s.ask(leader, time.Second, func(shard *Shard) *Pending {
		ask(shard, func(r *replica) bool {
			r.node.TransferLeader(s.members[target.index].Replica) // Raft rejects proposals during a transfer
			return true
		})
		pending := shard.Seal(groupPartition(1), 5)
		leader.host.Clock.Sleep(10 * time.Millisecond)
		_, _, lookup = shard.Lookup(groupPartition(1))
		return pending
	})
	return errors.Join(err,
		s.want("the seal", seal, wire.ErrNotLeaderOrFollower),
		s.want("a lookup after it", lookup, wire.ErrNone))
}
