package shard

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

const (
	testChunk = 32
	// testProducers make a snapshot of more than a hundred chunks.
	testProducers = 300
)

// smallChunks has snapshots sent in many chunks over a network that refuses larger ones.
func smallChunks(o *groupOptions) {
	smallLog(o)
	o.snapshotChunk, o.maxSnapshotMessage = testChunk, testChunk
}

// TestReplicaReturnsToASnapshotOfManyChunks disturbs a transfer in its middle. The leader must serve throughout, and
// the replica must end with the leader's producers.
func TestReplicaReturnsToASnapshotOfManyChunks(t *testing.T) {
	for name, disturb := range map[string]func(s *scripted, away *groupNode){
		"undisturbed":             func(*scripted, *groupNode) {},
		"chunks lost and doubled": func(s *scripted, _ *groupNode) { s.lost, s.doubled = 0.03, 0.2 },
		"the replica restarts": func(_ *scripted, away *groupNode) {
			away.crash(sim.Kill)
			away.boot()
		},
		"the link breaks for a while": func(s *scripted, away *groupNode) {
			s.isolate(away, true)
			s.h.Clock.Sleep(time.Second)
			s.isolate(away, false)
		},
		"the leader changes": func(s *scripted, away *groupNode) {
			next := s.follower(away)
			s.leader().withShard("transfer", func(shard *Shard) { shard.Transfer(int32(next.index + 1)) })
			s.h.Clock.Sleep(300 * time.Millisecond)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inGroup(t, smallChunks, func(s *scripted) error { return returnToChunks(s, disturb) })
		})
	}
}

func returnToChunks(s *scripted, disturb func(*scripted, *groupNode)) error {
	away := s.follower(nil)
	if err := s.leaveBehind(away); err != nil {
		return err
	}
	s.heal()
	s.slow = 20 * time.Millisecond // chunks overtake each other
	if err := s.await("40 chunks", 10*time.Second, s.sentSnapshots(40)); err != nil {
		return err
	}
	disturb(s, away)
	target := s.leader().shard.status.Load().Applied
	for until := s.world.Now() + 2*time.Minute; away.shard == nil || away.shard.status.Load().Applied < target; {
		if err := s.want("a produce during the transfer", s.append(s.leader(), -1, 2*time.Second), wire.ErrNone); err != nil {
			return err
		}
		s.h.Clock.Sleep(100 * time.Millisecond)
		if s.world.Now() > until {
			return fmt.Errorf("the replica has not caught up after %d chunks", s.sent[raftpb.MsgSnap])
		}
	}
	s.heal()
	return s.awaitProducers(testProducers)
}

// TestSnapshotsBackOff has a follower that responds to heartbeats and never gets its snapshot.
func TestSnapshotsBackOff(t *testing.T) {
	inGroup(t, smallLog, func(s *scripted) error {
		if err := s.leaveBehind(s.follower(nil)); err != nil {
			return err
		}
		s.swallowed = raftpb.MsgSnap
		s.heal()
		s.h.Clock.Sleep(time.Minute)
		if n := s.sent[raftpb.MsgSnap]; n < 2 || n > 15 {
			return fmt.Errorf("got %d attempts in a minute, want 2 to 15", n)
		}
		s.swallowed = raftpb.MsgHup
		return s.awaitProducers(testProducers)
	})
}

// TestEvictionIsReplicatedAndDurable evicts the older half of the producers, and restarts all replicas after a
// checkpoint.
func TestEvictionIsReplicatedAndDurable(t *testing.T) { inGroup(t, smallLog, evictHalf) }

func evictHalf(s *scripted) error {
	if err := s.addProducers(1, 20); err != nil {
		return err
	}
	s.h.Clock.Sleep(time.Second)
	if err := s.addProducers(21, 40); err != nil {
		return err
	}
	s.h.Clock.Sleep(time.Second) // wait until a checkpoint includes all producers
	code := s.ask(s.leader(), time.Second, func(shard *Shard) *Pending {
		images, _ := shard.ProducerImages()
		cutoff, _ := partition.EvictionCutoff(images.Get(), 20)
		return shard.EvictProducers(cutoff)
	})
	if err := errors.Join(s.want("the eviction", code, wire.ErrNone), s.awaitProducers(20)); err != nil {
		return err
	}
	s.h.Clock.Sleep(time.Second)
	for _, n := range s.nodes {
		n.crash(sim.Kill)
		n.boot()
	}
	if err := s.await("the restart", 20*time.Second, s.settled); err != nil {
		return err
	}
	if got := s.producersOf(s.leader()); len(got) != 20 || got[0].ID != 21 {
		return fmt.Errorf("got producers %v, want those from 21 to 40", got)
	}
	return s.awaitProducers(20)
}

// TestChunksWithWrongHeadsAreRefused checks that a peer's chunk offsets and sizes are validated and cannot exhaust
// memory.
func TestChunksWithWrongHeadsAreRefused(t *testing.T) {
	for _, h := range []chunkHead{{total: 0}, {total: 2}, {offset: 9, total: 8}, {offset: math.MaxUint64 - 1, total: math.MaxUint64}} {
		if _, ok := chunkHeadOf(withSnapshotData(&raftpb.Message{}, h.encode(), []byte("abc"))); ok {
			t.Errorf("3 bytes with the head %+v were accepted, want them refused", h)
		}
	}
	in := snapshotReceiver{total: math.MaxUint64}
	for offset := range uint64(1000) {
		in.add(5*offset, []byte("abc"))
	}
	if cap(in.data) > 100 || len(in.outOfOrder) > 2*chunksInFlight {
		t.Errorf("got %d bytes and %d early chunks, want memory for what has come in order only",
			cap(in.data), len(in.outOfOrder))
	}
}

// addProducers has each producer of a range of ids write one batch.
func (s *scripted) addProducers(first, last int64) error {
	for id := first; id <= last; id++ {
		code := s.ask(s.leader(), 2*time.Second, func(shard *Shard) *Pending {
			b, err := partitiontest.Batch(partitiontest.Producer{ID: id}, "value")
			if err != nil {
				panic(err)
			}
			return shard.Append(groupPartition(1), b, nil, -1)
		})
		if err := s.want("a new producer", code, wire.ErrNone); err != nil {
			return err
		}
	}
	return nil
}

// leaveBehind cuts a follower off, and adds producers and records until it needs a snapshot.
func (s *scripted) leaveBehind(away *groupNode) error {
	s.isolate(away, true)
	s.unfilled = true
	if err := s.addProducers(1, testProducers); err != nil {
		return err
	}
	return s.await("the write-ahead log to forget what the follower lacks", 2*time.Minute, func() error {
		_ = s.append(s.leader(), -1, time.Second)
		if slices.ContainsFunc(s.leader().shard.status.Load().Matches, func(m Match) bool {
			return m.Node == int32(away.index+1) && m.Behind
		}) {
			return nil
		}
		return errors.New("the leader still has the entries that the follower needs")
	})
}

func (s *scripted) sentSnapshots(minCount int) func() error {
	return func() error {
		if n := s.sent[raftpb.MsgSnap]; n < minCount {
			return fmt.Errorf("got %d snapshot messages, want at least %d", n, minCount)
		}
		return nil
	}
}

func (s *scripted) producersOf(n *groupNode) (list []partition.ProducerState) {
	n.withShard("producers", func(shard *Shard) { list = shard.Producers(groupPartition(1)).Get() })
	s.h.Clock.Sleep(20 * time.Millisecond)
	return list
}

// awaitProducers waits until all replicas know the same n producers.
func (s *scripted) awaitProducers(n int) error {
	return s.await("the same producers everywhere", 30*time.Second, func() error {
		want := s.producersOf(s.nodes[0])
		for _, node := range s.nodes {
			if got := s.producersOf(node); len(got) != n || !slices.Equal(got, want) ||
				node.shard.ProducerEntries() != int64(n) {
				return fmt.Errorf("node %d has %d producers, want the same %d as node 1", node.index+1, len(got), n)
			}
		}
		return nil
	})
}
