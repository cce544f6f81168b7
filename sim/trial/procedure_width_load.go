package trial

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

const (
	// Each producer has one request in flight, with a batch for each of wideRequestBatches partitions of one leader.
	wideProducers      = 24
	wideRequestBatches = 16
	wideRecordBytes    = 8 << 10
	// The load lasts at least wideLoadTime, which leaves a stalled leader the time to hand over.
	wideLoadTime = 6 * time.Second
)

// wideLoad is the state of the producers of the procedure "many partitions".
type wideLoad struct {
	// partitions is the metadata that was requested at the time refreshed.
	partitions []client.Partition
	refreshed  time.Duration
	topic      wire.UUID
	// unsent is how many bytes are still to be acknowledged, and pause the time between two requests of a producer.
	unsent  int64
	pause   time.Duration
	running int
	// ends has the offset after each partition's highest acknowledged record.
	ends [widePartitions]int64
}

// runLoad produces some bytes as fast as the brokers take them, up to a rate, and calls check meanwhile.
func (x *width) runLoad(bytes int64, check func()) {
	l, clock := &x.load, x.t.host.Clock
	l.topic, l.partitions = x.c.Topic(wideTopic).ID, x.c.Topic(wideTopic).Partitions
	l.unsent, l.running = bytes, wideProducers
	l.pause = wideLoadTime * wideProducers * wideRequestBatches * wideRecordBytes / time.Duration(bytes)
	for i := range wideProducers {
		x.t.host.Tasks.Go(fmt.Sprint("wide producer ", i), func() {
			x.produce(i)
			l.running--
		})
	}
	for deadline := clock.Now().Add(progressTimeout); l.running > 0 && !x.failed(); x.c.Turn() {
		clock.Sleep(250 * time.Millisecond)
		asked := x.t.world.Now()
		if x.c.Refresh(wideTopic) == nil {
			l.partitions, l.refreshed = x.c.Topic(wideTopic).Partitions, asked
		}
		check()
		if clock.Now() > deadline {
			x.t.violate(checks.D17, "many partitions: %d bytes are unwritten after %v", l.unsent, progressTimeout)
		}
	}
}

// produce is one producer. It goes through the partitions in turn, like a client without keys.
func (x *width) produce(number int) {
	l, clock := &x.load, x.t.host.Clock
	c := x.site.client(fmt.Sprint("producer-", number))
	defer c.Close()
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	record := batch.Record{Timestamp: clock.Wall().UnixMilli(), Value: make([]byte, wideRecordBytes)}
	encoded, err := batch.Encode(nil, h, []batch.Record{record}, x.t.coders)
	if err != nil {
		x.t.world.Fail(err)
		return
	}
	for next := number * widePartitions / wideProducers; l.unsent > 0 && !x.failed(); {
		due, leader := clock.Now().Add(l.pause), l.partitions[next].Leader
		data := wire.ProduceRequestTopicProduceData{Name: wideTopic, TopicId: l.topic}
		for range wideBrokers * wideRequestBatches {
			if l.partitions[next].Leader == leader && len(data.PartitionData) < wideRequestBatches {
				one := wire.ProduceRequestPartitionProduceData{Index: int32(next), Records: encoded}
				data.PartitionData = append(data.PartitionData, one)
			}
			next = (next + 1) % widePartitions
		}
		next = (next + 1) % widePartitions
		if leader > 0 {
			x.send(c, x.site.own[leader-1].addr(), data)
		}
		clock.Sleep(max(due.Sub(clock.Now()), 0))
	}
}

// send notes which batches of a request are acknowledged. The others are not repeated, since the load has enough.
func (x *width) send(c *client.Client, addr string, data wire.ProduceRequestTopicProduceData) {
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs, q.TopicData = -1, 30_000, []wire.ProduceRequestTopicProduceData{data}
	_ = request(c, addr, q, func(a *wire.ProduceResponse) error {
		for _, p := range a.Responses[0].PartitionResponses {
			if p.ErrorCode == wire.ErrNone {
				x.load.unsent -= wideRecordBytes
				x.load.ends[p.Index] = max(x.load.ends[p.Index], p.BaseOffset+1)
			}
		}
		return nil
	})
}

// hasAcknowledged returns an error unless a broker's replicas have every acknowledged offset.
func (x *width) hasAcknowledged(b *broker) error {
	return b.call("harness: ends", func(running *node.Broker) error {
		for i, want := range x.load.ends {
			if got := running.HeldTo(x.load.topic, int32(i)); got < want || !running.Whole(x.load.topic, int32(i)) {
				return fmt.Errorf("partition %d has a hole or ends at %d, want at least %d", i, got, want)
			}
		}
		return nil
	})
}
