package topology

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/topicname"
	"millrace/net/wire"
)

// The limits of a topology.
const (
	MaxSubtopologies = 2000
	// MaxElements limits the total number of topic references, topic configs and entries of copartition groups.
	MaxElements = 50_000
	// MaxBytes limits the total length of ids, names and configs.
	MaxBytes = 1 << 20
	// MaxTasks limits the active tasks of a topology, and the partitions that it can give a topic.
	MaxTasks = 100_000

	maxNameLength = 249
)

// Error is why a heartbeat is rejected, with Kafka's code and, where Kafka has one, its message.
type Error struct {
	Code    wire.ErrorCode
	Message string
}

func (e *Error) Error() string { return e.Message }

func invalid(format string, args ...any) *Error {
	return &Error{wire.ErrStreamsInvalidTopology, fmt.Sprintf(format, args...)}
}

func checkSize(q *wire.StreamsGroupHeartbeatRequestTopology) *Error {
	if len(q.Subtopologies) > MaxSubtopologies {
		return invalid("The topology has %d subtopologies; the limit is %d.", len(q.Subtopologies), MaxSubtopologies)
	}
	elements, bytes := 0, 0
	count := func(texts ...string) {
		for _, text := range texts {
			elements, bytes = elements+1, bytes+len(text)
		}
	}
	for _, s := range q.Subtopologies {
		count(s.SubtopologyId)
		count(s.SourceTopics...)
		count(s.SourceTopicRegex...)
		count(s.RepartitionSinkTopics...)
		for _, topics := range [...][]wire.StreamsGroupHeartbeatRequestTopicInfo{s.StateChangelogTopics, s.RepartitionSourceTopics} {
			for _, topic := range topics {
				count(topic.Name)
				for _, c := range topic.TopicConfigs {
					count(c.Key)
					bytes += len(c.Value)
				}
			}
		}
		for _, g := range s.CopartitionGroups {
			elements += 1 + len(g.SourceTopics) + len(g.SourceTopicRegex) + len(g.RepartitionSourceTopics)
		}
	}
	if elements > MaxElements || bytes > MaxBytes {
		return invalid("The topology has %d topics, configs and copartition entries in %d bytes; the limits are %d and %d.", elements, bytes, MaxElements, MaxBytes)
	}
	return nil
}

// validate checks everything that does not depend on the cluster's topics.
func validate(t *Topology) *Error {
	if err := checkNames(Topics(t)); err != nil {
		return err
	}
	subs := ordered(t)
	for i, s := range subs {
		if err := checkSubtopology(s); err != nil {
			return err
		}
		if i > 0 && s.SubtopologyId == subs[i-1].SubtopologyId {
			return invalid("Subtopology %s is defined twice.", s.SubtopologyId)
		}
	}
	if err := checkRepartitionTopics(subs); err != nil {
		return err
	}
	counts := deriveCounts(subs, func(string) int32 { return 1 })
	for _, s := range subs {
		for _, topic := range s.RepartitionSourceTopics {
			if counts[topic.Name] == 0 {
				return invalid("Failed to compute number of partitions for all repartition topics. There may be loops in the topology that cannot be resolved.")
			}
		}
	}
	return nil
}

func checkNames(names []string) *Error {
	var internal, illegal []string
	for _, name := range names {
		switch {
		case name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state":
			internal = append(internal, name)
		case !topicname.Valid(name):
			illegal = append(illegal, shorten(name))
		}
	}
	switch {
	case internal != nil:
		return invalid("Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.", strings.Join(internal, ","))
	case illegal != nil:
		return invalid("Topic names %s are not valid topic names.", strings.Join(illegal[:min(len(illegal), maxListed)], ","))
	}
	return nil
}

// shorten cuts a client's text to a length that a message can quote.
func shorten(text string) string {
	if len(text) <= maxNameLength {
		return text
	}
	return strings.ToValidUTF8(text[:maxNameLength], "") + "..."
}

func checkSubtopology(s subtopology) *Error {
	switch {
	case s.SubtopologyId == "" || len(s.SubtopologyId) > maxNameLength:
		return invalid("The id of a subtopology must have 1 to %d characters.", maxNameLength)
	case len(s.SourceTopicRegex) > 0:
		return &Error{wire.ErrInvalidRequest, "Regular expressions for source topics are not supported yet."}
	case len(s.SourceTopics)+len(s.RepartitionSourceTopics) == 0:
		return invalid("No source topics found for subtopology %s", s.SubtopologyId)
	}
	for _, topic := range s.StateChangelogTopics {
		if topic.Partitions != 0 {
			return invalid("Changelog topic %s must have an undefined partition count, but it is set to %d.", topic.Name, topic.Partitions)
		}
	}
	for _, topic := range s.RepartitionSourceTopics {
		if topic.Partitions < 0 || topic.Partitions > MaxTasks {
			return invalid("Repartition topic %s has the partition count %d; it must be 1 to %d, or 0 for undefined.", topic.Name, topic.Partitions, MaxTasks)
		}
	}
	outside := func(indexes []int16, n int) bool {
		return slices.ContainsFunc(indexes, func(i int16) bool { return i < 0 || int(i) >= n })
	}
	for _, g := range s.CopartitionGroups {
		if outside(g.SourceTopics, len(s.SourceTopics)) || outside(g.RepartitionSourceTopics, len(s.RepartitionSourceTopics)) || len(g.SourceTopicRegex) > 0 {
			return invalid("A copartition group of subtopology %s refers to a topic that the subtopology does not have.", s.SubtopologyId)
		}
	}
	return nil
}

// checkRepartitionTopics checks that each repartition topic has one definition, and a count or a writer.
func checkRepartitionTopics(subs []subtopology) *Error {
	written, otherUse, declared := map[string]bool{}, map[string]bool{}, map[string]int32{}
	for _, s := range subs {
		for _, name := range s.RepartitionSinkTopics {
			written[name] = true
		}
		for _, name := range s.SourceTopics {
			otherUse[name] = true
		}
		for _, topic := range s.StateChangelogTopics {
			otherUse[topic.Name] = true
		}
	}
	for _, s := range subs {
		for _, topic := range s.RepartitionSourceTopics {
			if n, seen := declared[topic.Name]; otherUse[topic.Name] || (seen && n != topic.Partitions) {
				return invalid("Repartition topic %s is also defined as a source topic, as a changelog or with another partition count.", topic.Name)
			}
			if topic.Partitions == 0 && !written[topic.Name] {
				return invalid("Failed to compute number of partitions for all repartition topics, because a repartition source topic is never used as a sink topic.")
			}
			declared[topic.Name] = topic.Partitions
		}
	}
	return nil
}
