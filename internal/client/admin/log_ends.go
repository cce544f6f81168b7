package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// LogEnd is the end offset that a partition had when an operation began.
type LogEnd struct {
	// Offset is -1 if it is unknown, and Unknown then says why.
	Offset  int64
	Unknown string
	// Caveat is set if Offset may differ from that end, and says how.
	Caveat string

	// TopicID and LeaderEpoch identify the log that had this end. The epoch is -1 if the broker reports none.
	TopicID     string
	LeaderEpoch int32
}

func unknownEnd(format string, args ...any) LogEnd {
	return LogEnd{Offset: -1, Unknown: fmt.Sprintf(format, args...)}
}

// LogEnds are the ends of partitions at one time.
type LogEnds map[TopicPartition]LogEnd

// Of returns the end of a partition, which may be unknown.
func (e LogEnds) Of(p TopicPartition) LogEnd {
	if end, ok := e[p]; ok {
		return end
	}
	return unknownEnd("no leader reported the end offset in time")
}

// Caveats returns the distinct caveats, sorted.
func (e LogEnds) Caveats() []string {
	all := map[string]bool{}
	for _, end := range e {
		if end.Caveat != "" {
			all[end.Caveat] = true
		}
	}
	return sortedKeys(all)
}

// ReadLogEnds returns the ends that the partitions of topics had at began, a moment ago on this machine's clock. A leader's
// present end includes what was written while the request was in flight, so each is then taken back to began; see rewind.
// No leader waits for another.
func (k Client) ReadLogEnds(ctx context.Context, began time.Time, topics ...string) LogEnds {
	requests, ids, _ := k.leadersOf(ctx, topics) // without metadata all ends are unknown
	ends := LogEnds{}
	for _, r := range askEach(ctx, sortedPartitions(requests), func(ctx context.Context, id int32) (LogEnds, error) {
		return k.rewind(ctx, id, began, requests[id])
	}) {
		for p, end := range r.value { // a leader that has failed has none
			end.TopicID = ids[p.Topic]
			ends[p] = end
		}
	}
	return ends
}

// listOffsetsAt looks up one timestamp, or latestTimestamp, in partitions of a leader. It omits those with an error.
func (k Client) listOffsetsAt(ctx context.Context, leader int32, partitions map[string][]int32, timestamp int64) (listedOffsets, error) {
	q := kmsg.NewPtrListOffsetsRequest()
	for topic, indexes := range partitions {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, index := range indexes {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = index, timestamp
			t.Partitions = append(t.Partitions, p)
		}
		q.Topics = append(q.Topics, t)
	}
	a, err := q.RequestWith(ctx, k.Kafka.Broker(int(leader)))
	if err != nil {
		return nil, err
	}
	found := listedOffsets{}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 {
				found[TopicPartition{t.Topic, p.Partition}] = p
			}
		}
	}
	return found, nil
}

// latestTimestamp asks ListOffsets for the end.
const latestTimestamp = -1

type listedOffsets map[TopicPartition]kmsg.ListOffsetsResponseTopicPartition

// leadersOf returns the partitions that each broker leads, and the IDs of their topics. The ID of a topic that does not exist
// is empty, and a topic with another error has no entry.
func (k Client) leadersOf(ctx context.Context, topics []string) (led map[int32]map[string][]int32, ids map[string]string, err error) {
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	metadata, err := k.freshMetadata(ctx, topics)
	if err != nil {
		return nil, nil, err
	}
	led, ids = map[int32]map[string][]int32{}, map[string]string{}
	for _, t := range metadata {
		switch t.ErrorCode {
		case 0:
			ids[*t.Topic] = topicID(t.TopicID)
		case kerr.UnknownTopicOrPartition.Code:
			ids[*t.Topic] = ""
		}
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				continue
			}
			if led[p.Leader] == nil {
				led[p.Leader] = map[string][]int32{}
			}
			led[p.Leader][*t.Topic] = append(led[p.Leader][*t.Topic], p.Partition)
		}
	}
	return led, ids, nil
}

// freshMetadata describes topics without the client's cache, and without waiting for a broker that hangs. Each has a name.
func (k Client) freshMetadata(ctx context.Context, topics []string) ([]kmsg.MetadataResponseTopic, error) {
	q := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		q.Topics = append(q.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	a, err := q.RequestWith(ctx, k.responsive(ctx))
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(a.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.Topic == nil }), nil
}
