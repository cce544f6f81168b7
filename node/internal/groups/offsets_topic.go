package groups

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/ordered"
)

// EnsureOffsetsTopic makes the topic of groups and their offsets if there is none, and waits until it can be used. The
// error code is what a client that looks for its coordinator is told.
func (s *Service) EnsureOffsetsTopic(c *core.Request) wire.ErrorCode {
	b := s.broker
	if !b.Cluster.HasQuorum() { // waiting would keep fetches waiting that come on the same connection
		return wire.ErrCoordinatorNotAvailable
	}
	image := b.Store.Catalog()
	layers := b.Layers(image)
	return core.EnsureCoordinators(c, s.coordinators, catalog.CreateTopic{
		Name:        core.OffsetsTopic,
		Partitions:  int32(layers.Int("offsets.topic.num.partitions")),
		Replication: b.ReplicationFactor(image, "offsets.topic.replication.factor", true), Grows: b.ReplicationGrows("offsets.topic.replication.factor"),
		Configs: catalog.Configs{
			{Name: "cleanup.policy", Value: "compact"},
			{Name: "compression.type", Value: "producer"},
			{Name: "segment.bytes", Value: layers.String("offsets.topic.segment.bytes")},
		},
	})
}

// ensureTopicForJoin makes the topic for a member that joins without having asked who coordinates its group, as small programs do.
func (s *Service) ensureTopicForJoin(c *core.Request, groupID string) {
	if s.Partitions() == 0 && c.Allowed(core.OnGroup(access.Read, groupID)) {
		s.EnsureOffsetsTopic(c) // else the coordinator's answer says why not
	}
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

// NoCoordinator is what clients are told when nobody can coordinate a group.
const NoCoordinator = "groups and their offsets need a majority of the brokers, and of the replicas of " + core.OffsetsTopic

// prepareCoordinators is EnsureOffsetsTopic for FindCoordinator.
func (s *Service) prepareCoordinators(c *core.Request) (wire.ErrorCode, string) {
	if code := s.EnsureOffsetsTopic(c); code != wire.ErrNone {
		return code, NoCoordinator
	}
	return wire.ErrNone, ""
}
