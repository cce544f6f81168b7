package store

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/queue"
	"millrace/sim"
)

const testGroup = "group"

// leading returns partition 0 of a topic on the node that serves it.
func (c *clusterWorld) leading(t *catalog.Topic) (Partition, bool) {
	for _, s := range c.sets {
		if s == nil {
			continue
		}
		if at, code := s.Lookup(t.ID, 0); code == wire.ErrNone {
			return at, true
		}
	}
	return Partition{}, false
}

// queue applies idempotent actions to the test group's queue in partition 0, with retries.
func (c *clusterWorld) queue(h host.Host, t *catalog.Topic, actions ...queue.Action) error {
	for i := range actions {
		actions[i].Group = testGroup
	}
	var r shard.Result
	err := until(h, 2*time.Minute, "queue actions are applied", func() bool {
		at, ok := c.leading(t)
		if !ok {
			return false
		}
		pending := at.Shard.Queue(at.ID, actions...)
		return until(h, 2*time.Second, "", func() (done bool) {
			r, done = pending.Try()
			return done
		}) == nil && r.Error == wire.ErrNone
	})
	if err != nil {
		return fmt.Errorf("%w: %v %s", err, r.Error, r.Message)
	}
	return nil
}

// awaitQueue waits until the leader of partition 0 has a queue, and no other replica has a different one.
func (c *clusterWorld) awaitQueue(h host.Host, t *catalog.Topic, want *queue.Queue) error {
	var got *queue.Queue
	differs := func(s *shard.Shard) bool {
		got = s.Queues(partition.ID{Topic: t.ID}).Get(testGroup)
		return got == nil || !slices.Equal(got.Encode(nil), want.Encode(nil))
	}
	err := until(h, 2*time.Minute, "the replicas have the queue", func() bool {
		at, ok := c.leading(t)
		if !ok || differs(at.Shard) {
			return false
		}
		for _, set := range slices.DeleteFunc(slices.Clone(c.sets), func(s *Set) bool { return s == nil }) {
			for id, s := range set.shards.Load().All {
				if owner := uint64(id) == at.Shard.ID(); (owner || s.Queues(at.ID) != nil) && (differs(s) || !owner) {
					return false
				}
			}
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("%w: got %+v, want %+v", err, got, want)
	}
	return nil
}

func spans(first, end int64, state queue.State) []queue.Span {
	return []queue.Span{{First: first, End: end, State: state}}
}

// consume delivers records one by one until the run ends, and acknowledges every second one, so that the queue shows
// each action. It returns the queue that must result.
func (m *movingWorld) consume(h host.Host) (*queue.Queue, error) {
	want := &queue.Queue{Group: testGroup}
	err := m.queue(h, m.topic, queue.Action{Kind: queue.Open})
	for ; err == nil && !m.ended; h.Clock.Sleep(time.Millisecond) {
		if next := want.Next; next < int64(len(m.written[0])) {
			actions := []queue.Action{{Kind: queue.Take, Owner: "member", Spans: spans(next, next+1, 0)}}
			if next%2 == 1 {
				actions = append(actions, queue.Action{Kind: queue.Resolve, Spans: spans(next, next+1, queue.Acknowledged)})
			}
			err = m.queue(h, m.topic, actions...)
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
	for seed := range seedCount(4, 1) {
		f := newFencedWorld(seed, 3)
		if err := f.drive(f.moveQueue); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func (f *fencedWorld) moveQueue(h host.Host) error {
	if err := f.begin(h, []int32{1, 2}); err != nil {
		return err
	}
	var want *queue.Queue
	h.Tasks.Go("consumer", func() {
		var err error
		if want, err = f.consume(h); err != nil {
			f.world.Fail(err)
		}
	})
	for n, replicas := range [][]int32{{3}, {2, 3, 1}, {1, 2}, {3}} {
		c := catalog.MovePartitions{
			Token: catalog.ID{byte(n + 1)},
			Moves: []catalog.Reassignment{{ID: catalog.PartitionID{Topic: f.topic.ID}, Replicas: replicas}},
		}
		if err := until(h, time.Minute, "a move begins", func() bool {
			r, err := f.change(h, c)
			return err == nil && succeeded(r)
		}); err != nil {
			return err
		}
		h.Clock.Sleep(time.Duration(f.draws.Uint64()%300) * time.Millisecond)
		if n%2 == 1 {
			i := int(f.draws.Uint64() % 3)
			f.crash(i, sim.Power)
			if err := f.up(h, i); err != nil {
				return err
			}
		}
		if err := until(h, time.Minute, "the move ends", func() bool {
			return f.any().Catalog().Moves.Len() == 0
		}); err != nil {
			return err
		}
	}
	if err := errors.Join(f.end(h), until(h, time.Minute, "the consumer ends", func() bool {
		return want != nil
	})); err != nil {
		return err
	}
	if want.Next < 20 {
		return fmt.Errorf("%d records were delivered, want at least 20", want.Next)
	}
	h.Clock.Sleep(2 * time.Second) // let the nodes take checkpoints
	for i := range f.nodes {
		f.crash(i, sim.Power)
	}
	return errors.Join(f.up(h, 0, 1, 2), f.awaitQueue(h, f.topic, want))
}

// TestQueueGoesBackWithItsLog loses the two replicas that have the newest records and acknowledgements. The queue is
// the survivor's, without its locks.
func TestQueueGoesBackWithItsLog(t *testing.T) {
	err := runLost(1, func(l *lostWorld, h host.Host) error {
		if err := l.begin(h, "t"); err != nil {
			return err
		}
		topic := l.topics[0]
		locked := &queue.Queue{
			Group: testGroup, Start: 5, Next: 10,
			Ranges: []queue.Range{{First: 5, End: 10, State: queue.Locked, Count: 1, Owner: "member"}},
		}
		if err := errors.Join(l.queue(h, topic, queue.Action{Kind: queue.Open, Start: 5},
			queue.Action{Kind: queue.Take, Owner: "member", Spans: spans(5, 10, 0)}),
			l.awaitQueue(h, topic, locked)); err != nil {
			return err
		}
		l.crash(2, sim.Kill)
		if err := errors.Join(l.load(h, "lost", 3),
			l.queue(h, topic, queue.Action{Kind: queue.Resolve, Spans: spans(5, 23, queue.Acknowledged)})); err != nil {
			return err
		}
		l.crash(0, sim.Power)
		l.crash(1, sim.Power)
		if err := errors.Join(l.up(h, 2), l.lose(h)); err != nil {
			return err
		}
		h.Clock.Sleep(5 * time.Second)
		if _, err := l.accept(h, catalog.LoseAnywhere); err != nil {
			return err
		}
		return l.awaitQueue(h, topic, &queue.Queue{
			Group: testGroup, Start: 5, Next: 10, Ranges: []queue.Range{{First: 5, End: 10, Count: 1, Cause: queue.Expired}},
		})
	})
	if err != nil {
		t.Fatal(err)
	}
}

// A request may wait between its lookup and reading the queue.
func TestQueueOfAReassignedPartitionIsUnknown(t *testing.T) {
	err := runStory(1, level.Newest, func(s *story) {
		topic := s.create(1, 4)
		s.write(topic, "record")
		var at Partition
		s.do(func() error {
			var code wire.ErrorCode
			at, code = s.sets[3].Lookup(topic.ID, 0)
			return code.Err()
		})
		result := func() any {
			_, code := at.Queue("workers")
			return code
		}
		s.expect("the result before the reassignment", result, wire.ErrNone)
		s.move(topic, 3)
		s.expect("the result after the reassignment", result, wire.ErrNotLeaderOrFollower)
	})
	if err != nil {
		t.Fatal(err)
	}
}
