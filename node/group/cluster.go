package group

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/group/kind"
)

// Cluster is an immutable version of the cluster metadata, as the coordinator sees it.
type Cluster interface {
	// Version increases with each version.
	Version() int64
	Topic(name string) (Topic, bool)
	TopicByID(id [16]byte) (Topic, bool)
	// Restorable reports whether a topic was deleted under this name, and can still be restored.
	Restorable(name string, id [16]byte) bool
	// TopicNames calls f for each topic name with a prefix, in sorted order, until f returns false.
	TopicNames(prefix string, f func(name string) bool)
	// GroupConfig returns a config that was set for a group, in milliseconds.
	GroupConfig(groupID, name string) (ms int64, ok bool)
}

// Topic is the metadata of a topic.
type Topic = kind.Topic

// noCluster is a cluster without topics, which is what a coordinator knows before it is told better.
type noCluster struct{}

func (noCluster) Version() int64                        { return 0 }
func (noCluster) Topic(string) (Topic, bool)            { return Topic{}, false }
func (noCluster) TopicByID([16]byte) (Topic, bool)      { return Topic{}, false }
func (noCluster) Restorable(string, [16]byte) bool      { return false }
func (noCluster) TopicNames(string, func(string) bool)  {}
func (noCluster) GroupConfig(_, _ string) (int64, bool) { return 0, false }

// SetCluster passes a new version of the metadata. created reports whether topics were created since the
// previous version. Groups pick up the change with their members' next heartbeats.
func (c *Coordinator) SetCluster(cluster Cluster, created bool) {
	c.consumers.cluster, c.kinds.cluster, c.topics.cluster = cluster, cluster, cluster
	if created {
		c.consumers.topicsVersion = cluster.Version()
	}
}

// topicIDs returns the ids of those of the topics that exist, sorted.
func topicIDs(cluster Cluster, names []string) []wire.UUID {
	ids := make([]wire.UUID, 0, len(names))
	for _, name := range names {
		if t, ok := cluster.Topic(name); ok {
			ids = append(ids, t.ID)
		}
	}
	slices.SortFunc(ids, func(a, b wire.UUID) int { return partitionID{topic: a}.compare(partitionID{topic: b}) })
	return slices.Compact(ids)
}
