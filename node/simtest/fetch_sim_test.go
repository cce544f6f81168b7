package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/batch"
)

// TestAFullFetchIsAnsweredAtOnce asks for a minimum that whole batches never add up to within the limits, with plenty to read.
func TestAFullFetchIsAnsweredAtOnce(t *testing.T) {
	if err := runFullFetches(); err != nil {
		t.Error(err)
	}
}

// fullFetchBatch is the value in each batch, of which each partition of t has ten.
const fullFetchBatch = 16 << 10

func runFullFetches() error {
	x := newSimBrokers(1, 10*time.Minute, 1, node.Config{Lanes: 1})
	return x.drive(time.Minute, func() error {
		if err := x.createTopic("t", 3); err != nil {
			return err
		}
		for i := range int32(20) {
			if err := x.produceValue("t", i%2, fullFetchBatch); err != nil { // partition 2 stays empty
				return err
			}
		}
		const wait = 10 * time.Second
		for _, c := range []struct {
			name                  string
			partition, total, min int32
			partitions            []int32
			waits                 bool
		}{
			{"a minimum as large as a partition may bring", 100_000, 1 << 20, 100_000, []int32{0}, false},
			{"a minimum as large as the fetch may bring", 1 << 20, 100_000, 100_000, []int32{0, 1}, false},
			{"a minimum above what the partition may bring", 100_000, 1 << 20, 1 << 20, []int32{0}, false},
			{"a minimum above what both partitions may bring", 100_000, 1 << 20, 1 << 20, []int32{0, 1}, false},
			{"one partition brings the minimum, the other has nothing", 100_000, 1 << 20, 100_000, []int32{2, 0}, false},
			{"a batch that is larger than the limit", 100, 1 << 20, 1 << 20, []int32{0}, false},
			{"everything is less than the minimum", 1 << 20, 1 << 20, 1 << 20, []int32{0}, true},
			{"a backlog beside an empty partition", 100_000, 1 << 20, 200_000, []int32{0, 2}, false},
			{"no backlog beside an empty partition", 200_000, 1 << 20, 200_000, []int32{0, 2}, true},
		} {
			q := wire.NewFetchRequest()
			q.MaxWaitMs, q.MinBytes, q.MaxBytes, q.SessionEpoch = int32(wait.Milliseconds()), c.min, c.total, -1
			topic := wire.FetchRequestTopic{Topic: "t", TopicId: x.c.Topic("t").ID}
			for _, index := range c.partitions {
				p := wire.NewFetchRequestPartition()
				p.Partition, p.PartitionMaxBytes = index, c.partition
				topic.Partitions = append(topic.Partitions, p)
			}
			q.Topics = []wire.FetchRequestTopic{topic}
			began := x.h.Clock.Now()
			a, err := x.c.Do(x.listens[0], q)
			if err != nil {
				return err
			}
			var bytes int64
			for _, p := range a.(*wire.FetchResponse).Responses[0].Partitions {
				bytes += p.Records.Size()
			}
			if took := x.h.Clock.Now().Sub(began); (took >= wait) != c.waits || bytes < fullFetchBatch {
				return fmt.Errorf("%s: %d bytes after %v", c.name, bytes, took)
			}
		}
		return nil
	})
}

// produceValue appends a batch of one record with a value of that size.
func (x *simBrokers) produceValue(topic string, partition int32, size int) error {
	b, err := batch.Encode(nil, batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: -1},
		[]batch.Record{{Timestamp: x.h.Clock.Wall().UnixMilli(), Value: make([]byte, size)}}, nil)
	if err != nil {
		return err
	}
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs = -1, 5000
	q.TopicData = []wire.ProduceRequestTopicProduceData{{Name: topic, TopicId: x.c.Topic(topic).ID,
		PartitionData: []wire.ProduceRequestPartitionProduceData{{Index: partition, Records: b}}}}
	a, err := x.c.Do(x.c.Leader(topic, partition), q)
	if err != nil {
		return err
	}
	return a.(*wire.ProduceResponse).Responses[0].PartitionResponses[0].ErrorCode.Err()
}
