package trial

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// oldPartition is the only partition of a topic in an old cluster, with one idempotent producer.
type oldPartition struct {
	topic string
	id    wire.UUID
	// header is that of the producer's next batch, and last is its previous batch.
	header batch.Header
	last   oldBatch
	// keys are those of the acknowledged records, by offset. bytes is the size of their batches.
	keys  map[int64]string
	bytes int64
}

// oldBatch is an encoded batch with one record.
type oldBatch struct {
	key     string
	encoded []byte
}

// createPartition creates a topic on the brokers 1 to 3. configs are alternating names and values.
func (x *oldCluster) createPartition(name string, configs ...string) *oldPartition {
	p := &oldPartition{topic: name, keys: map[int64]string{}}
	topic := wire.CreateTopicsRequestCreatableTopic{
		Name: name, NumPartitions: -1, ReplicationFactor: -1,
		Assignments: []wire.CreateTopicsRequestCreatableReplicaAssignment{{BrokerIds: []int32{1, 2, 3}}},
	}
	for pair := range slices.Chunk(configs, 2) {
		config := wire.CreateTopicsRequestCreatableTopicConfig{Name: pair[0], Value: &pair[1]}
		topic.Configs = append(topic.Configs, config)
	}
	create := wire.NewCreateTopicsRequest()
	create.Topics = append(create.Topics, topic)
	x.ask("create "+name, func() error {
		return request(x.c, x.c.Any(), create, func(a *wire.CreateTopicsResponse) error {
			if code := a.Topics[0].ErrorCode; code != wire.ErrTopicAlreadyExists {
				return code.Err()
			}
			return nil
		})
	})
	x.ask("look up "+name, func() (err error) {
		p.id, err = x.c.TopicID(x.c.Any(), name)
		return err
	})
	q := wire.NewInitProducerIdRequest()
	q.TransactionalId = nil
	x.ask("get a producer id", func() error {
		return request(x.c, x.c.Any(), q, func(a *wire.InitProducerIdResponse) error {
			p.header = batch.Header{LeaderEpoch: -1, ProducerID: a.ProducerId, ProducerEpoch: a.ProducerEpoch}
			return a.ErrorCode.Err()
		})
	})
	return p
}

// ask is await for requests. After an error, the client turns to another broker.
func (x *oldCluster) ask(what string, attempt func() error) {
	x.await(what, func() error {
		err := attempt()
		if err != nil {
			x.c.Turn()
		}
		return err
	})
}

// atLeader is ask for attempts that need a partition's leader.
func (x *oldCluster) atLeader(p *oldPartition, what string, attempt func(*broker) error) {
	x.ask(p.topic+": "+what, func() error {
		b, err := x.leader(p)
		if err != nil {
			return err
		}
		return attempt(b)
	})
}

func (x *oldCluster) leader(p *oldPartition) (*broker, error) {
	if err := x.c.Refresh(p.topic); err != nil {
		return nil, err
	}
	for _, b := range x.site.own {
		if b.addr() == x.c.Leader(p.topic, 0) {
			return b, nil
		}
	}
	return nil, wire.ErrLeaderNotAvailable
}

func (x *oldCluster) encode(h batch.Header, key string, size int) oldBatch {
	record := batch.Record{Timestamp: x.t.host.Clock.Wall().UnixMilli(), Key: []byte(key), Value: make([]byte, size)}
	encoded, err := batch.Encode(nil, h, []batch.Record{record}, x.t.coders)
	if err != nil {
		panic(err) // only a codec can fail, and h has none
	}
	return oldBatch{key, encoded}
}

// next returns the producer's next batch, whose record has a unique key.
func (x *oldCluster) next(p *oldPartition, size int) oldBatch {
	p.last = x.encode(p.header, fmt.Sprint("sequence ", p.header.BaseSequence), size)
	p.header.BaseSequence = batch.AddSequence(p.header.BaseSequence, 1)
	return p.last
}

func (x *oldCluster) write(p *oldPartition, size int) { x.produce(p, x.next(p, size)) }

// fill writes about that many bytes.
func (x *oldCluster) fill(p *oldPartition, bytes int) {
	for range bytes / oldBatchBytes {
		x.write(p, oldBatchBytes)
	}
}

// repeatLastWrite checks that a partition still recognizes the producer's last batch (A5).
func (x *oldCluster) repeatLastWrite(p *oldPartition) {
	want := len(p.keys)
	x.produce(p, p.last)
	if len(p.keys) != want {
		x.violate(checks.A5, "%s: a retry of %q got a new offset", p.topic, p.last.key)
	}
}

// produce sends batches in one request, until all are acknowledged.
func (x *oldCluster) produce(p *oldPartition, batches ...oldBatch) {
	x.atLeader(p, "produce", func(b *broker) error { return x.send(b.addr(), p, batches...) })
}

func (x *oldCluster) send(addr string, p *oldPartition, batches ...oldBatch) error {
	topic := wire.ProduceRequestTopicProduceData{Name: p.topic, TopicId: p.id}
	for _, b := range batches {
		topic.PartitionData = append(topic.PartitionData, wire.ProduceRequestPartitionProduceData{Records: b.encoded})
	}
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs = -1, 1000
	q.TopicData = append(q.TopicData, topic)
	return request(x.c, addr, q, func(a *wire.ProduceResponse) error {
		var failure error
		for i, result := range a.Responses[0].PartitionResponses {
			key, known := batches[i].key, p.keys[result.BaseOffset]
			switch {
			case result.ErrorCode == wire.ErrOutOfOrderSequenceNumber:
				return checks.A5.Errorf("%q: %w", key, result.ErrorCode)
			case result.ErrorCode != wire.ErrNone:
				failure = cmp.Or(failure, result.ErrorCode.Err())
			case known == "":
				p.keys[result.BaseOffset] = key
				p.bytes += int64(len(batches[i].encoded))
			case known != key:
				return checks.A5.Errorf("%q and %q both got offset %d", known, key, result.BaseOffset)
			}
		}
		return failure
	})
}

// compareRecords checks that a consumer of committed records gets exactly the acknowledged ones (A5).
func (x *oldCluster) compareRecords(p *oldPartition) {
	x.ask("read "+p.topic, func() error {
		read, err := readContents(x.c, client.TopicPartition{Topic: p.topic})
		if err := cmp.Or(err, differs("the last stable offset", read.stable, read.end)); err != nil {
			return err
		}
		if p == x.aged && read.start < x.plan.Offset {
			return checks.A5.Errorf("got the log start %d, want at least %d", read.start, x.plan.Offset)
		}
		missing := maps.Clone(p.keys)
		for _, r := range read.committed {
			if want, acknowledged := missing[r.Offset]; !acknowledged || want != string(r.Key) {
				return checks.A5.Errorf("offset %d: got the key %q, want %q", r.Offset, r.Key, want)
			}
			delete(missing, r.Offset)
		}
		maps.DeleteFunc(missing, func(_ int64, key string) bool { return key == overwrittenKey })
		return checks.A5.Wrap(differs("missing records", len(missing), 0))
	})
}

// awaitInSync waits until a partition's leader reports all replicas as in sync.
func (x *oldCluster) awaitInSync(p *oldPartition) {
	x.atLeader(p, "wait for the ISR", func(b *broker) error {
		got, err := (&outagePartition{topic: p.topic}).describe(x.c, b.addr())
		return cmp.Or(err, differs("replicas in sync", len(got.IsrNodes), len(got.ReplicaNodes)))
	})
}
