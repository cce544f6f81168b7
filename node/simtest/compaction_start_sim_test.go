package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/batch"
)

// TestCompactionStartsInTheNextRound closes segments that no checkpoint covers. The cleaner's first round has to compact them.
func TestCompactionStartsInTheNextRound(t *testing.T) {
	const backoff = 30 * time.Second
	x := newSimBrokers(1, 10*time.Minute, 1, node.Config{Lanes: 1, SegmentBytes: 4096, CheckpointInterval: time.Hour, CleanInterval: backoff,
		Properties: map[string]string{"log.cleanup.policy": "compact"}})
	err := x.drive(time.Minute, func() error {
		began := x.h.Clock.Now()
		if err := x.createTopic("t", 1); err != nil {
			return err
		}
		x.h.Clock.Sleep(5 * time.Second) // the checkpoint that follows the creation is over
		at, id := x.c.Leader("t", 0), x.c.Topic("t").ID
		for range 20 {
			records, err := batch.Encode(nil, batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: -1},
				[]batch.Record{{Timestamp: x.h.Clock.Wall().UnixMilli(), Key: []byte("k"), Value: make([]byte, 1000)}}, nil)
			if err == nil {
				_, err = x.c.Do(at, &wire.ProduceRequest{Acks: -1, TimeoutMs: 5000, TopicData: []wire.ProduceRequestTopicProduceData{{
					Name: "t", TopicId: id, PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: records}}}}})
			}
			if err != nil {
				return err
			}
		}
		for _, c := range []struct {
			at          time.Duration
			least, most int64
		}{{backoff / 2, 20_000, 30_000}, {backoff * 3 / 2, 1000, 8000}} {
			x.h.Clock.Sleep(began.Add(c.at).Sub(x.h.Clock.Now()))
			a, err := x.c.Do(at, &wire.DescribeLogDirsRequest{})
			if err != nil {
				return err
			}
			if size := a.(*wire.DescribeLogDirsResponse).Results[0].Topics[0].Partitions[0].PartitionSize; size < c.least || size > c.most {
				return fmt.Errorf("after %v the partition has %d bytes, want %d to %d", c.at, size, c.least, c.most)
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
