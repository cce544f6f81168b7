package trial

import (
	"errors"
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// This file has the requests and steps that several procedures use. They write only to partition 0 of a topic.

// request sends q, and passes the response to check.
func request[R wire.Message](c *client.Client, addr string, q wire.Message, check func(R) error) error {
	response, err := c.Do(addr, q)
	if err != nil {
		return err
	}
	return check(response.(R))
}

// query is a step that sends q to any broker.
func query[R wire.Message](r *round, q wire.Message, check func(R) error) {
	r.step(wire.Name(q.APIKey()), func() error { return request(r.c, r.c.Any(), q, check) })
}

// leader returns the address of a topic's leader, if that broker has the round's changes.
func (r *round) leader(topic string) (string, error) {
	if err := r.c.Refresh(topic); err != nil {
		return "", err
	}
	addr := r.c.Leader(topic, 0)
	return addr, r.current(addr)
}

// atLeader is a step whose attempts get the address of the leader of the round's topic.
func (r *round) atLeader(what string, attempt func(addr string) error) {
	r.step(what, func() error {
		addr, err := r.leader(r.name)
		if err != nil {
			return err
		}
		return attempt(addr)
	})
}

// atCoordinator is a step whose attempts get the address of the round's group or transaction coordinator.
func (r *round) atCoordinator(keyType int8, what string, attempt func(addr string) error) {
	q := &wire.FindCoordinatorRequest{KeyType: keyType, CoordinatorKeys: []string{r.name}}
	r.step(what, func() error {
		return request(r.c, r.c.Any(), q, func(a *wire.FindCoordinatorResponse) error {
			found := a.Coordinators[0]
			addr := fmt.Sprint(found.Host, ":", found.Port)
			if err := errors.Join(found.ErrorCode.Err(), r.current(addr)); err != nil {
				return err
			}
			return attempt(addr)
		})
	})
}

// The key types of FindCoordinator.
const (
	groupKey int8 = iota
	transactionKey
)

func (r *round) createTopic(name string, partitions int32, configs ...string) (id wire.UUID) {
	r.change("create "+name, func() (err error) {
		id, err = r.c.MakeTopic(name, partitions, false, configs...)
		return err
	})
	return id
}

// setConfigs sets configs of a resource, given as alternating names and values.
func (r *round) setConfigs(kind catalog.ResourceType, resource string, configs ...string) {
	r.change(fmt.Sprintf("set %q of %q", configs, resource), func() error { return alterConfigs(r.c, kind, resource, configs...) })
}

// alterConfigs sends one request that sets configs, given as alternating names and values.
func alterConfigs(c *client.Client, kind catalog.ResourceType, resource string, configs ...string) error {
	one := wire.IncrementalAlterConfigsRequestAlterConfigsResource{ResourceType: int8(kind), ResourceName: resource}
	for pair := range slices.Chunk(configs, 2) {
		one.Configs = append(one.Configs, wire.IncrementalAlterConfigsRequestAlterableConfig{
			Name: pair[0], Value: &pair[1],
		})
	}
	q := wire.NewIncrementalAlterConfigsRequest()
	q.Resources = append(q.Resources, one)
	return request(c, c.Any(), q, func(a *wire.IncrementalAlterConfigsResponse) error {
		return a.Responses[0].ErrorCode.Err()
	})
}

// newProducer returns the header of a new idempotent producer's first batch.
func (r *round) newProducer() batch.Header {
	h, q := batch.Header{LeaderEpoch: -1}, wire.NewInitProducerIdRequest()
	q.TransactionalId = nil
	query(r, q, func(a *wire.InitProducerIdResponse) error {
		h.ProducerID, h.ProducerEpoch = a.ProducerId, a.ProducerEpoch
		return a.ErrorCode.Err()
	})
	return h
}

// records returns n records with random values.
func (r *round) records(n int) []batch.Record {
	records := make([]batch.Record, n)
	for i := range records {
		records[i] = batch.Record{
			Timestamp: r.t.host.Clock.Wall().UnixMilli(), Value: fmt.Appendf(nil, "%016x", r.d.Uint64()),
		}
	}
	return records
}

// produceRequest returns the request that sends a batch to the round's topic with acks=all.
func (r *round) produceRequest(h batch.Header, records []batch.Record) (*wire.ProduceRequest, error) {
	for i := range records {
		records[i].Offset = int64(i)
	}
	b, err := batch.Encode(nil, h, records, r.t.coders)
	if err != nil {
		return nil, err
	}
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs = -1, 2000
	q.TopicData = []wire.ProduceRequestTopicProduceData{{
		Name: r.name, TopicId: r.c.Topic(r.name).ID, PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: b}},
	}}
	return q, nil
}

// produce sends a batch to the round's topic with acks=all, and sets the offsets of its records.
func (r *round) produce(addr string, h batch.Header, records []batch.Record) error {
	q, err := r.produceRequest(h, records)
	if err != nil {
		return err
	}
	return request(r.c, addr, q, func(a *wire.ProduceResponse) error {
		result := a.Responses[0].PartitionResponses[0]
		for i := range records {
			records[i].Offset += result.BaseOffset
		}
		return result.ErrorCode.Err()
	})
}

// write appends a batch to the round's topic exactly once, with a random codec. It returns the records with their
// offsets.
func (r *round) write(what string, records ...batch.Record) []batch.Record {
	h := r.newProducer()
	h.Attributes = int16(r.d.Below(int64(batch.Zstd) + 1))
	r.atLeader("produce "+what, func(addr string) error { return r.produce(addr, h, records) })
	return records
}

// writeRefused sends a batch that the round's topic must reject with the given code.
func (r *round) writeRefused(what string, want wire.ErrorCode, records ...batch.Record) {
	h := batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
	r.atLeader("produce "+what, func(addr string) error { return mustRefuse(r.produce(addr, h, records), want) })
}

// read is a step that passes the contents of a topic to check.
func (r *round) read(topic string, check func(*contents) error) {
	r.step("read "+topic, func() error {
		x, err := readContents(r.c, client.TopicPartition{Topic: topic})
		if err != nil {
			return err
		}
		return r.unlessCorrupt(check(&x))
	})
}

// unlessCorrupt makes a violation retriable while a disk may return corrupt data: no checksum covers a batch's offset.
func (r *round) unlessCorrupt(err error) error {
	suspect := r.t.exempt(checks.ExemptCorruptLookup, slices.ContainsFunc(r.t.brokers, (*broker).mayServeCorruption))
	if err != nil && suspect {
		return errors.New(err.Error())
	}
	return err
}

// expectRecords checks that a topic has the given values at their offsets.
func (r *round) expectRecords(topic string, records []batch.Record) {
	r.read(topic, func(x *contents) error {
		for _, want := range records {
			got := within(x.all, want.Offset, want.Offset+1)
			if len(got) != 1 || string(got[0].Value) != string(want.Value) {
				return violation("offset %d has %v, want the value %q", want.Offset, got, want.Value)
			}
		}
		return nil
	})
}

// commit commits an offset of the round's topic for its group, at the coordinator with the given address.
func (r *round) commit(addr string, id wire.UUID, offset int64, metadata string) error {
	p := wire.NewOffsetCommitRequestPartition()
	p.CommittedOffset, p.CommittedMetadata = offset, &metadata
	q := wire.NewOffsetCommitRequest()
	q.GroupId = r.name
	q.Topics = []wire.OffsetCommitRequestTopic{{Name: r.name, TopicId: id, Partitions: []wire.OffsetCommitRequestPartition{p}}}
	return request(r.c, addr, q, func(a *wire.OffsetCommitResponse) error {
		return a.Topics[0].Partitions[0].ErrorCode.Err()
	})
}

// describeProducers returns the last sequence number of each producer of the round's topic, by producer id.
func (r *round) describeProducers(addr string) (sequences map[int64]int32, err error) {
	q := &wire.DescribeProducersRequest{
		Topics: []wire.DescribeProducersRequestTopicRequest{{Name: r.name, PartitionIndexes: []int32{0}}},
	}
	sequences = map[int64]int32{}
	return sequences, request(r.c, addr, q, func(a *wire.DescribeProducersResponse) error {
		result := a.Topics[0].Partitions[0]
		for _, p := range result.ActiveProducers {
			sequences[p.ProducerId] = p.LastSequence
		}
		return result.ErrorCode.Err()
	})
}
