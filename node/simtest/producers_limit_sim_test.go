package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
)

// newProducer has a new idempotent producer write one batch to partition 0 of t.
func (x *configWorld) newProducer() int64 {
	h, init := plainBatch, wire.NewInitProducerIdRequest()
	init.TransactionalId = nil
	id := x.ask(x.listens[0], init).(*wire.InitProducerIdResponse)
	h.ProducerID, h.ProducerEpoch, h.BaseSequence = id.ProducerId, id.ProducerEpoch, 0
	_, err := x.tryProduce(0, h, x.record("k", 1))
	x.must(err)
	return id.ProducerId
}

// knownProducers are the ids that partition 0 of t remembers, ascending.
func (x *configWorld) knownProducers() (ids []int64) {
	q := wire.NewDescribeProducersRequest()
	q.Topics = []wire.DescribeProducersRequestTopicRequest{{Name: "t", PartitionIndexes: []int32{0}}}
	leader := x.listens[x.leaderIndex()]
	for _, p := range x.ask(leader, q).(*wire.DescribeProducersResponse).Topics[0].Partitions[0].ActiveProducers {
		ids = append(ids, p.ProducerId)
	}
	return ids
}

func TestOldestProducersAreEvictedAboveTheLimit(t *testing.T) {
	err := runConfigWorld(1, map[string]string{"millrace.producer.state.max.entries": "20"}, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		x.produce(x.record("first", 1))
		var ids []int64
		for range 50 {
			ids = append(ids, x.newProducer())
			x.h.Clock.Sleep(100 * time.Millisecond)
		}
		x.h.Clock.Sleep(3 * time.Second)
		got := x.knownProducers()
		x.want(len(got) >= 18 && len(got) <= 20, "got %d producers, want 18 to 20", len(got))
		want := slices.Sorted(slices.Values(ids[len(ids)-len(got):]))
		x.want(slices.Equal(got, want), "got producers %v, want the newest: %v", got, want)
	})
	if err != nil {
		t.Error(err)
	}
}

func TestProducersExpireAtTheirOwnInterval(t *testing.T) {
	err := runConfigWorld(1, map[string]string{
		"log.retention.check.interval.ms": "86400000", "producer.id.expiration.ms": "5000", "producer.id.expiration.check.interval.ms": "1000",
	}, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		x.produce(x.record("first", 1))
		x.newProducer()
		x.h.Clock.Sleep(4 * time.Second)
		x.want(len(x.knownProducers()) == 1, "the producer is forgotten after 4 s, want it known for 5 s")
		x.h.Clock.Sleep(3 * time.Second)
		x.want(len(x.knownProducers()) == 0, "the producer is known after 7 s, want it forgotten after 6 s")
	})
	if err != nil {
		t.Error(err)
	}
}
