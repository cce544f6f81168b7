package admin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TopicPartition identifies a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

func (p TopicPartition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

func compareTopicPartitions(a, b TopicPartition) int {
	if a.Topic != b.Topic {
		return strings.Compare(a.Topic, b.Topic)
	}
	return int(a.Partition) - int(b.Partition)
}

func sortedTopicPartitions[V any](m map[TopicPartition]V) []TopicPartition {
	all := make([]TopicPartition, 0, len(m))
	for p := range m {
		all = append(all, p)
	}
	slices.SortFunc(all, compareTopicPartitions)
	return all
}

// ParseTopics reads arguments of the form topic or topic:0,1. No partitions means all.
func ParseTopics(args []string) (map[string][]int32, error) {
	all := map[string][]int32{}
	whole := map[string]bool{}
	for _, a := range args {
		topic, list, some := strings.Cut(a, ":")
		if topic == "" {
			return nil, fmt.Errorf("%q is not of the form TOPIC or TOPIC:0,1", a)
		}
		if !some {
			whole[topic] = true
		}
		all[topic] = append(all[topic], nil...)
		for text := range strings.SplitSeq(list, ",") {
			if !some {
				break
			}
			n, err := strconv.ParseInt(text, 10, 32)
			if err != nil || n < 0 {
				return nil, fmt.Errorf("%s: %q is not a partition number", a, text)
			}
			all[topic] = append(all[topic], int32(n))
		}
	}
	for topic, list := range all {
		slices.Sort(list)
		all[topic] = slices.Compact(list)
		if whole[topic] {
			all[topic] = nil
		}
	}
	return all, nil
}

// selectPartitions resolves selectors of the form topic or topic:0,1 against the cluster's metadata.
func (k Client) selectPartitions(ctx context.Context, args []string) (map[string][]int32, error) {
	asked, err := ParseTopics(args)
	if err != nil {
		return nil, err
	}
	details, err := k.Admin.ListTopicsWithInternal(ctx, sortedKeys(asked)...)
	if err != nil {
		err = k.nameDenied(ctx, err, sortedKeys(asked), kmsg.ACLOperationDescribe)
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	for _, topic := range sortedKeys(asked) {
		d, ok := details[topic]
		if !ok {
			return nil, TopicError{Topic: topic, Err: kerr.UnknownTopicOrPartition}
		}
		if d.Err != nil {
			return nil, TopicError{Topic: topic, Err: d.Err}
		}
		for _, p := range asked[topic] {
			if _, ok := d.Partitions[p]; !ok {
				return nil, NoPartition(topic, p, len(d.Partitions))
			}
		}
		if len(asked[topic]) == 0 {
			asked[topic] = d.Partitions.Numbers()
		}
	}
	return asked, nil
}

// partitionOf returns the metadata of one partition, or an error if it does not exist.
func (k Client) partitionOf(ctx context.Context, topic string, index int32) (kadm.PartitionDetail, error) {
	details, err := k.Admin.ListTopicsWithInternal(ctx, topic)
	if err != nil {
		return kadm.PartitionDetail{}, fmt.Errorf("fetching topic metadata: %w", err)
	}
	d := details[topic]
	if d.Err != nil {
		return kadm.PartitionDetail{}, TopicError{Topic: topic, Err: d.Err}
	}
	p, ok := d.Partitions[index]
	if !ok {
		return p, NoPartition(topic, index, len(d.Partitions))
	}
	return p, nil
}

// LookupOffset returns one partition's offset from a ListOffsets result, or its error.
func LookupOffset(all kadm.ListedOffsets, topic string, partition int32) (int64, error) {
	l, ok := all.Lookup(topic, partition)
	if !ok {
		return -1, TopicError{Topic: topic, Err: kerr.UnknownTopicOrPartition}
	}
	if l.Err != nil {
		return -1, TopicError{Topic: topic, Err: l.Err}
	}
	return l.Offset, nil
}

// AddOffsets adds, saturating instead of overflowing.
func AddOffsets(a, b int64) int64 {
	if b > 0 && a > math.MaxInt64-b {
		return math.MaxInt64
	}
	return a + b
}

func partitionLists(set kadm.TopicsSet) map[string][]int32 {
	lists := map[string][]int32{}
	for _, t := range set.Sorted() {
		lists[t.Topic] = t.Partitions
	}
	return lists
}

// readOnlyLeader reports whether the listed leader only serves reads. Without a quorum the ISR is empty.
func readOnlyLeader(leader int32, inSync []int32) bool { return leader >= 0 && len(inSync) == 0 }

func leaderless(p kadm.PartitionDetail) bool {
	return p.Leader < 0 || errors.Is(p.Err, kerr.LeaderNotAvailable)
}
