package core

import (
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/coordinator"
	"millrace/node/shard"
)

// CoordinatorType tells FindCoordinator how to find the coordinators for one key type.
type CoordinatorType struct {
	// KeyType is the protocol's number for the type.
	KeyType int8
	// Resource is what a key names. The client needs DESCRIBE on it.
	Resource access.Resource
	// Topic is the internal topic. The leader of a key's partition is its coordinator.
	Topic string
	// Prepare creates the topic if necessary and waits until it is usable. It returns the error and message for the client.
	Prepare func(*Request) (wire.ErrorCode, string)
	// Partitions returns the number of partitions that have coordinators; 0 while there is no topic.
	Partitions func() int
	// PartitionOf maps a key to its partition.
	PartitionOf func(key string, partitions int32) int32
}

// CoordinatorType returns the registration of a FindCoordinator key type.
func (b *Broker) CoordinatorType(keyType int8) (CoordinatorType, bool) {
	t, ok := b.registry.coordinators[keyType]
	return t, ok
}

// LoadError returns the error of a list request for a coordinator that responded NOT_COORDINATOR. It is NONE if another broker
// leads the partition now; otherwise the coordinator cannot load the partition.
func (b *Broker) LoadError(topic catalog.ID, i int) wire.ErrorCode {
	if _, code := b.Cluster.Lookup(topic, int32(i)); code == wire.ErrNone {
		return wire.ErrCoordinatorNotAvailable
	}
	return wire.ErrNone
}

// AskLocalCoordinators sends a request to every coordinator whose partition this broker leads, after a ReadIndex. The futures of
// other partitions are nil.
func AskLocalCoordinators[Q, A any](c *Request, now *coordinator.Partitions[Q, A], r Q, deadline host.Instant) ([]*host.Future[A], wire.ErrorCode) {
	shards := make([]*shard.Shard, now.Len())
	var asked ReadBarrier
	for i := range now.Len() {
		if at, code := c.Broker.Cluster.Lookup(now.Topic(), int32(i)); code == wire.ErrNone {
			shards[i] = at.Shard
			asked.Add(at.Shard)
		}
	}
	c.AwaitBarrier(asked, deadline)
	code := wire.ErrNone
	answers := make([]*host.Future[A], now.Len())
	for i := range now.Len() {
		if shards[i] == nil {
			continue // another broker coordinates them
		}
		if asked.Passed(shards[i]) {
			answers[i] = now.Ask(int32(i), r)
		} else if _, lost := c.Broker.Cluster.Lookup(now.Topic(), int32(i)); lost == wire.ErrNone {
			code = wire.ErrCoordinatorNotAvailable
		}
	}
	return answers, code
}

// MaxMessageBytes is the topic's max.message.bytes.
func (s *Settings) MaxMessageBytes(image *catalog.Image, topic *catalog.Topic) int {
	return s.TopicConfig(image, topic).MaxMessageBytes
}

// EnsureCoordinators creates the internal topic of a coordinator service if necessary, and waits until the service has picked it
// up and its partitions have leaders.
//
// It waits in steps of StallTimeout, because the broker may learn only during the wait that it is cut off. A partition that stays
// without a leader delays the request by one step, and fails only the keys in that partition.
func EnsureCoordinators[Q, A any](c *Request, s *coordinator.Service[Q, A], create catalog.CreateTopic) wire.ErrorCode {
	defer c.EndWait(c.BeginWait())
	b, deadline := c.Broker, c.Now().Add(10*time.Second)
	_, existed := b.Store.Catalog().Topic(create.Name)
	for {
		step := min(deadline, c.Now().Add(StallTimeout))
		topic, code := b.ensureInternalTopic(create, step)
		if code == wire.ErrNone && (b.Store.AwaitTopic(topic, step) || (existed && b.Cluster.HasQuorum())) {
			return awaitPickedUp(c, s, topic.ID, deadline)
		}
		if failed := c.Now() < step; failed || step == deadline || c.Closing() || !b.Cluster.HasQuorum() {
			return wire.ErrCoordinatorNotAvailable
		}
	}
}

func awaitPickedUp[Q, A any](c *Request, s *coordinator.Service[Q, A], topic catalog.ID, deadline host.Instant) wire.ErrorCode {
	s.Watch(c.Waiter)
	defer s.Unwatch(c.Waiter)
	if !waitUntil(c.Waiter, deadline, c.Closing, func() bool { return s.Current().Topic() == topic }) {
		return wire.ErrCoordinatorNotAvailable
	}
	return wire.ErrNone
}

// ensureInternalTopic creates an internal topic if it does not exist.
func (b *Broker) ensureInternalTopic(c catalog.CreateTopic, deadline host.Instant) (*catalog.Topic, wire.ErrorCode) {
	if topic, ok := b.Store.Catalog().Topic(c.Name); ok {
		return topic, wire.ErrNone
	}
	result := b.Topics.Create(b.InternalRequest(), c, deadline)
	topic, ok := result.Topic, result.Error == wire.ErrNone
	if result.Error == wire.ErrTopicAlreadyExists {
		topic, ok = b.Store.Catalog().Topic(c.Name)
	}
	if !ok {
		if result.Error != wire.ErrRequestTimedOut { // the caller retries, and the topic may still be created
			b.Host.Log.Warn("failed to create an internal topic", "topic", c.Name, "error", result.Error, "message", result.Message)
		}
		return nil, wire.ErrCoordinatorNotAvailable
	}
	return topic, wire.ErrNone
}
