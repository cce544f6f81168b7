package client

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
)

// KafkaJS's defaults for retries.
const (
	kafkaJSRetries   = 5
	kafkaJSRetryTime = 300 * time.Millisecond
)

// KafkaJS is an idempotent producer that retries as KafkaJS 2.2.4 does. Unlike a [Producer], it does not send the same
// batch again. Each attempt partitions the records anew, and skips the brokers that have responded to an earlier one.
// An error for one partition rewinds the sequences of the whole request. So any error can lose or repeat records
// without keys, and a broker must give none that Kafka would not.
type KafkaJS struct {
	c         *Client
	topic     string
	id        int64
	epoch     int16
	sequences map[int32]int32
	// turn is the counter of the round-robin partitioner.
	turn int
	// Errors are those of all failed requests, including the ones that a retry has hidden from the application.
	Errors []error
}

// NewKafkaJS returns a producer for one topic, with the result of InitProducerId.
func NewKafkaJS(c *Client, topic string, id int64, epoch int16) *KafkaJS {
	return &KafkaJS{c: c, topic: topic, id: id, epoch: epoch, sequences: map[int32]int32{}}
}

// Send writes records without keys, and returns the result that the application sees.
func (p *KafkaJS) Send(records []Record) (err error) {
	responded := map[string]bool{}
	for attempt := 0; ; attempt++ {
		err = p.attempt(records, responded)
		if err == nil || attempt == kafkaJSRetries {
			return err
		}
		if code, ok := err.(wire.ErrorCode); ok && !code.Retriable() {
			return err
		}
		p.c.h.Clock.Sleep(kafkaJSRetryTime << attempt)
	}
}

// attempt sends one request to each broker that has not responded yet, and returns the first error.
func (p *KafkaJS) attempt(records []Record, responded map[string]bool) (first error) {
	if err := p.c.Refresh(p.topic); err != nil {
		return err
	}
	byLeader := p.partition(records)
	for _, addr := range slices.Sorted(maps.Keys(byLeader)) {
		if responded[addr] {
			continue
		}
		err := p.produce(addr, byLeader[addr])
		responded[addr] = err == nil
		if err != nil {
			p.Errors = append(p.Errors, err)
			first = cmp.Or(first, err)
		}
	}
	return first
}

// partition assigns records to the partitions in turn, and groups those by the address of their leader.
func (p *KafkaJS) partition(records []Record) map[string]map[int32][]Record {
	byLeader := map[string]map[int32][]Record{}
	for _, r := range records {
		index := int32(p.turn % len(p.c.Topic(p.topic).Partitions))
		p.turn++
		addr := p.c.Leader(p.topic, index)
		if byLeader[addr] == nil {
			byLeader[addr] = map[int32][]Record{}
		}
		byLeader[addr][index] = append(byLeader[addr][index], r)
	}
	return byLeader
}

// produce sends one request. The sequences advance only if all its partitions succeed.
func (p *KafkaJS) produce(addr string, records map[int32][]Record) error {
	if addr == "" {
		return wire.ErrLeaderNotAvailable
	}
	indexes := slices.Sorted(maps.Keys(records))
	topic := wire.ProduceRequestTopicProduceData{Name: p.topic, TopicId: p.c.topicID(p.topic)}
	for _, i := range indexes {
		encoded := encode(records[i], batch.None, 0, p.id, p.epoch, p.sequences[i], p.c.o.Coders)
		topic.PartitionData = append(topic.PartitionData,
			wire.ProduceRequestPartitionProduceData{Index: i, Records: encoded})
	}
	m := wire.NewProduceRequest()
	m.Acks, m.TimeoutMs = -1, int32(p.c.o.Timeout.Milliseconds())
	m.TopicData = append(m.TopicData, topic)
	response, err := p.c.Do(addr, m)
	if err != nil {
		return err
	}
	for _, t := range response.(*wire.ProduceResponse).Responses {
		for _, result := range t.PartitionResponses {
			if result.ErrorCode != wire.ErrNone {
				return result.ErrorCode
			}
		}
	}
	for _, i := range indexes {
		p.sequences[i] = batch.AddSequence(p.sequences[i], int32(len(records[i])))
	}
	return nil
}
