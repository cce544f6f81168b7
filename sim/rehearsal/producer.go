package rehearsal

import (
	"errors"
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/batch"
	"millrace/sim/client"
)

// requestTimeout is the default of Kafka's clients.
const requestTimeout = 30 * time.Second

// producer is the idempotent writer of one partition, with one request in flight. client.Producer does not serve here,
// because its backoff would add up to half a second to a measured pause.
type producer struct {
	run       *run
	client    *client.Client
	topic     *topic
	partition int32
	header    batch.Header
	// leader is the broker that last led the partition, and process what it was running then.
	leader  *broker
	process *node.Broker
}

func (r *run) newProducer(t *topic, partition int32) (*producer, error) {
	p := &producer{run: r, client: r.newClient(t.name + " producer"), topic: t, partition: partition}
	return p, r.retry(p.client, t, partition, func(addr string) error {
		response, err := p.client.Do(addr, wire.NewInitProducerIdRequest())
		if err != nil {
			return err
		}
		id := response.(*wire.InitProducerIdResponse)
		p.header = batch.Header{LeaderEpoch: -1, ProducerID: id.ProducerId, ProducerEpoch: id.ProducerEpoch}
		p.noteLeader()
		return id.ErrorCode.Err()
	})
}

func (p *producer) noteLeader() {
	id := p.client.Topic(p.topic.name).Partitions[p.partition].Leader
	p.leader = p.run.brokers[id-1]
	p.process = p.leader.running
}

// write appends records, and returns once they are acknowledged at the right offset. failover reports whether the
// scenario has stopped the partition's previous leader.
func (p *producer) write(count int64) (failover bool, err error) {
	t := p.topic
	encoded, err := p.encode(count)
	if err != nil {
		return false, err
	}
	var offset int64
	err = p.run.retry(p.client, t, p.partition, func(addr string) (err error) {
		offset, err = p.send(addr, encoded)
		return err
	})
	if err != nil {
		return false, err
	}
	if want := t.ends[p.partition]; offset != want {
		return false, fmt.Errorf("%s-%d: a batch was acknowledged at offset %d, want %d",
			t.name, p.partition, offset, want)
	}
	t.ends[p.partition] += count
	p.header.BaseSequence = batch.AddSequence(p.header.BaseSequence, int32(count))
	failover = p.process == nil || p.leader.running != p.process
	p.noteLeader()
	return failover, nil
}

func (p *producer) encode(count int64) ([]byte, error) {
	size, now := count*p.run.plan.Record, p.run.host.Clock.Wall().UnixMilli()
	records, free := make([]batch.Record, count), make([]byte, 0, size)
	for i := range count {
		b := p.topic.appendRecord(free, p.partition, p.topic.ends[p.partition]+i)
		records[i] = batch.Record{Timestamp: now, Key: b[:keyBytes], Value: b[keyBytes:]}
		free = b[len(b):]
	}
	return batch.Encode(make([]byte, 0, batch.HeaderSize+size), p.header, records, nil)
}

func (p *producer) send(addr string, encoded []byte) (offset int64, err error) {
	request := &wire.ProduceRequest{Acks: -1, TimeoutMs: int32(requestTimeout.Milliseconds())}
	request.TopicData = []wire.ProduceRequestTopicProduceData{{
		Name: p.topic.name, TopicId: p.client.Topic(p.topic.name).ID,
		PartitionData: []wire.ProduceRequestPartitionProduceData{{Index: p.partition, Records: encoded}},
	}}
	response, err := p.client.Do(addr, request)
	if err != nil {
		return 0, err
	}
	result := response.(*wire.ProduceResponse).Responses[0].PartitionResponses[0]
	return result.BaseOffset, result.ErrorCode.Err()
}

// retry calls attempt with the address of a partition's leader until it succeeds or gets a fatal error code. The
// backoff is a tenth of the time so far, which limits its share of a measured pause.
func (r *run) retry(c *client.Client, t *topic, partition int32, attempt func(addr string) error) error {
	const minBackoff, maxBackoff = 2 * time.Millisecond, 100 * time.Millisecond
	began := r.world.Now()
	for {
		if addr := c.Leader(t.name, partition); addr != "" {
			err := attempt(addr)
			if err == nil {
				return nil
			}
			if code, ok := errors.AsType[wire.ErrorCode](err); ok && !code.Retriable() {
				return fmt.Errorf("%s-%d: %w", t.name, partition, err)
			}
		}
		r.host.Clock.Sleep(min(max((r.world.Now()-began)/10, minBackoff), maxBackoff))
		if c.Refresh(t.name) != nil && c.Leader(t.name, partition) == "" {
			c.Turn() // another broker may know the leader
		}
	}
}
