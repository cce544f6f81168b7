package groups

import (
	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// EnsureOffsetsTopic creates the offsets topic if necessary and waits until it is usable. It returns the error code for
// FindCoordinator.
func (s *Service) EnsureOffsetsTopic(c *core.Request) wire.ErrorCode {
	b := s.broker
	if !b.Cluster.HasQuorum() { // waiting would block later fetches on the same connection
		return wire.ErrCoordinatorNotAvailable
	}
	return core.EnsureCoordinators(c, s.coordinators, s.NewOffsetsTopic())
}

// NewOffsetsTopic returns the command that creates the offsets topic.
func (s *Service) NewOffsetsTopic() catalog.CreateTopic {
	b := s.broker
	image := b.Store.Catalog()
	layers := b.Layers(image)
	return catalog.CreateTopic{
		Name:        core.OffsetsTopic,
		Partitions:  int32(layers.Int("offsets.topic.num.partitions")),
		Replication: b.ReplicationFactor(image, "offsets.topic.replication.factor", true), Grows: b.ReplicationGrows("offsets.topic.replication.factor"),
		Configs: catalog.Configs{
			{Name: "cleanup.policy", Value: "compact"},
			{Name: "compression.type", Value: "producer"},
			{Name: "segment.bytes", Value: layers.String("offsets.topic.segment.bytes")},
		},
	}
}

// ensureTopicForJoin creates the offsets topic for a member that joins without FindCoordinator, as minimal clients do.
func (s *Service) ensureTopicForJoin(c *core.Request, groupID string) {
	if s.Partitions() == 0 && c.Allowed(core.OnGroup(access.Read, groupID)) {
		s.EnsureOffsetsTopic(c) // on failure, the coordinator request returns the error
	}
}

// deletedTopics returns the topics that were deleted, recreated, restored or purged between two images.
func deletedTopics(before, after *catalog.Image) []string {
	var names []string
	ordered.Diff(before.Topics, after.Topics, func(name ordered.String, was, is **catalog.Topic) {
		if was != nil && (is == nil || (*was).ID != (*is).ID) {
			names = append(names, string(name))
		}
	})
	ordered.Diff(before.Deleted, after.Deleted, func(_ catalog.ID, was, is **catalog.DeletedTopic) {
		if was != nil && (is == nil || (*was).Number != (*is).Number) {
			names = append(names, (*was).Topic.Name)
		}
	})
	return names
}

// NoCoordinator is the message for a group without an available coordinator.
const NoCoordinator = "groups and their offsets need a majority of the brokers, and of the replicas of " + core.OffsetsTopic

// prepareCoordinators is EnsureOffsetsTopic for FindCoordinator.
func (s *Service) prepareCoordinators(c *core.Request) (wire.ErrorCode, string) {
	if code := s.EnsureOffsetsTopic(c); code != wire.ErrNone {
		return code, NoCoordinator
	}
	return wire.ErrNone, ""
}
