package rest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Topic and Partition are parts of a Metadata response.
type (
	Topic     = kmsg.MetadataResponseTopic
	Partition = kmsg.MetadataResponseTopicPartition
)

// TopicPartition names a partition.
type TopicPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func (p TopicPartition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// Compare orders by topic and partition.
func (p TopicPartition) Compare(q TopicPartition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Partition, q.Partition))
}

func metadataRequest(topics []string) *kmsg.MetadataRequest {
	q := kmsg.NewPtrMetadataRequest()
	if topics != nil {
		q.Topics = []kmsg.MetadataRequestTopic{}
	}
	for _, name := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return q
}

// Metadata returns current, sorted metadata. A nil list selects all topics that the user may describe.
func Metadata(ctx context.Context, k *kgo.Client, topics []string) (*kmsg.MetadataResponse, error) {
	a, err := metadataRequest(topics).RequestWith(ctx, k)
	if err != nil {
		return nil, fmt.Errorf("fetching metadata: %w", err)
	}
	// The client's cache may share the response's slices.
	a.Brokers = slices.SortedFunc(slices.Values(a.Brokers), func(a, b kmsg.MetadataResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	a.Topics = slices.DeleteFunc(slices.Clone(a.Topics), func(t Topic) bool { return t.Topic == nil })
	slices.SortFunc(a.Topics, func(a, b Topic) int { return cmp.Compare(*a.Topic, *b.Topic) })
	for i := range a.Topics {
		t := &a.Topics[i]
		t.Partitions = slices.SortedFunc(slices.Values(t.Partitions), func(a, b Partition) int { return cmp.Compare(a.Partition, b.Partition) })
	}
	return a, nil
}

// FindTopic returns a topic's current metadata, or an error with the code missing.
func FindTopic(ctx context.Context, k *kgo.Client, name string, missing int) (*Topic, error) {
	a, err := Metadata(ctx, k, []string{name})
	if err != nil {
		return nil, err
	}
	err = kerr.UnknownTopicOrPartition
	if len(a.Topics) == 1 {
		err = kerr.ErrorForCode(a.Topics[0].ErrorCode)
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) {
		return nil, Errorf(missing, "Topic %s not found.", name)
	} else if err != nil {
		return nil, fmt.Errorf("topic %s: %w", name, err)
	}
	return &a.Topics[0], nil
}

// FindPartition returns the partition that a path names, or an error with the code missing.
func FindPartition(t *Topic, text string, missing int) (*Partition, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return nil, Errorf(404, "Partition %q not found: not a number.", text)
	}
	if i := slices.IndexFunc(t.Partitions, func(p Partition) bool { return p.Partition == int32(n) }); i >= 0 {
		return &t.Partitions[i], nil
	}
	return nil, Errorf(missing, "Partition %d of topic %s not found.", n, *t.Topic)
}

// Timestamps for ListOffsets.
const (
	Latest   = -1
	Earliest = -2
)

// ListOffsets returns the offsets that it could list, and an error if that is not all of them.
func ListOffsets(ctx context.Context, k *kgo.Client, partitions []TopicPartition, at int64, committedOnly bool) (map[TopicPartition]int64, error) {
	q := kmsg.NewPtrListOffsetsRequest()
	if committedOnly {
		q.IsolationLevel = 1
	}
	for _, p := range slices.SortedFunc(slices.Values(partitions), TopicPartition.Compare) {
		if n := len(q.Topics); n == 0 || q.Topics[n-1].Topic != p.Topic {
			q.Topics = append(q.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		one, t := kmsg.NewListOffsetsRequestTopicPartition(), &q.Topics[len(q.Topics)-1]
		one.Partition, one.Timestamp = p.Partition, at
		t.Partitions = append(t.Partitions, one)
	}
	offsets := map[TopicPartition]int64{}
	if len(partitions) == 0 {
		return offsets, nil
	}
	var failed error
	for _, shard := range k.RequestSharded(ctx, q) {
		if shard.Err != nil {
			failed = fmt.Errorf("listing offsets: %w", shard.Err)
			continue
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					failed = fmt.Errorf("listing the offsets of %s-%d: %w", t.Topic, p.Partition, err)
				} else {
					offsets[TopicPartition{t.Topic, p.Partition}] = p.Offset
				}
			}
		}
	}
	return offsets, failed
}
