package shard

import (
	"errors"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/partition/partitiontest"
)

// TestDuplicateWaitsForCopies retries a batch that only two of three replicas have, with min.insync.replicas=3.
func TestDuplicateWaitsForCopies(t *testing.T) { inGroup(t, threeCopies, retryWithTwoCopies) }

func threeCopies(o *groupOptions) { o.settings.MinInSync = 3 }

func retryWithTwoCopies(s *scripted) error {
	leader := s.leader()
	err := s.want("a batch with all in sync", s.appendAs(leader, 5, 0), wire.ErrNone)
	for i, what := range []string{"a retry before the original is applied", "a retry after the original is applied"} {
		sequence := int32(i + 1)
		send := func(shard *Shard) *Pending {
			b, err := partitiontest.Batch(partitiontest.Producer{ID: 5, First: sequence}, "retried")
			if err != nil {
				panic(err)
			}
			return shard.Append(groupPartition(1), b, nil, -1)
		}
		s.isolate(s.follower(nil), true)
		got := s.ask(leader, 5*time.Second, func(shard *Shard) *Pending {
			send(shard)
			if i == 1 {
				leader.host.Clock.Sleep(100 * time.Millisecond)
			}
			return send(shard)
		})
		s.heal()
		err = errors.Join(err,
			s.want(what, got, wire.ErrNotEnoughReplicasAfterAppend),
			s.await("the ISR to grow", 5*time.Second, s.settled),
			s.want("a retry with all in sync", s.ask(leader, time.Second, send), wire.ErrNone))
	}
	return err
}

// TestDuplicateMarkerWaitsForCopies repeats a marker that only two of three replicas have, with min.insync.replicas=3.
func TestDuplicateMarkerWaitsForCopies(t *testing.T) {
	inGroup(t, threeCopies, repeatMarkerWithTwoCopies)
}

func repeatMarkerWithTwoCopies(s *scripted) error {
	leader, m := s.leader(), Marker{ProducerID: 7, Commit: true, Number: 1}
	opened := s.transact(leader, 7, 0, Transaction{Ticket: s.ticket(leader, 7, 0), Number: 1})
	s.isolate(s.follower(nil), true)
	repeated := s.ask(leader, 5*time.Second, func(shard *Shard) *Pending {
		shard.EndTransaction(groupPartition(1), m)
		return shard.EndTransaction(groupPartition(1), m)
	})
	s.heal()
	return errors.Join(
		s.want("the transaction's batch", opened, wire.ErrNone),
		s.want("the repeated marker", repeated, wire.ErrNotEnoughReplicasAfterAppend),
		s.await("the ISR to grow", 5*time.Second, s.settled),
		s.want("the marker with all in sync", s.mark(leader, m), wire.ErrNone))
}

// TestDeposedLeaderCountsNoCopies has the next leader commit a batch that needs three copies.
func TestDeposedLeaderCountsNoCopies(t *testing.T) { inGroup(t, threeCopies, commitUnderNextLeader) }

func commitUnderNextLeader(s *scripted) error {
	old := s.leader()
	before := s.append(old, -1, time.Second)
	term := old.shard.status.Load().Term
	// The followers receive the batch, but the old leader hears nothing until another one serves.
	s.loses = func(to *groupNode, m *raftpb.Message, _ []OutgoingPayload) bool {
		return to == old && (m.GetTerm() == term || s.leader() == nil || s.leader() == old)
	}
	return errors.Join(
		s.want("a batch with all in sync", before, wire.ErrNone),
		s.want("the deposed leader's batch", s.append(old, -1, 30*time.Second), wire.ErrNotEnoughReplicasAfterAppend))
}
