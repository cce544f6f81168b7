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
	h, s, _ := startAlone(t)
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

// TestStaleSeal checks that a partition accepts requests after the seal of a cancelled move.
func TestStaleSeal(t *testing.T) {
	if err := sealCancelledMove(t); err != nil {
		t.Error(err)
	}
}

func sealCancelledMove(t *testing.T) error {
	h, s, _ := startAlone(t)
	id := partition.ID{Topic: [16]byte{1}}
	done(t, h, s.Adopt(id, -1))
	done(t, h, s.Expect(id, 5, 0))
	done(t, h, s.Release(id, 5))
	done(t, h, s.Seal(id, 5))
	if _, _, code := s.Lookup(id); code != wire.ErrNone {
		return fmt.Errorf("lookup after a stale seal: got %v, want no error", code)
	}
	result, _ := ask(s, func(r *replica) error {
		r.partitions.beginSeal(id)
		r.partitions.beginSeal(id)
		err := r.applyMigration(nil, 0, &record{kind: kindSeal, partition: id, number: 5}, nil)
		if r.partitions.byID[id].acceptsRequests() {
			return errors.New("the partition accepts requests with a second seal in flight, want them rejected")
		}
		return err
	})
	return result.Get()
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

// TestSealAfterAnotherStep applies an earlier step of a migration while a seal is in flight. A batch that was admitted
// then would follow the seal in the log.
func TestSealAfterAnotherStep(t *testing.T) {
	if err := applyStepBeforeSeal(t); err != nil {
		t.Error(err)
	}
}

func applyStepBeforeSeal(t *testing.T) error {
	h, s, _ := startAlone(t)
	open, sealed := partition.ID{Topic: [16]byte{1}}, partition.ID{Topic: [16]byte{2}}
	done(t, h, s.Adopt(open, -1))
	done(t, h, s.Adopt(sealed, -1))
	done(t, h, s.Seal(sealed, 5))
	steps := []record{{kind: kindExpect, partition: open, number: 5}, {kind: kindRelease, partition: sealed, number: 5}}
	result, _ := ask(s, func(r *replica) (err error) {
		for _, step := range steps {
			r.partitions.beginSeal(step.partition)
			err = errors.Join(err, r.applyMigration(nil, 0, &step, nil))
			if r.partitions.byID[step.partition].acceptsRequests() {
				err = errors.Join(err, fmt.Errorf("after a record of kind %d the partition accepts requests "+
					"with a seal in flight, want them rejected", step.kind))
			}
		}
		r.publishApplied()
		return err
	})
	return result.Get()
}
