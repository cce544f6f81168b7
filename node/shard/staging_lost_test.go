package shard

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

func stagingOptions(o *groupOptions) {
	o.large, o.checkpointEvery, o.settings.Roll = 1, 0, DefaultSettings().Roll
}

func batchOfSize(p partitiontest.Producer, bytes int) batch.Info {
	b, err := partitiontest.Batch(p, strings.Repeat("x", bytes))
	if err != nil {
		panic(err)
	}
	return b
}

// on runs do in a task of the node, and waits for it.
func (s *scripted) on(n *groupNode, do func(*Shard) error) error {
	err := errors.New("it has not returned")
	n.withShard("script", func(shard *Shard) { err = do(shard) })
	return s.await("a task", 10*time.Second, func() error { return err })
}

// listSegment appends a record to partition 1 and checkpoints the leader, whose WAL can then refer to the segment.
func (s *scripted) listSegment() error {
	s.h.Clock.Sleep(time.Second) // until the partitions exist
	n := s.leader()
	return errors.Join(s.want("the first batch", s.append(n, -1, time.Second), wire.ErrNone),
		s.on(n, func(shard *Shard) error { return checkpointOne(n.host, shard) }))
}

// loseStaged zeroes the second block of partition 1 on a node, and restarts the node.
func (s *scripted) loseStaged(n *groupNode) error {
	s.unfilled = true
	s.h.Clock.Sleep(time.Second) // until the WAL has recorded that the entries are settled
	err := s.on(n, func(*Shard) error {
		segment := fmt.Sprintf("%s/%020d.log", entry.PartitionDir(groupPartition(1), 0), 0)
		f, err := n.host.Disk.Open(segment, host.Mode{})
		if err != nil {
			return err
		}
		return errors.Join(f.WriteAt(host.Align, make([]byte, host.Align)), f.Sync(), f.Close())
	})
	n.crash(sim.Kill)
	n.boot()
	s.h.Clock.Sleep(time.Second)
	return err
}

func TestLeaderWithUnreadableEntryGivesWay(t *testing.T) {
	inGroup(t, stagingOptions, leadWithUnreadableEntry)
}

func leadWithUnreadableEntry(s *scripted) error {
	if err := s.listSegment(); err != nil {
		return err
	}
	old := s.leader()
	term := old.shard.Status().Term
	// Only the old leader gets the entry, and only it can win the next election.
	s.loses = func(_ *groupNode, m *raftpb.Message, _ []OutgoingPayload) bool {
		return m.GetType() == raftpb.MsgApp || (m.GetType() == raftpb.MsgPreVote && m.GetFrom() != s.members[old.index].Replica)
	}
	code := s.ask(old, time.Second, func(shard *Shard) *Pending {
		return shard.Append(groupPartition(1), batchOfSize(partitiontest.Producer{}, 14_000), nil, 1)
	})
	err := errors.Join(s.want("the large batch", code, wire.ErrNone), s.loseStaged(old),
		s.await("the old leader's election", 10*time.Second, func() error {
			if got := old.shard.Status(); got.Term == term || got.LeaderNode != int32(old.index+1) {
				return fmt.Errorf("node %d leads in term %d", got.LeaderNode, got.Term)
			}
			return nil
		}))
	s.loses = nil
	return errors.Join(err, s.await("a leader that commits", 20*time.Second, s.settled))
}

// TestLostImportKeepsTransactions loses an imported step with an aborted transaction and an open one.
func TestLostImportKeepsTransactions(t *testing.T) { inGroup(t, stagingOptions, loseImport) }

func loseImport(s *scripted) error {
	if err := s.listSegment(); err != nil {
		return err
	}
	n := s.leader()
	marker, err := batch.EncodeMarker(nil, batch.Header{ProducerID: 5}, batch.EndMarker{First: 2}, 1)
	if err != nil {
		return err
	}
	x := Import{State: partition.ImportState{Number: 1, Active: true}, From: 1, To: 5}
	large := batchOfSize(partitiontest.Producer{}, 14_000)
	for i, b := range [][]byte{large.Bytes, firstOf(5, 0).Bytes, marker, firstOf(6, 0).Bytes} {
		batch.StampOffset(b, int64(1+i), 9)
		x.Batches = append(x.Batches, b...)
	}
	step := func(shard *Shard) *Pending { return shard.Import(groupPartition(1), x, nil) }
	return errors.Join(
		s.want("the start of the import", s.ask(n, time.Second, step), wire.ErrNone),
		s.want("the batches", s.ask(n, time.Second, step), wire.ErrNone),
		s.loseStaged(n),
		s.await("the replay", 5*time.Second, func() error {
			place, _ := n.shard.Held(groupPartition(1))
			if v := place.Log.View(); v.Whole || v.LastStable != 4 || v.End != 5 {
				return fmt.Errorf("got holes %v, last stable offset %d and end %d, want holes, 4 and 5", v.Holes(), v.LastStable, v.End)
			}
			return nil
		}))
}
