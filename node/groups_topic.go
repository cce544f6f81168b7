package node

import (
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/coordinator"
	"millrace/node/host"
	"millrace/node/ordered"
)

// ensureOffsetsTopic makes the topic of groups and their offsets if there is none, and waits until it can be used. The
// error code is what a client that looks for its coordinator is told.
func (b *Broker) ensureOffsetsTopic(c *call) wire.ErrorCode {
	if !b.cluster.majority() { // waiting would keep fetches waiting that come on the same connection
		return wire.ErrCoordinatorNotAvailable
	}
	image := b.set.Catalog()
	layers := b.layers(image)
	return ensureCoordinators(c, b.groups.service, catalog.CreateTopic{
		Name:        offsetsTopic,
		Partitions:  int32(layers.Int("offsets.topic.num.partitions")),
		Replication: b.replication(image, "offsets.topic.replication.factor", true), Grows: b.grows("offsets.topic.replication.factor"),
		Configs: catalog.Configs{
			{Name: "cleanup.policy", Value: "compact"},
			{Name: "compression.type", Value: "producer"},
			{Name: "segment.bytes", Value: layers.String("offsets.topic.segment.bytes")},
		},
	})
}

// joins makes the topic for a member that joins without having asked who coordinates its group, as small programs do.
func (g *groups) joins(c *call, groupID string) {
	if g.partitions() == 0 && c.sees(onGroup(access.Read, groupID)) {
		g.broker.ensureOffsetsTopic(c) // else the coordinator's answer says why not
	}
}

// ensureCoordinators makes the topic that coordinators keep their state in if there is none, and waits until requests find them,
// which is soon after it exists.
func ensureCoordinators[Q, A any](c *call, s *coordinator.Service[Q, A], create catalog.CreateTopic) wire.ErrorCode {
	defer c.endWait(c.beginWait())
	b, deadline := c.broker, c.now().Add(10*time.Second)
	topic, code := b.ensureInternalTopic(create, deadline)
	if code != wire.ErrNone || !b.set.AwaitTopic(topic, deadline) {
		return wire.ErrCoordinatorNotAvailable
	}
	s.Watch(c.waiter)
	defer s.Unwatch(c.waiter)
	if !waitUntil(c.waiter, deadline, c.ending, func() bool { return s.Current().Topic() == topic.ID }) {
		return wire.ErrCoordinatorNotAvailable
	}
	return wire.ErrNone
}

// ensureInternalTopic makes a topic that coordinators keep their state in, if there is none.
func (b *Broker) ensureInternalTopic(c catalog.CreateTopic, deadline host.Instant) (*catalog.Topic, wire.ErrorCode) {
	if topic, ok := b.set.Catalog().Topic(c.Name); ok {
		return topic, wire.ErrNone
	}
	result := b.topics.create(ownCall(b), c, deadline)
	topic, ok := result.Topic, result.Error == wire.ErrNone
	if result.Error == wire.ErrTopicAlreadyExists {
		topic, ok = b.set.Catalog().Topic(c.Name)
	}
	if !ok {
		b.host.Log.Warn("an internal topic cannot be created", "topic", c.Name, "error", result.Error, "message", result.Message)
		return nil, wire.ErrCoordinatorNotAvailable
	}
	return topic, wire.ErrNone
}

// deletedTopics are the topics that are in one image and not, or as another topic, in a later one.
func deletedTopics(before, after *catalog.Image) []string {
	var names []string
	ordered.Diff(before.Topics, after.Topics, func(name ordered.String, was, is **catalog.Topic) {
		if was != nil && (is == nil || (*was).ID != (*is).ID) {
			names = append(names, string(name))
		}
	})
	return names
}
