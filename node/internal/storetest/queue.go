package storetest

import (
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/queue"
)

// QueueGroup is the share group of the tests.
const QueueGroup = "group"

// leading returns partition 0 of a topic on the node that serves it.
func (c *Cluster) leading(t *catalog.Topic) (store.Partition, bool) {
	for _, s := range c.Sets {
		if s == nil {
			continue
		}
		if at, code := s.Lookup(t.ID, 0); code == wire.ErrNone {
			return at, true
		}
	}
	return store.Partition{}, false
}

// Queue applies idempotent actions to the test group's queue in partition 0, with retries.
func (c *Cluster) Queue(h host.Host, t *catalog.Topic, actions ...queue.Action) error {
	for i := range actions {
		actions[i].Group = QueueGroup
	}
	var r shard.Result
	err := Until(h, 2*time.Minute, "queue actions are applied", func() bool {
		at, ok := c.leading(t)
		if !ok {
			return false
		}
		pending := at.Shard.Queue(at.ID, actions...)
		return Until(h, 2*time.Second, "", func() (done bool) {
			r, done = pending.Try()
			return done
		}) == nil && r.Error == wire.ErrNone
	})
	if err != nil {
		return fmt.Errorf("%w: %v %s", err, r.Error, r.Message)
	}
	return nil
}

// AwaitQueue waits until the leader of partition 0 has a queue, and no other replica has a different one.
func (c *Cluster) AwaitQueue(h host.Host, t *catalog.Topic, want *queue.Queue) error {
	var got *queue.Queue
	differs := func(s *shard.Shard) bool {
		got = s.Queues(partition.ID{Topic: t.ID}).Get(QueueGroup)
		return got == nil || !slices.Equal(got.Encode(nil), want.Encode(nil))
	}
	err := Until(h, 2*time.Minute, "the replicas have the queue", func() bool {
		at, ok := c.leading(t)
		if !ok || differs(at.Shard) {
			return false
		}
		for _, set := range slices.DeleteFunc(slices.Clone(c.Sets), func(s *store.Set) bool { return s == nil }) {
			for id, s := range set.Moves.Shards.Load().All {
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

// Spans returns one span of offsets in the given state.
func Spans(first, end int64, state queue.State) []queue.Span {
	return []queue.Span{{First: first, End: end, State: state}}
}
