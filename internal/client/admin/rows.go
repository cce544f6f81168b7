package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The queries in this file look only at what they are given, for lists that show a page of a large cluster.

// metadata describes the brokers and the named topics. It bypasses the client's cache, and creates no topic.
func (k Client) metadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = make([]kmsg.MetadataRequestTopic, len(topics))
	for i := range topics {
		q.Topics[i].Topic = &topics[i]
	}
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	return a, nil
}

// Placements returns the named topics with their partitions, without offsets and configs. A topic that cannot be described is omitted,
// and the first such error is returned with the rest. The map is nil if the request failed.
func (k Client) Placements(ctx context.Context, names ...string) (map[string]*Topic, error) {
	a, err := k.metadata(ctx, names)
	if err != nil {
		return nil, err
	}
	all := map[string]*Topic{}
	for _, t := range a.Topics {
		if t.Topic == nil {
			continue
		}
		if failed := kerr.ErrorForCode(t.ErrorCode); failed != nil {
			err = cmp.Or(err, error(TopicError{Topic: *t.Topic, Err: failed}))
			continue
		}
		topic := &Topic{Name: *t.Topic, ID: topicID(t.TopicID), Internal: t.IsInternal}
		for _, p := range t.Partitions {
			if readOnlyLeader(p.Leader, p.ISR) {
				p.Leader = -1
			}
			topic.Partitions = append(topic.Partitions, Partition{Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
				Replicas: p.Replicas, ISR: p.ISR, Offline: p.OfflineReplicas, LogStart: -1, LogEnd: -1})
		}
		slices.SortFunc(topic.Partitions, func(a, b Partition) int { return cmp.Compare(a.Partition, b.Partition) })
		all[topic.Name] = topic
	}
	return all, err
}

// AddLogOffsets sets the start and end offsets of those partitions whose leaders respond.
func (k Client) AddLogOffsets(ctx context.Context, topic string, partitions []Partition) {
	led := map[int32][]int32{}
	for _, p := range partitions {
		if p.Leader >= 0 {
			led[p.Leader] = append(led[p.Leader], p.Partition)
		}
	}
	const latest, earliest = -1, -2
	for _, timestamp := range []int64{earliest, latest} {
		offsets := map[int32]int64{}
		for _, r := range askEach(ctx, sortedPartitions(led), func(ctx context.Context, id int32) (*kmsg.ListOffsetsResponse, error) {
			q := kmsg.NewPtrListOffsetsRequest()
			q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic}}
			for _, p := range led[id] {
				q.Topics[0].Partitions = append(q.Topics[0].Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: timestamp})
			}
			return q.RequestWith(ctx, k.Kafka.Broker(int(id)))
		}) {
			if r.err == nil && len(r.value.Topics) == 1 {
				for _, p := range r.value.Topics[0].Partitions {
					offsets[p.Partition] = p.Offset
				}
			}
		}
		for i := range partitions {
			if offset, ok := offsets[partitions[i].Partition]; ok && timestamp == earliest {
				partitions[i].LogStart = offset
			} else if ok {
				partitions[i].LogEnd = offset
			}
		}
	}
}

// CountMembers returns the number of members of each group that can be described.
func (k Client) CountMembers(ctx context.Context, groups []GroupSummary) map[string]int {
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	counts, names := map[string]int{}, map[bool][]string{}
	var shares []string
	for _, g := range groups {
		switch {
		case g.State == "Empty":
			counts[g.Group] = 0
		case g.Protocol == "share":
			shares = append(shares, g.Group)
		case g.Protocol == "streams":
			if d, err := k.describeStreams(ctx, g.Group, g.Coordinator); err == nil {
				counts[g.Group] = len(d.Members)
			}
		default:
			names[g.Type == "consumer"] = append(names[g.Type == "consumer"], g.Group)
		}
	}
	if len(names[false]) > 0 {
		described, _ := k.Admin.DescribeGroups(ctx, names[false]...)
		for name, g := range described {
			if g.Err == nil {
				counts[name] = len(g.Members)
			}
		}
	}
	if len(names[true]) > 0 {
		described, _ := k.Admin.DescribeConsumerGroups(ctx, names[true]...)
		for name, g := range described {
			if g.Err == nil {
				counts[name] = len(g.Members)
			}
		}
	}
	if len(shares) > 0 {
		described, _ := k.Admin.DescribeShareGroups(ctx, shares...)
		for name, g := range described {
			if g.Err == nil {
				counts[name] = len(g.Members)
			}
		}
	}
	return counts
}
