package topology

import (
	"cmp"
	"slices"

	"millrace/net/wire"
)

type (
	// Topology is a topology as the coordinator stores it. The functions of this package never modify one.
	Topology    = wire.StreamsGroupTopologyValue
	subtopology = wire.StreamsGroupTopologyValueSubtopology
	topicInfo   = wire.StreamsGroupTopologyValueTopicInfo
)

// FromRequest validates the topology of a heartbeat and converts it to the stored form. The result shares memory with q.
func FromRequest(q *wire.StreamsGroupHeartbeatRequestTopology) (*Topology, *Error) {
	if err := checkSize(q); err != nil {
		return nil, err
	}
	t := &Topology{Epoch: q.Epoch}
	for _, s := range q.Subtopologies {
		stored := subtopology{
			SubtopologyId: s.SubtopologyId, SourceTopics: s.SourceTopics, SourceTopicRegex: s.SourceTopicRegex, RepartitionSinkTopics: s.RepartitionSinkTopics,
			StateChangelogTopics: storedTopics(s.StateChangelogTopics), RepartitionSourceTopics: storedTopics(s.RepartitionSourceTopics),
		}
		for _, g := range s.CopartitionGroups {
			stored.CopartitionGroups = append(stored.CopartitionGroups, wire.StreamsGroupTopologyValueCopartitionGroup(g))
		}
		t.Subtopologies = append(t.Subtopologies, stored)
	}
	if err := validate(t); err != nil {
		return nil, err
	}
	return t, nil
}

func storedTopics(topics []wire.StreamsGroupHeartbeatRequestTopicInfo) []topicInfo {
	var list []topicInfo
	for _, topic := range topics {
		stored := topicInfo{Name: topic.Name, Partitions: topic.Partitions, ReplicationFactor: topic.ReplicationFactor}
		for _, c := range topic.TopicConfigs {
			stored.TopicConfigs = append(stored.TopicConfigs, wire.StreamsGroupTopologyValueTopicConfig(c))
		}
		list = append(list, stored)
	}
	return list
}

// Equal reports whether two topologies have the same epoch and the same subtopologies, in any order.
func Equal(a, b *Topology) bool {
	sameTopic := func(a, b topicInfo) bool {
		return a.Name == b.Name && a.Partitions == b.Partitions && a.ReplicationFactor == b.ReplicationFactor && slices.Equal(a.TopicConfigs, b.TopicConfigs)
	}
	sameGroup := func(a, b wire.StreamsGroupTopologyValueCopartitionGroup) bool {
		return slices.Equal(a.SourceTopics, b.SourceTopics) && slices.Equal(a.SourceTopicRegex, b.SourceTopicRegex) &&
			slices.Equal(a.RepartitionSourceTopics, b.RepartitionSourceTopics)
	}
	return a.Epoch == b.Epoch && slices.EqualFunc(ordered(a), ordered(b), func(a, b subtopology) bool {
		return a.SubtopologyId == b.SubtopologyId && slices.Equal(a.SourceTopics, b.SourceTopics) && slices.Equal(a.SourceTopicRegex, b.SourceTopicRegex) &&
			slices.Equal(a.RepartitionSinkTopics, b.RepartitionSinkTopics) && slices.EqualFunc(a.CopartitionGroups, b.CopartitionGroups, sameGroup) &&
			slices.EqualFunc(a.StateChangelogTopics, b.StateChangelogTopics, sameTopic) && slices.EqualFunc(a.RepartitionSourceTopics, b.RepartitionSourceTopics, sameTopic)
	})
}

// Topics returns the sorted names of all topics of a topology: those that a member must be allowed to describe, and those on
// which the result of [Configure] depends.
func Topics(t *Topology) []string {
	var names []string
	for _, s := range t.Subtopologies {
		names = append(append(names, inputs(s)...), s.RepartitionSinkTopics...)
		for _, topic := range s.StateChangelogTopics {
			names = append(names, topic.Name)
		}
	}
	return sortedSet(names)
}

// inputs returns the source topics and repartition source topics of a subtopology.
func inputs(s subtopology) []string {
	names := slices.Clone(s.SourceTopics)
	for _, topic := range s.RepartitionSourceTopics {
		names = append(names, topic.Name)
	}
	return sortedSet(names)
}

func sortedSet(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}

// compareIDs orders subtopology ids, which are usually decimal numbers, numerically.
func compareIDs(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// ordered returns the subtopologies in the order of their ids.
func ordered(t *Topology) []subtopology {
	return slices.SortedFunc(slices.Values(t.Subtopologies), func(a, b subtopology) int { return compareIDs(a.SubtopologyId, b.SubtopologyId) })
}
