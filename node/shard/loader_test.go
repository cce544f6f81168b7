package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition"
	"millrace/sim"
)

const everyOperation = sim.DiskWrites | sim.DiskSyncs | sim.DiskReads | sim.DiskNames

// duringStall checks that requests succeed while every operation of the leader's disk hangs.
func (s *scripted) duringStall(leader *groupNode, first func(*Shard) *Pending) (err error) {
	const wait = 200 * time.Millisecond
	leader.node.HangDisk(everyOperation)
	if first != nil {
		err = s.want("the first request during the stall", s.ask(leader, wait, first), wire.ErrNone)
	}
	err = errors.Join(err, s.want("an append during the stall", s.appendBytes(leader, 9000, wait), wire.ErrNone))
	leader.node.HangDisk(0)
	return err
}

// restartFromCheckpoint leaves a node without the last block of partition 1.
func (s *scripted) restartFromCheckpoint(n *groupNode) error {
	s.h.Clock.Sleep(time.Second) // until it has applied everything
	err := s.on(n, func(shard *Shard) error { return checkpointOne(n.host, shard) })
	n.crash(sim.Kill)
	n.boot()
	s.h.Clock.Sleep(time.Second)
	return err
}

func TestStallDelaysNoAppendToAnIdlePartition(t *testing.T) {
	inGroup(t, stagingOptions, func(s *scripted) error {
		err := s.listSegment()
		leader := s.leader()
		// A checkpoint in which partition 1 has not changed releases its chunk.
		adopt := func(shard *Shard) *Pending { return shard.Adopt(groupPartition(0), 0) }
		return errors.Join(err, s.want("another entry", s.ask(leader, time.Second, adopt), wire.ErrNone),
			s.on(leader, func(shard *Shard) error { return checkpointOne(leader.host, shard) }),
			s.duringStall(leader, nil))
	})
}

func TestStallDelaysNoNewPartition(t *testing.T) {
	inGroup(t, stagingOptions, func(s *scripted) error {
		adopt := func(shard *Shard) *Pending { return shard.Adopt(partition.ID{Index: 77}, 0) }
		return errors.Join(s.listSegment(), s.duringStall(s.leader(), adopt))
	})
}

func TestStallDelaysNoAppendAfterARestart(t *testing.T) {
	inGroup(t, stagingOptions, stallAfterRestart)
}

func stallAfterRestart(s *scripted) error {
	err := s.listSegment()
	n := s.follower(nil)
	err = errors.Join(err, s.restartFromCheckpoint(n), s.handTo(n))
	s.h.Clock.Sleep(time.Second)
	return errors.Join(err, s.duringStall(n, nil))
}

func TestFollowerWithHungReadsLimitsItsMemory(t *testing.T) {
	inGroup(t, tightInflight, hangFollowersReads)
}

const tightInflightBytes = 16 << 10

func tightInflight(o *groupOptions) {
	stagingOptions(o)
	o.limits.InflightBytes = tightInflightBytes
}

func hangFollowersReads(s *scripted) error {
	err := s.listSegment()
	n := s.follower(nil)
	err = errors.Join(err, s.restartFromCheckpoint(n))
	n.node.HangDisk(sim.DiskReads)
	for range 20 {
		err = errors.Join(err, s.want("an append", s.appendBytes(s.leader(), 4000, time.Second), wire.ErrNone))
	}
	err = errors.Join(err, s.on(n, func(shard *Shard) error {
		held, _ := ask(shard, func(r *replica) int { return r.pipeline.inflight.Bytes() })
		if got := held.Get(); got < tightInflightBytes || got > 2*tightInflightBytes {
			return fmt.Errorf("got %d unapplied bytes, want about %d", got, tightInflightBytes)
		}
		return nil
	}))
	n.node.HangDisk(0)
	return errors.Join(err, s.await("the follower's catching up", 20*time.Second, s.settled))
}

// TestFencedReplicaWaitsQuietlyForItsDisk repeats FinishFenced at every wake-up, as the store does.
func TestFencedReplicaWaitsQuietlyForItsDisk(t *testing.T) {
	inGroup(t, stagingOptions, finishWithHungReads)
}

func finishWithHungReads(s *scripted) error {
	const maxWakeUps = 100
	err := s.listSegment()
	n := s.follower(nil)
	err = errors.Join(err, s.restartFromCheckpoint(n))
	n.node.HangDisk(sim.DiskReads)
	err = errors.Join(err, s.want("an append", s.appendBytes(s.leader(), 4000, time.Second), wire.ErrNone))
	s.h.Clock.Sleep(time.Second)
	err = errors.Join(err, s.on(n, func(shard *Shard) error {
		w, end := n.host.Tasks.NewWaiter(), n.host.Clock.Now().Add(500*time.Millisecond)
		shard.Watch(w)
		defer shard.Unwatch(w)
		shard.PromiseFence(3)
		for wakeUps := 0; n.host.Clock.Now() < end; wakeUps++ {
			if wakeUps > maxWakeUps {
				return fmt.Errorf("got over %d wake-ups while reads hang, want a few", maxWakeUps)
			}
			shard.FinishFenced()
			w.WaitUntil(end)
		}
		return nil
	}))
	n.node.HangDisk(0)
	return errors.Join(err, s.await("all of the log", 5*time.Second, func() error {
		if got := n.shard.status.Load(); got.Fence != 3 || got.Applied < got.Last {
			return fmt.Errorf("got %+v, want fence 3 and every entry applied", got)
		}
		return nil
	}))
}

// TestRaftLearnsOfAPartialApply commits two entries together, of which the second waits for the disk. The window may
// discard the first, and a Raft that still took it for unapplied would panic at its next campaign.
func TestRaftLearnsOfAPartialApply(t *testing.T) { inGroup(t, stagingOptions, applyPartially) }

func applyPartially(s *scripted) error {
	err := s.listSegment()
	n := s.follower(nil)
	err = errors.Join(err, s.restartFromCheckpoint(n))
	n.node.HangDisk(everyOperation)
	for i := range int32(4) {
		adopt := func(shard *Shard) *Pending { return shard.Adopt(partition.ID{Index: 70 + i}, 0) }
		err = errors.Join(err, s.want("an adoption", s.ask(s.leader(), time.Second, adopt), wire.ErrNone))
	}
	err = errors.Join(err, s.want("an append", s.appendBytes(s.leader(), 100, time.Second), wire.ErrNone))
	s.h.Clock.Sleep(100 * time.Millisecond)
	n.node.HangDisk(sim.DiskReads)
	defer n.node.HangDisk(0)
	s.h.Clock.Sleep(time.Second)
	return errors.Join(err, s.on(n, func(shard *Shard) error {
		checked, _ := ask(shard, func(r *replica) error {
			if got := r.node.BasicStatus().Applied; got != r.applied || !r.loader.busy {
				return fmt.Errorf("got applied index %d in Raft and loading %v, want %d and true", got, r.loader.busy, r.applied)
			}
			return nil
		})
		return checked.Get()
	}))
}
