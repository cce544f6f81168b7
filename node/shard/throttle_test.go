package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/node/shard/internal/entry"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

const (
	// Each WAL write takes about writeTime and one entry, which gives the disks a bandwidth.
	writeTime    = 20 * time.Millisecond
	overloadTime = 40 * time.Second
	loadBatch    = 1000
)

// shortWindow retains about 640 entries, which the majority writes in about 15 s.
func shortWindow(o *groupOptions) {
	o.limits.Window, o.entryBytes = 640*(slotMemory+entry.HeaderSize+entry.BatchSize), loadBatch
	o.wal.GroupBytes, o.wal.MaxInFlight, o.wal.FileSize = loadBatch, 1, 1<<20
	o.settings.Roll, o.checkpointEvery = DefaultSettings().Roll, 0
}

// overloaded is what overload observed.
type overloaded struct {
	// share is the throughput as a share of that of the first two seconds.
	share      float64
	longestGap time.Duration
	snapshots  int
}

// overload keeps the leader's backlog full. After two seconds it calls degrade with a follower.
func (s *scripted) overload(degrade func(*sim.Node)) (overloaded, error) {
	s.h.Clock.Sleep(time.Second) // until the partitions exist
	s.unfilled = true
	for _, n := range s.nodes {
		n.node.DelayDisk(writeTime)
	}
	var result overloaded
	var err error
	leader, acknowledged, last := s.leader(), 0, s.world.Now()
	ends := last + 2*time.Second + overloadTime
	for range 4 {
		leader.withShard("producer", func(shard *Shard) {
			for s.world.Now() < ends && err == nil {
				got := shard.Append(groupPartition(1), batchOfSize(partitiontest.Producer{}, loadBatch), nil, -1).Get()
				err = errors.Join(err, s.want("a batch", got.Error, wire.ErrNone))
				acknowledged++
				result.longestGap, last = max(result.longestGap, s.world.Now()-last), s.world.Now()
			}
		})
	}
	s.h.Clock.Sleep(2 * time.Second)
	before := acknowledged
	degrade(s.follower(nil).node)
	s.h.Clock.Sleep(overloadTime + time.Second)
	result.share = float64(acknowledged-before) / overloadTime.Seconds() / (float64(before) / 2)
	for _, n := range s.nodes {
		n.node.DelayDisk(0)
	}
	s.h.Clock.Sleep(10 * time.Second)
	result.snapshots = s.sent[raftpb.MsgSnap]
	return result, err
}

func TestOverloadKeepsSlowerFollower(t *testing.T) { inGroup(t, shortWindow, overloadSlowerFollower) }

func overloadSlowerFollower(s *scripted) error {
	got, err := s.overload(func(n *sim.Node) { n.DelayDisk(2 * writeTime) })
	if got.snapshots > 0 || got.share < 0.45 || got.longestGap > 10*writeTime {
		return fmt.Errorf("with a follower at half the speed: got %+v, want no snapshot, half the throughput and no pause", got)
	}
	return errors.Join(err, s.settled())
}

func TestOverloadLeavesBrokenFollower(t *testing.T) {
	t.Run("slow", func(t *testing.T) { inGroup(t, shortWindow, overloadSlowFollower) })
	t.Run("hung", func(t *testing.T) {
		inGroup(t, shortWindow, func(s *scripted) error {
			return s.overloadWithout(func(n *sim.Node) { n.StickDisk(overloadTime) })
		})
	})
}

func overloadSlowFollower(s *scripted) error {
	return s.overloadWithout(func(n *sim.Node) { n.DelayDisk(15 * writeTime) })
}

func (s *scripted) overloadWithout(degrade func(*sim.Node)) error {
	got, err := s.overload(degrade)
	if got.share < 0.85 || got.longestGap > 10*writeTime {
		return fmt.Errorf("got %+v, want nearly the whole throughput and no pause", got)
	}
	return err
}

func TestRetentionWaitsForFollower(t *testing.T) { inGroup(t, shortRetention, retainWhileFollowerLags) }

// shortRetention stages every batch, and retains none.
func shortRetention(o *groupOptions) {
	stagingOptions(o)
	o.settings.Retention.RetentionBytes = 0
}

func retainWhileFollowerLags(s *scripted) error {
	s.h.Clock.Sleep(time.Second) // until the partitions exist
	leader, slow := s.leader(), s.follower(nil)
	checkpoint := func() error {
		return s.on(leader, func(shard *Shard) error { return checkpointOne(leader.host, shard) })
	}
	retain := func() error {
		leader.withShard("retain", enforceRetention)
		s.h.Clock.Sleep(100 * time.Millisecond)
		return checkpoint()
	}
	s.unfilled = true
	err := errors.Join(s.want("the first batch", s.appendBytes(leader, 100_000, time.Second), wire.ErrNone), checkpoint())
	s.loses = func(to *groupNode, m *raftpb.Message, _ []OutgoingPayload) bool {
		return to == slow && len(m.GetEntries()) > 0
	}
	err = errors.Join(err, s.want("the batch that a follower lacks", s.appendBytes(leader, 20_000, time.Second), wire.ErrNone))
	s.h.Clock.Sleep(100 * time.Millisecond)
	err = errors.Join(err, retain())
	s.loses = nil
	err = errors.Join(err, s.await("agreement", 10*time.Second, s.settled))
	if n := s.sent[raftpb.MsgSnap]; n > 0 {
		return fmt.Errorf("got %d snapshots, want none", n)
	}
	s.h.Clock.Sleep(100 * time.Millisecond) // until the records are audited
	return errors.Join(err, retain(), s.on(leader, func(shard *Shard) error {
		place, _ := shard.Held(groupPartition(1))
		if got := place.Log.View().LogStart; got != 2 {
			return fmt.Errorf("got the log start %d once all replicas have the batch, want 2", got)
		}
		return nil
	}))
}
