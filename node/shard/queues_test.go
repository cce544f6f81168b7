package shard

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition/queue"
	"millrace/sim"
)

func openQueue(group string, start int64) queue.Action {
	return queue.Action{Kind: queue.Open, Group: group, Start: start}
}

func takeRecords(group string, first, end int64) queue.Action {
	return queue.Action{Kind: queue.Take, Group: group, Owner: "member", Spans: []queue.Span{{First: first, End: end}}}
}

func resolveRecord(group string, offset int64, state queue.State) queue.Action {
	return queue.Action{
		Kind: queue.Resolve, Group: group, Spans: []queue.Span{{First: offset, End: offset + 1, State: state}},
	}
}

func (s *scripted) queue(actions ...queue.Action) wire.ErrorCode {
	return s.ask(s.leader(), time.Second, func(shard *Shard) *Pending { return shard.Queue(groupPartition(1), actions...) })
}

// awaitQueues waits until all replicas have these queues.
func (s *scripted) awaitQueues(want *queue.Set) error {
	return s.await("the same queues everywhere", 30*time.Second, func() error {
		for _, n := range s.nodes {
			if n.shard == nil {
				return fmt.Errorf("node %d is down", n.index+1)
			}
			if got := n.shard.Queues(groupPartition(1)).Encode(nil); !bytes.Equal(got, want.Encode(nil)) {
				return fmt.Errorf("node %d has %q, want %q", n.index+1, got, want.Encode(nil))
			}
		}
		return nil
	})
}

// TestQueuesSurviveSnapshotsAndCrashes changes queues while a replica is away, so that it needs a snapshot, and then
// cuts the power of all.
func TestQueuesSurviveSnapshotsAndCrashes(t *testing.T) {
	inGroup(t, smallLog, func(s *scripted) error {
		var want *queue.Set
		apply := func(actions ...queue.Action) error {
			_ = s.await("a record", time.Second, func() error {
				return s.want("a produce", s.append(s.leader(), -1, time.Second), wire.ErrNone)
			})
			for _, a := range actions {
				want = want.With(a.Group, queue.Apply(want.Get(a.Group), a))
			}
			return s.want("queue actions", s.queue(actions...), wire.ErrNone)
		}
		if err := apply(openQueue("a", 0), openQueue("closed", 0), takeRecords("a", 0, 1)); err != nil {
			return err
		}
		s.h.Clock.Sleep(time.Second) // wait for checkpoints
		away := s.follower(nil)
		s.isolate(away, true)
		if err := apply(queue.Action{Kind: queue.Close, Group: "closed"}, takeRecords("a", 1, 2), openQueue("b",
			1)); err != nil {
			return err
		}
		if err := s.leaveBehind(away); err != nil {
			return err
		}
		s.heal()
		if err := s.awaitQueues(want); err != nil {
			return err
		}
		if err := s.sentSnapshots(1)(); err != nil {
			return err
		}
		if err := apply(resolveRecord("a", 1, queue.Archiving)); err != nil {
			return err
		}
		for _, n := range s.nodes {
			n.crash(sim.Power)
		}
		for _, n := range s.nodes {
			n.boot()
		}
		return s.awaitQueues(want)
	})
}
