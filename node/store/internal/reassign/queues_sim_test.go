package reassign_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/partition/queue"
	"millrace/sim"
)

// consume delivers records one by one until the run ends, and acknowledges every second one, so that the queue shows
// each action. It returns the queue that must result.
func consume(m *storetest.MovingWorld, h host.Host) (*queue.Queue, error) {
	want := &queue.Queue{Group: storetest.QueueGroup}
	err := m.Queue(h, m.Topic, queue.Action{Kind: queue.Open})
	for ; err == nil && !m.Ended; h.Clock.Sleep(time.Millisecond) {
		if next := want.Next; next < int64(len(m.Written[0])) {
			actions := []queue.Action{{Kind: queue.Take, Owner: "member", Spans: storetest.Spans(next, next+1, 0)}}
			if next%2 == 1 {
				actions = append(actions,
					queue.Action{Kind: queue.Resolve, Spans: storetest.Spans(next, next+1, queue.Acknowledged)})
			}
			err = m.Queue(h, m.Topic, actions...)
			for _, a := range actions {
				want = queue.Apply(want, a)
			}
		}
	}
	return want, err
}

// TestQueuesMoveWithTheirPartition consumes a partition as a share group while it is reassigned and brokers crash. All
// acknowledged actions and locks must survive, and the old shards must keep no queue state.
func TestQueuesMoveWithTheirPartition(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		f := storetest.NewFencedWorld(seed, 3)
		if err := f.Drive(func(h host.Host) error { return moveQueue(f, h) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func moveQueue(f *storetest.FencedWorld, h host.Host) error {
	if err := f.Begin(h, []int32{1, 2}); err != nil {
		return err
	}
	var want *queue.Queue
	h.Tasks.Go("consumer", func() {
		var err error
		if want, err = consume(&f.MovingWorld, h); err != nil {
			f.World.Fail(err)
		}
	})
	for n, replicas := range [][]int32{{3}, {2, 3, 1}, {1, 2}, {3}} {
		c := catalog.MovePartitions{
			Token: catalog.ID{byte(n + 1)},
			Moves: []catalog.Reassignment{{ID: catalog.PartitionID{Topic: f.Topic.ID}, Replicas: replicas}},
		}
		if err := storetest.Until(h, time.Minute, "a move begins", func() bool {
			r, err := f.Change(h, c)
			return err == nil && storetest.Succeeded(r)
		}); err != nil {
			return err
		}
		h.Clock.Sleep(time.Duration(f.Draws.Uint64()%300) * time.Millisecond)
		if n%2 == 1 {
			i := int(f.Draws.Uint64() % 3)
			f.Crash(i, sim.Power)
			if err := f.Up(h, i); err != nil {
				return err
			}
		}
		if err := storetest.Until(h, time.Minute, "the move ends", func() bool {
			return f.Any().Catalog().Moves.Len() == 0
		}); err != nil {
			return err
		}
	}
	if err := errors.Join(f.End(h), storetest.Until(h, time.Minute, "the consumer ends", func() bool {
		return want != nil
	})); err != nil {
		return err
	}
	if want.Next < 20 {
		return fmt.Errorf("%d records were delivered, want at least 20", want.Next)
	}
	h.Clock.Sleep(2 * time.Second) // let the nodes take checkpoints
	for i := range f.Nodes {
		f.Crash(i, sim.Power)
	}
	return errors.Join(f.Up(h, 0, 1, 2), f.AwaitQueue(h, f.Topic, want))
}

// A request may wait between its lookup and reading the queue.
func TestQueueOfAReassignedPartitionIsUnknown(t *testing.T) {
	err := storetest.RunStory(1, level.Newest, func(s *storetest.Story) {
		topic := s.Create(1, 4)
		s.Write(topic, "record")
		var at store.Partition
		s.Do(func() error {
			var code wire.ErrorCode
			at, code = s.Sets[3].Lookup(topic.ID, 0)
			return code.Err()
		})
		result := func() any {
			_, code := at.Queue("workers")
			return code
		}
		s.Expect("the result before the reassignment", result, wire.ErrNone)
		s.Move(topic, 3)
		s.Expect("the result after the reassignment", result, wire.ErrNotLeaderOrFollower)
	})
	if err != nil {
		t.Fatal(err)
	}
}
