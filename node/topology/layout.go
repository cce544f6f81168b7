package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/net/wire"
)

// The status codes of a heartbeat response.
const (
	StaleTopology                int8 = 0
	MissingSourceTopics          int8 = 1
	IncorrectlyPartitionedTopics int8 = 2
	MissingInternalTopics        int8 = 3
	ShutdownApplication          int8 = 4
	AssignmentDelayed            int8 = 5
	MissingClientTags            int8 = 6
)

// maxListed is the number of topics that a message lists at most.
const maxListed = 20

// Layout is a topology applied to the topics of a cluster.
type Layout struct {
	// Status is why no tasks can be assigned, or nil if the topology is ready.
	Status *wire.StreamsGroupHeartbeatResponseStatus
	// Subtopologies are in the order of their ids. They are known if Status is nil or MissingInternalTopics.
	Subtopologies []Subtopology
	// Create lists the missing internal topics by name. A replication factor of -1 means the broker's default.
	Create []wire.CreateTopicsRequestCreatableTopic

	counts map[string]int32
}

// Subtopology describes the tasks of a subtopology.
type Subtopology struct {
	ID string
	// Tasks is the number of tasks; their partitions are 0 to Tasks-1.
	Tasks int32
	// Stateful subtopologies have changelogs. Only their tasks get standbys.
	Stateful bool
	// Inputs are the sorted source topics and repartition source topics. A task reads its partition of each that has it.
	Inputs []string
}

// Configure applies a valid topology to a cluster. partitions returns a topic's partition count, or 0 if it does not exist.
func Configure(t *Topology, partitions func(topic string) int32) *Layout {
	subs := ordered(t)
	var sources []string
	for _, s := range subs {
		sources = append(sources, s.SourceTopics...)
	}
	sources = sortedSet(sources)
	if missing := slices.DeleteFunc(slices.Clone(sources), func(name string) bool { return partitions(name) > 0 }); len(missing) > 0 {
		return notReady(MissingSourceTopics, "Source topics "+summarize(missing)+" are missing.")
	}
	l := &Layout{counts: deriveCounts(subs, partitions)}
	if why := copartition(subs, l.counts); why != "" {
		return notReady(IncorrectlyPartitionedTopics, why)
	}
	var internal []topicInfo
	total := 0
	for _, s := range subs {
		sub := Subtopology{ID: s.SubtopologyId, Stateful: len(s.StateChangelogTopics) > 0, Inputs: inputs(s)}
		for _, name := range sub.Inputs {
			sub.Tasks = max(sub.Tasks, l.counts[name])
		}
		internal = append(internal, s.RepartitionSourceTopics...)
		for _, topic := range s.StateChangelogTopics {
			if _, isSource := slices.BinarySearch(sources, topic.Name); !isSource { // a table can use its source as its changelog
				l.counts[topic.Name] = max(l.counts[topic.Name], sub.Tasks)
				internal = append(internal, topic)
			}
		}
		l.Subtopologies, total = append(l.Subtopologies, sub), total+int(sub.Tasks)
	}
	if total > MaxTasks {
		return notReady(IncorrectlyPartitionedTopics, fmt.Sprintf("The topology has %d tasks; the limit is %d.", total, MaxTasks))
	}
	return l.withInternalTopics(internal, partitions)
}

// withInternalTopics completes the layout by comparing its internal topics with the cluster's.
func (l *Layout) withInternalTopics(internal []topicInfo, partitions func(string) int32) *Layout {
	slices.SortStableFunc(internal, func(a, b topicInfo) int { return cmp.Compare(a.Name, b.Name) })
	var missing []string
	for _, topic := range slices.CompactFunc(internal, func(a, b topicInfo) bool { return a.Name == b.Name }) {
		want, found := l.counts[topic.Name], partitions(topic.Name)
		if found == want {
			continue
		}
		if found > 0 {
			return notReady(IncorrectlyPartitionedTopics,
				fmt.Sprintf("Existing topic %s has different number of partitions: expected %d, found %d", topic.Name, want, found))
		}
		create := wire.CreateTopicsRequestCreatableTopic{Name: topic.Name, NumPartitions: want, ReplicationFactor: cmp.Or(topic.ReplicationFactor, -1)}
		for _, c := range topic.TopicConfigs {
			create.Configs = append(create.Configs, wire.CreateTopicsRequestCreatableTopicConfig{Name: c.Key, Value: &c.Value})
		}
		l.Create, missing = append(l.Create, create), append(missing, topic.Name)
	}
	if missing != nil {
		l.Status = notReady(MissingInternalTopics, "Internal topics are missing: "+summarize(missing)).Status
	}
	return l
}

func notReady(code int8, detail string) *Layout {
	return &Layout{Status: &wire.StreamsGroupHeartbeatResponseStatus{StatusCode: code, StatusDetail: detail}}
}

// summarize lists the first three names, as Kafka does.
func summarize(names []string) string {
	if len(names) <= 3 {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(names[:3], ", "), len(names)-3)
}

// Partitions returns the partition count that the layout expects of a topic, or 0 if it is unknown.
func (l *Layout) Partitions(topic string) int32 { return l.counts[topic] }

// Subtopology returns the subtopology with an id, or nil.
func (l *Layout) Subtopology(id string) *Subtopology {
	i, ok := slices.BinarySearchFunc(l.Subtopologies, id, func(s Subtopology, id string) int { return compareIDs(s.ID, id) })
	if !ok {
		return nil
	}
	return &l.Subtopologies[i]
}

// CheckTasks checks that the tasks that a member reports exist. As in Kafka, nothing is checked until the layout is ready.
func (l *Layout) CheckTasks(tasks []wire.StreamsGroupHeartbeatRequestTaskIds) *Error {
	if l.Status != nil {
		return nil
	}
	for _, ids := range tasks {
		s := l.Subtopology(ids.SubtopologyId)
		if s == nil {
			return &Error{wire.ErrInvalidRequest, "Subtopology " + shorten(ids.SubtopologyId) + " does not exist in the topology."}
		}
		for _, p := range ids.Partitions {
			if p < 0 || p >= s.Tasks {
				return &Error{wire.ErrInvalidRequest, fmt.Sprintf("Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d", p, s.ID, s.Tasks)}
			}
		}
	}
	return nil
}
