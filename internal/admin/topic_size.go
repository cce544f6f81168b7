package admin

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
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
			if t.Bytes += size; !known {
				t.Bytes = -1
				break
			}
		}
	}
}
