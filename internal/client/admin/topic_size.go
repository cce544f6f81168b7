package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

// MeasureTopics sets the size of each topic for which every partition has a replica on a responding broker. A partition counts
// with its largest replica.
func (k Client) MeasureTopics(ctx context.Context, topics []TopicSummary) {
	if len(topics) == 0 {
		return
	}
	brokers, err := k.brokerIDs(ctx)
	if err != nil {
		return
	}
	responses := askEach(ctx, brokers, func(ctx context.Context, id int32) (*kmsg.DescribeLogDirsResponse, error) {
		return kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, k.Kafka.Broker(int(id)))
	})
	sizes := map[TopicPartition]int64{}
	for _, a := range responses {
		if a.err != nil {
			continue
		}
		for _, dir := range a.value.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					at := TopicPartition{t.Topic, p.Partition}
					sizes[at] = max(sizes[at], p.Size)
				}
			}
		}
	}
	for i := range topics {
		t := &topics[i]
		t.Bytes = 0
		for p := range int32(t.Partitions) {
			size, known := sizes[TopicPartition{t.Name, p}]
			t.Bytes += size
			if !known {
				t.Bytes = -1
				break
			}
		}
	}
}

// PartitionSize is the size of a partition according to its leader. A figure is -1 if it is unknown.
type PartitionSize struct {
	// LocalBytes is the size of the leader's segments. Records that were uploaded count in both figures until local retention ends.
	LocalBytes  int64 `json:"localBytes"`
	RemoteBytes int64 `json:"remoteBytes"`
}

// leaderSizes is one broker's response in MeasurePartitions. remote is nil if the broker did not report it.
type leaderSizes struct {
	local, remote map[int32]int64
}

// MeasurePartitions returns the size of each of a topic's partitions, in their order. It needs DESCRIBE on the cluster.
func (k Client) MeasurePartitions(ctx context.Context, t *Topic) []PartitionSize {
	led := map[int32][]int32{}
	for _, p := range t.Partitions {
		if p.Leader >= 0 {
			led[p.Leader] = append(led[p.Leader], p.Partition)
		}
	}
	replies := askEach(ctx, sortedPartitions(led), func(ctx context.Context, id int32) (leaderSizes, error) {
		return k.measureOn(ctx, id, t.Name, led[id])
	})
	tiered := false
	for _, r := range replies {
		tiered = tiered || len(r.value.remote) > 0
	}
	sizes := make([]PartitionSize, len(t.Partitions))
	for i, p := range t.Partitions {
		sizes[i] = PartitionSize{-1, -1}
		reported := replies[p.Leader].value
		local, known := reported.local[p.Partition]
		if !known {
			continue
		}
		sizes[i].LocalBytes = local
		// A broker omits the partitions of a tiered topic that it has ceased to lead.
		remote, listed := reported.remote[p.Partition]
		if listed || (reported.remote != nil && !tiered) {
			sizes[i].RemoteBytes = remote
		}
	}
	return sizes
}

func (k Client) measureOn(ctx context.Context, broker int32, topic string, partitions []int32) (leaderSizes, error) {
	q := kmsg.NewPtrDescribeLogDirsRequest()
	q.Topics = []kmsg.DescribeLogDirsRequestTopic{{Topic: topic, Partitions: partitions}}
	a, err := q.RequestWith(ctx, k.Kafka.Broker(int(broker)))
	if err != nil {
		return leaderSizes{}, err
	}
	sizes := leaderSizes{local: map[int32]int64{}}
	for _, dir := range a.Dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				sizes.local[p.Partition] = p.Size
			}
		}
	}
	if report, err := k.askRemote(ctx, broker, adminapi.RemoteQuery{Topic: topic}); err == nil {
		sizes.remote = map[int32]int64{}
		for _, p := range report.Partitions {
			sizes.remote[p.Partition] = p.RemoteBytes
		}
	}
	return sizes, nil
}
