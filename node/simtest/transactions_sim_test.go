package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

// TestTransactionsThroughFailover has transactional producers of both versions of the protocol write to several partitions
// while brokers are killed and lose their power. Each transaction is visible whole or not at all, as its producer was told, and
// none stays open.
func TestTransactionsThroughFailover(t *testing.T) {
	committed := 0
	for seed := range uint64(6) {
		x, err := runTransactionsWorld(seed)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		for _, one := range x.all {
			if one.fate == txnCommitted {
				committed++
			}
		}
	}
	if committed < 20 {
		t.Errorf("%d transactions were committed: that says little", committed)
	}
}

// txnWorld is a run.
type txnWorld struct {
	*simBrokers
	d       *sim.Draws
	all     []*txnDone
	left    int // producers that are at work
	ids     int
	version int16
}

// txnDone is a transaction and what its producer knows of it.
type txnDone struct {
	values []string
	fate   txnFate
	// asked says that its commit was asked for.
	asked bool
}

type txnFate int

const (
	txnUnknown txnFate = iota
	txnCommitted
	txnAborted
)

// txnPlaces are the partitions.
var txnPlaces = []struct {
	topic     string
	partition int32
}{{"x", 0}, {"x", 1}, {"y", 0}}

func runTransactionsWorld(seed uint64) (*txnWorld, error) {
	nodes := 3 - int(seed%3/2*2) // a third of the seeds has one node
	x := &txnWorld{version: int16(seed%2) + 1}
	x.simBrokers = newSimBrokers(seed, 40*time.Minute, nodes, node.Config{Lanes: 2, WALFileBytes: 64 << 10,
		WALFirstBytes: 64 << 10, WALMaxBytes: 256 << 10, CheckpointBytes: 16 << 10, CheckpointInterval: 200 * time.Millisecond,
		ReserveHigh: 1, ReserveLow: 1, CacheBytes: 64 << 10, SegmentBytes: 4 << 10})
	x.d = x.world.Draws("transactions")
	return x, x.drive(10*time.Second, x.run)
}

func (x *txnWorld) run() error {
	x.c.SetReplicas(int16(len(x.brokers)))
	for topic, partitions := range map[string]int32{"x": 2, "y": 1} {
		if err := x.createTopic(topic, partitions); err != nil {
			return err
		}
	}
	for i := range 4 {
		x.left++
		x.h.Tasks.Go("producer", func() {
			x.produce(i)
			x.left--
		})
	}
	for x.left > 0 {
		x.h.Clock.Sleep(time.Duration(x.d.Skewed(50, 3000)) * time.Millisecond)
		i := int(x.d.Below(int64(len(x.brokers))))
		x.brokers[i].Crash(sim.Pick(x.d, sim.Kill, sim.Power))
		x.h.Clock.Sleep(time.Duration(x.d.Skewed(1, 2000)) * time.Millisecond)
		x.boot(i)
		x.h.Clock.Sleep(time.Duration(x.d.Skewed(100, 5000)) * time.Millisecond)
	}
	return x.check()
}

// txnProducer is one instance of a producer.
type txnProducer struct {
	*txnWorld
	c           *client.Client
	id          string
	coordinator string
	producer    int64
	epoch       int16
	next        map[int]int32 // sequence numbers, by place
	second      bool
	joined      map[int]bool
}

var errTxnOver = errors.New("the transaction is over")

// produce is the life of a producer: two of them share a transactional id.
func (x *txnWorld) produce(i int) {
	second := x.version == 2 && i%2 == 0
	version := func(key, low, high int16) int16 {
		if key == wire.KeyAddPartitionsToTxn {
			return 3 // the later ones are for brokers
		}
		if most, ok := map[int16]int16{wire.KeyProduce: 11, wire.KeyEndTxn: 4, wire.KeyInitProducerId: 4}[key]; ok && !second {
			return min(high, most)
		}
		return high
	}
	p := &txnProducer{txnWorld: x, id: fmt.Sprint("id-", i%3), second: second, producer: -1, epoch: -1}
	p.c = client.New(x.h, client.Options{Name: fmt.Sprint("p", i), Brokers: x.listens, Timeout: 5 * time.Second, Version: version, Violated: x.world.Fail})
	defer p.c.Close()
	for range 12 {
		if p.producer < 0 {
			if err := p.init(); err != nil {
				continue
			}
		}
		one := &txnDone{}
		x.all = append(x.all, one)
		if err := p.transact(one); err != nil {
			p.producer, p.epoch = -1, -1 // a new instance goes on
		}
	}
}

// ask repeats a request to the coordinator until it gets an answer that says something.
func (p *txnProducer) ask(m func() wire.Message, code func(wire.Message) wire.ErrorCode) (wire.Message, error) {
	for end := p.h.Clock.Now().Add(2 * time.Minute); p.h.Clock.Now() < end; p.h.Clock.Sleep(50 * time.Millisecond) {
		if p.coordinator == "" {
			q := wire.NewFindCoordinatorRequest()
			q.KeyType, q.CoordinatorKeys = 1, []string{p.id}
			a, err := p.c.Do(p.c.Any(), q)
			if err != nil {
				continue
			}
			if f := a.(*wire.FindCoordinatorResponse).Coordinators[0]; f.ErrorCode == wire.ErrNone {
				p.coordinator = fmt.Sprint(f.Host, ":", f.Port)
			} else {
				p.c.Turn()
				continue
			}
		}
		a, err := p.c.Do(p.coordinator, m())
		if err != nil {
			p.coordinator = ""
			continue
		}
		switch c := code(a); c {
		case wire.ErrNone:
			return a, nil
		case wire.ErrNotCoordinator, wire.ErrCoordinatorNotAvailable, wire.ErrCoordinatorLoadInProgress:
			p.coordinator = ""
		case wire.ErrConcurrentTransactions:
		default:
			return a, c
		}
	}
	p.world.Fail(fmt.Errorf("%s: the coordinator does not answer for two minutes", p.id))
	return nil, errTxnOver
}

func (p *txnProducer) init() error {
	a, err := p.ask(func() wire.Message {
		q := wire.NewInitProducerIdRequest()
		q.TransactionalId, q.TransactionTimeoutMs = &p.id, 20_000
		return q
	}, func(m wire.Message) wire.ErrorCode { return m.(*wire.InitProducerIdResponse).ErrorCode })
	if err == nil {
		r := a.(*wire.InitProducerIdResponse)
		p.producer, p.epoch, p.next = r.ProducerId, r.ProducerEpoch, map[int]int32{}
	}
	return err
}

func (p *txnProducer) transact(one *txnDone) error {
	p.joined = map[int]bool{}
	for range p.d.Below(6) + 1 {
		at := int(p.d.Below(int64(len(txnPlaces))))
		p.ids++
		value := fmt.Sprint("v", p.ids)
		one.values = append(one.values, value)
		if err := p.write(at, value); err != nil {
			return err
		}
	}
	commit := p.d.Chance(0.7)
	one.asked = commit
	a, err := p.ask(func() wire.Message {
		return &wire.EndTxnRequest{TransactionalId: p.id, ProducerId: p.producer, ProducerEpoch: p.epoch, Committed: commit}
	}, func(m wire.Message) wire.ErrorCode { return m.(*wire.EndTxnResponse).ErrorCode })
	if err != nil {
		return err
	}
	one.fate = txnAborted
	if commit {
		one.fate = txnCommitted
	}
	r := a.(*wire.EndTxnResponse)
	if p.second {
		if r.ProducerEpoch != p.epoch || r.ProducerId != p.producer {
			p.next = map[int]int32{}
		}
		p.producer, p.epoch = r.ProducerId, r.ProducerEpoch
	}
	return nil
}

// write sends a record until it is acknowledged or the transaction cannot go on.
func (p *txnProducer) write(at int, value string) error {
	place := txnPlaces[at]
	if !p.second && !p.joined[at] {
		_, err := p.ask(func() wire.Message {
			return &wire.AddPartitionsToTxnRequest{V3AndBelowTransactionalId: p.id, V3AndBelowProducerId: p.producer, V3AndBelowProducerEpoch: p.epoch,
				V3AndBelowTopics: []wire.AddPartitionsToTxnRequestTopic{{Name: place.topic, Partitions: []int32{place.partition}}}}
		}, func(m wire.Message) wire.ErrorCode {
			return m.(*wire.AddPartitionsToTxnResponse).ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode
		})
		if err != nil {
			return err
		}
		p.joined[at] = true
	}
	h := batch.Header{LeaderEpoch: -1, ProducerID: p.producer, ProducerEpoch: p.epoch, BaseSequence: p.next[at], Attributes: batch.TransactionalBit}
	b, err := batch.Encode(nil, h, []batch.Record{{Timestamp: p.h.Clock.Wall().UnixMilli(), Value: []byte(value)}}, nil)
	if err != nil {
		return err
	}
	for end := p.h.Clock.Now().Add(2 * time.Minute); p.h.Clock.Now() < end; p.h.Clock.Sleep(50 * time.Millisecond) {
		if p.c.Refresh(place.topic) != nil {
			continue
		}
		q := wire.NewProduceRequest()
		q.Acks, q.TimeoutMs, q.TransactionalId = -1, 5000, &p.id
		q.TopicData = []wire.ProduceRequestTopicProduceData{{Name: place.topic, TopicId: p.c.Topic(place.topic).ID,
			PartitionData: []wire.ProduceRequestPartitionProduceData{{Index: place.partition, Records: slices.Clone(b)}}}}
		a, err := p.c.Do(p.c.Leader(place.topic, place.partition), q)
		if err != nil {
			continue
		}
		switch code := a.(*wire.ProduceResponse).Responses[0].PartitionResponses[0].ErrorCode; code {
		case wire.ErrNone:
			p.next[at]++
			return nil
		case wire.ErrInvalidProducerEpoch, wire.ErrInvalidTxnState, wire.ErrTransactionAbortable, wire.ErrInvalidProducerIdMapping,
			wire.ErrOutOfOrderSequenceNumber, wire.ErrProducerFenced:
			return code
		}
	}
	p.world.Fail(fmt.Errorf("%s: a record is not taken for two minutes", p.id))
	return errTxnOver
}

// check waits until no transaction is open, and compares what is visible with what the producers know.
func (x *txnWorld) check() error {
	visible := map[string]int{}
	for _, place := range txnPlaces {
		values, err := x.read(place.topic, place.partition)
		if err != nil {
			return err
		}
		for _, v := range values {
			visible[v]++
		}
	}
	for i, one := range x.all {
		seen := 0
		for _, v := range one.values {
			if visible[v] > 1 {
				return fmt.Errorf("%s is there %d times", v, visible[v])
			}
			seen += visible[v]
		}
		n := len(one.values)
		switch {
		case one.fate == txnCommitted && seen < n:
			return fmt.Errorf("transaction %d was committed, and %d of %d records are visible: %s", i, seen, n, strings.Join(one.values, " "))
		case one.fate == txnAborted && seen > 0, !one.asked && seen > 0:
			return fmt.Errorf("transaction %d was not committed, and %d of %d records are visible", i, seen, n)
		case seen > 0 && seen < n:
			return fmt.Errorf("transaction %d is torn: %d of %d records are visible", i, seen, n)
		}
	}
	return nil
}

// read returns the committed values of a partition whose transactions have all ended.
func (x *txnWorld) read(topic string, partition int32) (values []string, err error) {
	offset := int64(0)
	for end := x.h.Clock.Now().Add(3 * time.Minute); ; x.h.Clock.Sleep(10 * time.Millisecond) {
		if x.h.Clock.Now() > end {
			return nil, fmt.Errorf("a transaction stays open: %s-%d can be read up to %d: %w", topic, partition, offset, err)
		}
		if err = x.c.Refresh(topic); err != nil {
			continue
		}
		q := wire.NewFetchRequest()
		q.IsolationLevel, q.MaxBytes, q.MaxWaitMs, q.SessionEpoch = 1, int32(x.d.Skewed(1, 3000)), 100, -1
		part := wire.NewFetchRequestPartition()
		part.Partition, part.FetchOffset, part.PartitionMaxBytes = partition, offset, q.MaxBytes
		q.Topics = []wire.FetchRequestTopic{{Topic: topic, TopicId: x.c.Topic(topic).ID, Partitions: []wire.FetchRequestPartition{part}}}
		a, failed := x.c.Do(x.c.Leader(topic, partition), q)
		if err = failed; err != nil {
			continue
		}
		p := &a.(*wire.FetchResponse).Responses[0].Partitions[0]
		if p.ErrorCode != wire.ErrNone {
			err = p.ErrorCode
			continue
		}
		got, next, failed := committedIn(p, offset)
		if failed != nil {
			return nil, failed
		}
		if values, offset = append(values, got...), next; offset == p.HighWatermark {
			return values, nil
		}
	}
}

// committedIn filters an answer as Kafka's Java client does.
func committedIn(p *wire.FetchResponsePartitionData, offset int64) (values []string, next int64, err error) {
	waiting, ignored := slices.Clone(p.AbortedTransactions), map[int64]bool{}
	slices.SortFunc(waiting, func(a, b wire.FetchResponseAbortedTransaction) int { return int(a.FirstOffset - b.FirstOffset) })
	next = offset
	err = batch.Batches(p.Records.Bytes(), func(h *batch.Header, one []byte) error {
		for len(waiting) > 0 && waiting[0].FirstOffset <= h.LastOffset() {
			ignored[waiting[0].ProducerId], waiting = true, waiting[1:]
		}
		next = h.LastOffset() + 1
		if h.Control() {
			if m, ok := batch.Marker(one, batch.NewCoders()); ok && !m.Commit {
				delete(ignored, h.ProducerID)
			}
			return nil
		}
		records, err := batch.Read(one, batch.NewCoders(), 0)
		if err != nil || ignored[h.ProducerID] {
			return err
		}
		var r batch.Record
		for records.Next(&r) {
			if r.Offset >= offset {
				values = append(values, string(r.Value))
			}
		}
		return records.Err()
	})
	return values, next, err
}
