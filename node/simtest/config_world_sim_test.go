package simtest_test

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"millrace/internal/base/level"
	"millrace/internal/table/iceberg"
	"millrace/internal/testkit/buckettest"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/batch"
	"millrace/partition/explain"
)

// configWorld is a simulated cluster in which a test changes configs and observes the effect through the protocol.
type configWorld struct {
	*simBrokers
	bucket buckettest.Memory
	tables tableBucket
	// set changes the config under test.
	set func(value string)
	// externalCatalog has t's table, unless it is nil.
	externalCatalog iceberg.Catalog
}

// abort is the panic with which a step of a test in a configWorld fails.
type abort struct{ error }

// runConfigWorld starts brokers with the properties and runs a test. Background work is frequent unless the properties say otherwise.
func runConfigWorld(nodes int, properties map[string]string, run func(*configWorld)) error {
	return runConfigWorldAt(level.Newest, nodes, properties, run)
}

func runConfigWorldAt(at level.Level, nodes int, properties map[string]string, run func(*configWorld)) error {
	return runSeededConfigWorld(1, at, nodes, properties, run)
}

func runSeededConfigWorld(
	seed uint64, at level.Level, nodes int, properties map[string]string, run func(*configWorld),
) error {
	all := map[string]string{
		"log.retention.check.interval.ms": "1000", "log.cleaner.backoff.ms": "1000", "offsets.retention.check.interval.ms": "1000",
		"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
	}
	maps.Copy(all, properties)
	x := &configWorld{}
	c := node.Config{
		Lanes: 1, CheckpointInterval: time.Second, WALFirstBytes: 64 << 10, WALFileBytes: 4 << 20, Properties: all, Level: at,
		SchemaDecoder: parseOrderSchema, Tables: x.tables.backend(),
	}
	if all[config.RemoteURL] != "" {
		c.Bucket = &x.bucket
	}
	x.simBrokers = newSimBrokers(seed, 2*time.Hour, nodes, c)
	return x.drive(10*time.Second, func() (err error) {
		defer func() {
			switch r := recover().(type) {
			case nil:
			case abort:
				err = r.error
			default:
				panic(r)
			}
		}()
		run(x)
		return nil
	})
}

func (x *configWorld) must(err error) {
	if err != nil {
		panic(abort{err})
	}
}

func (x *configWorld) want(ok bool, format string, args ...any) {
	if !ok {
		panic(abort{fmt.Errorf(format, args...)})
	}
}

func (x *configWorld) wantCode(what string, got error, want wire.ErrorCode) {
	x.want(errors.Is(got, want), "%s: got %v, want %v", what, got, want)
}

// await polls a condition for five simulated minutes.
func (x *configWorld) await(what string, holds func() bool) {
	for deadline := x.h.Clock.Now().Add(5 * time.Minute); !holds(); x.h.Clock.Sleep(250 * time.Millisecond) {
		x.want(x.h.Clock.Now() < deadline, "waited in vain until %s", what)
	}
}

func (x *configWorld) ask(addr string, q wire.Message) (a wire.Message) {
	x.must(x.eventually("a request", func() (err error) {
		a, err = x.c.Do(addr, q)
		return err
	}))
	return a
}

// tryAlter sets one config of a resource.
func (x *configWorld) tryAlter(kind catalog.ResourceType, resource, name, value string) error {
	q := wire.NewIncrementalAlterConfigsRequest()
	q.Resources = []wire.IncrementalAlterConfigsRequestAlterConfigsResource{{ResourceType: int8(kind), ResourceName: resource,
		Configs: []wire.IncrementalAlterConfigsRequestAlterableConfig{{Name: name, Value: &value}}}}
	return x.eventually("set "+name+"="+value, func() error {
		a, err := x.c.Do(x.c.Any(), q)
		if err != nil {
			return err
		}
		r := a.(*wire.IncrementalAlterConfigsResponse).Responses[0]
		if r.ErrorCode != wire.ErrNone && r.ErrorMessage != nil {
			return fmt.Errorf("%w (%s)", r.ErrorCode, *r.ErrorMessage)
		}
		return r.ErrorCode.Err()
	})
}

// alter sets one config, and gives all brokers time to learn of it.
func (x *configWorld) alter(kind catalog.ResourceType, resource, name, value string) {
	x.must(x.tryAlter(kind, resource, name, value))
	x.h.Clock.Sleep(200 * time.Millisecond)
}

// configureTopic sets configs of the topic t, given as names and values.
func (x *configWorld) configureTopic(configs ...string) {
	for i := 0; i < len(configs); i += 2 {
		x.alter(catalog.ResourceTopic, "t", configs[i], configs[i+1])
	}
}

// record has the current time, and a value of the given size. A negative size makes a tombstone.
func (x *configWorld) record(key string, size int) batch.Record {
	r := batch.Record{Timestamp: x.h.Clock.Wall().UnixMilli(), Key: []byte(key)}
	if size >= 0 {
		r.Value = make([]byte, size)
	}
	return r
}

var plainBatch = batch.Header{LeaderEpoch: -1, ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: -1}

// tryProduce appends one batch to a partition of the topic t, and returns its base offset.
func (x *configWorld) tryProduce(index int32, h batch.Header, records ...batch.Record) (int64, error) {
	for i := range records {
		records[i].Offset = int64(i)
	}
	b, err := batch.Encode(nil, h, records, nil)
	if err != nil {
		return 0, err
	}
	if err := x.c.Refresh("t"); err != nil {
		return 0, err
	}
	q := wire.NewProduceRequest()
	q.Acks, q.TimeoutMs = -1, 5000
	q.TopicData = []wire.ProduceRequestTopicProduceData{{Name: "t", TopicId: x.c.Topic("t").ID,
		PartitionData: []wire.ProduceRequestPartitionProduceData{{Index: index, Records: b}}}}
	a, err := x.c.Do(x.c.Leader("t", index), q)
	if err != nil {
		return 0, err
	}
	r := a.(*wire.ProduceResponse).Responses[0].PartitionResponses[0]
	return r.BaseOffset, r.ErrorCode.Err()
}

// produceTo is tryProduce for a batch that must be accepted.
func (x *configWorld) produceTo(index int32, records ...batch.Record) (offset int64) {
	x.must(x.eventually("produce", func() (err error) {
		offset, err = x.tryProduce(index, plainBatch, records...)
		return err
	}))
	return offset
}

func (x *configWorld) produce(records ...batch.Record) int64 { return x.produceTo(0, records...) }

// explainAt asks the leader of a partition of t what is stored at an offset.
func (x *configWorld) explainAt(index int32, offset int64) (e explain.Explanation) {
	q := wire.NewDescribeLogDirsRequest()
	q.Topics = []wire.DescribeLogDirsRequestDescribableLogDirTopic{{Topic: "t", Partitions: []int32{index}}}
	q.MillraceExplain = binary.BigEndian.AppendUint64(nil, uint64(offset))
	x.must(json.Unmarshal(x.ask(x.c.Leader("t", index), q).(*wire.DescribeLogDirsResponse).MillraceExplained, &e))
	return e
}

// holds reports whether a partition of t has a record at the offset.
func (x *configWorld) holds(index int32, offset int64) bool {
	return x.explainAt(index, offset).State == "there"
}

// roll closes the active segment of a partition of t, which must have segment.ms=1000.
func (x *configWorld) roll(index int32) {
	x.h.Clock.Sleep(2 * time.Second)
	x.produceTo(index, x.record("roll", 1))
}

// heartbeat is that of a member of the consumer group g. Epoch 0 joins.
func (x *configWorld) heartbeat(member string, epoch int32) *wire.ConsumerGroupHeartbeatResponse {
	q := wire.NewConsumerGroupHeartbeatRequest()
	q.GroupId, q.MemberId, q.MemberEpoch = "g", member, epoch
	if epoch == 0 {
		q.RebalanceTimeoutMs, q.SubscribedTopicNames = 60_000, []string{"t"}
		q.TopicPartitions = []wire.ConsumerGroupHeartbeatRequestTopicPartitions{}
	}
	return askCoordinator(x, q, func(a *wire.ConsumerGroupHeartbeatResponse) wire.ErrorCode { return a.ErrorCode })
}

// configureGroup sets configs of the group g, given as names and values.
func (x *configWorld) configureGroup(configs ...string) {
	for i := 0; i < len(configs); i += 2 {
		x.alter(catalog.ResourceGroup, "g", configs[i], configs[i+1])
	}
}

// askCoordinator sends a request to the coordinator of g until code finds no error in the response.
func askCoordinator[R wire.Message](x *configWorld, q wire.Message, code func(R) wire.ErrorCode) (a R) {
	x.must(x.eventually("heartbeat", func() error {
		addr, err := x.c.Coordinator("g")
		if err != nil {
			return err
		}
		a = x.ask(addr, q).(R)
		return code(a).Err()
	}))
	return a
}
