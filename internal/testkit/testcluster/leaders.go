package testcluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"millrace"
	"millrace/net/wire"
	"millrace/node"
)

// CoordinatorType is the key type of FindCoordinator.
type CoordinatorType int8

// The types of coordinators.
const (
	Group       CoordinatorType = 0
	Transaction CoordinatorType = 1
)

// transferAgain is how long a transfer of leadership may take before it is requested again.
const transferAgain = 200 * time.Millisecond

// serving returns the brokers of the quorum, or nil while one of them starts.
func (c *Cluster) serving() ([]*millrace.Broker, error) {
	quorum := c.quorum()
	if quorum == nil {
		return nil, ErrNoQuorum
	}
	var brokers []*millrace.Broker
	for _, m := range quorum {
		b := m.broker()
		if b == nil {
			return nil, nil
		}
		brokers = append(brokers, b)
	}
	return brokers, nil
}

// call runs a function that waits inside a broker of the quorum. It returns early if the broker is paused meanwhile and the context
// ends.
func call[T any](ctx context.Context, c *Cluster, do func(*millrace.Broker) (T, error)) (value T, err error) {
	var brokers []*millrace.Broker
	if err = c.await(ctx, "the brokers to start", func() (_ bool, err error) {
		brokers, err = c.serving()
		return brokers != nil, err
	}); err != nil {
		return value, err
	}
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	m := c.members[brokers[0].Node().NodeID()-1]
	if err = c.change(m.id, func(*member) error { // Close waits for calls only after it has had busy
		if c.closed.Load() {
			return ErrClosed
		}
		c.calls.Go(func() {
			value, err := do(brokers[0])
			done <- result{value, err}
		})
		return nil
	}); err != nil {
		return value, err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		return value, fmt.Errorf("wait for broker %d: %w", m.id, context.Cause(ctx))
	}
}

// CreateTopic creates a topic, and returns when all brokers of the quorum know its leaders.
func (c *Cluster) CreateTopic(t millrace.Topic) error {
	ctx := context.Background()
	partitions, err := call(ctx, c, func(b *millrace.Broker) (int, error) {
		if err := b.CreateTopic(t); err != nil {
			return 0, err
		}
		if topic, ok := node.Newest(b.Node()).Topic(t.Name); ok {
			return len(topic.Partitions), nil
		}
		return 0, nil
	})
	for i := 0; err == nil && i < partitions; i++ {
		_, err = c.Leader(ctx, t.Name, int32(i))
	}
	return err
}

// agreed returns the leadership of a partition if the whole quorum names the same one of its brokers. Otherwise the leader is nil.
func (c *Cluster) agreed(topic string, partition int32) (leader *node.Broker, l node.Leadership, err error) {
	brokers, err := c.serving()
	var named []int32
	known := false
	for _, b := range brokers {
		seen, ok := node.LeadershipOf(b.Node(), topic, partition)
		known, named = known || ok, append(named, seen.Leader)
		if seen.Leader == b.Node().NodeID() {
			leader, l = b.Node(), seen
		}
	}
	if brokers != nil && !known {
		err = fmt.Errorf("partition %d of topic %q: %w", partition, topic, wire.ErrUnknownTopicOrPartition)
	}
	if len(slices.Compact(named)) != 1 {
		leader = nil
	}
	return leader, l, err
}

func (c *Cluster) leadership(ctx context.Context, topic string, partition int32) (l node.Leadership, err error) {
	err = c.await(ctx, fmt.Sprintf("a leader of %s-%d", topic, partition), func() (_ bool, err error) {
		var leader *node.Broker
		leader, l, err = c.agreed(topic, partition)
		return leader != nil, err
	})
	if err != nil {
		return node.Leadership{}, err
	}
	return l, nil
}

// Leader returns the leader of a partition. During a failover it waits for the new one.
func (c *Cluster) Leader(ctx context.Context, topic string, partition int32) (int32, error) {
	l, err := c.leadership(ctx, topic, partition)
	return l.Leader, err
}

// MoveLeader transfers the leadership of a partition to a broker, or with 0 to any other that can take it, and returns the new
// leader. Leadership belongs to a shard, so the shard's other partitions move too. It stays there until another move, a fault
// of that broker, or Recover.
func (c *Cluster) MoveLeader(ctx context.Context, topic string, partition, to int32) (int32, error) {
	if _, err := c.member(to); err != nil && to != 0 {
		return 0, err
	}
	l, err := c.leadership(ctx, topic, partition)
	if err != nil {
		return 0, err
	}
	if to == 0 {
		if to = c.successor(l); to == 0 {
			return 0, fmt.Errorf("no other broker can lead %s-%d, whose replicas are %v", topic, partition, l.Replicas)
		}
	}
	var asked time.Time
	err = c.await(ctx, fmt.Sprintf("broker %d to lead %s-%d", to, topic, partition), func() (bool, error) {
		if reason := c.cannotLead(l, to); reason != "" {
			return false, fmt.Errorf("broker %d cannot lead %s-%d: %s", to, topic, partition, reason)
		}
		leader, now, err := c.agreed(topic, partition)
		if leader == nil {
			return false, err
		}
		for _, m := range c.members {
			if b := m.broker(); b != nil {
				node.KeepLeadership(b.Node(), now.Shard, m.id == to)
			}
		}
		if now.Leader != to && slices.Contains(now.InSync, to) && time.Since(asked) >= transferAgain {
			asked = time.Now()
			leader.Transfer(now.Topic, partition, to)
		}
		return now.Leader == to, nil
	})
	if err != nil {
		return 0, err
	}
	return to, nil
}

// successor returns the next broker after the leader that can lead, or 0.
func (c *Cluster) successor(l node.Leadership) int32 {
	n := int32(len(c.members))
	for i := range n - 1 {
		if id := (l.Leader+i)%n + 1; c.cannotLead(l, id) == "" {
			return id
		}
	}
	return 0
}

func (c *Cluster) cannotLead(l node.Leadership, id int32) (reason string) {
	switch m := c.members[id-1]; {
	case !slices.Contains(l.Replicas, id):
		return fmt.Sprintf("the replicas are %v", l.Replicas)
	case !slices.Contains(c.quorum(), m):
		return "it is down, paused or cut off"
	case m.disk.Full():
		return "its disk is full"
	}
	return ""
}

// coordinatorPartition returns the partition whose leader coordinates a key. It creates the internal topic as FindCoordinator does.
func (c *Cluster) coordinatorPartition(ctx context.Context, kind CoordinatorType, key string) (at node.TopicPartition, err error) {
	err = c.await(ctx, fmt.Sprintf("the coordinator of %q", key), func() (_ bool, err error) {
		at, err = call(ctx, c, func(b *millrace.Broker) (node.TopicPartition, error) {
			return node.CoordinatorPartition(b.Node(), int8(kind), key)
		})
		if err == wire.ErrCoordinatorNotAvailable {
			return false, nil
		}
		return true, err
	})
	return at, err
}

// Coordinator returns the coordinator of a group id or a transactional id, which need not be in use yet.
func (c *Cluster) Coordinator(ctx context.Context, kind CoordinatorType, key string) (int32, error) {
	at, err := c.coordinatorPartition(ctx, kind, key)
	if err != nil {
		return 0, err
	}
	return c.Leader(ctx, at.Topic, at.Partition)
}

// MoveCoordinator is MoveLeader for the partition whose leader coordinates a group id or a transactional id.
func (c *Cluster) MoveCoordinator(ctx context.Context, kind CoordinatorType, key string, to int32) (int32, error) {
	at, err := c.coordinatorPartition(ctx, kind, key)
	if err != nil {
		return 0, err
	}
	return c.MoveLeader(ctx, at.Topic, at.Partition, to)
}
