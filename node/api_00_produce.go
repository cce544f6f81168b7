package node

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
)

// produce appends record batches.
//
// Versions: 3 is the first that is served (record batches of format 2); 5 answers the log start; 7 allows zstd; 8 names
// the records at fault; 9 has tagged fields; 10 tells the leader after NOT_LEADER_OR_FOLLOWER, and where it is; 13 names
// topics by id. acks=0 is not answered, and a batch that is refused closes the connection, as in Kafka; acks=1 is answered
// when the batches are durable here, acks=-1 when they are applied, which is after they are durable on a majority. What
// became of a batch that has not been committed when the time is over, or when the leadership is lost, is not known: REQUEST_TIMED_OUT.
//
// Transactional batches join their transaction first, see joinBatches. Below the level that has transactions they are refused
// with INVALID_TXN_STATE, which is what Kafka says to a batch outside a transaction. In a request without a transactional id
// they are what nobody is authorized to send.
//
// begin runs in the read task and fixes the order; the second stage waits.
func (b *Broker) produce(c *call, q *wire.ProduceRequest) func() wire.Message {
	b.quotas.chargeProduce(c)
	p := &producing{call: c, request: q, acks: q.Acks, image: b.set.Catalog()}
	p.deadline = c.Arrived.Add(max(time.Duration(q.TimeoutMs)*time.Millisecond, leastProduceTimeout))
	n := 0
	for i := range q.TopicData {
		n += len(q.TopicData[i].PartitionData)
	}
	p.parts = make([]produced, 0, n)
	p.topics = make([]wire.ProduceResponseTopicProduceResponse, 0, len(q.TopicData))
	if q.TransactionalId != nil && !c.free() && hasTransactional(q) {
		p.denied = c.denied(onTransactions(access.Write, *q.TransactionalId))
	}
	if b.transactional() && q.TransactionalId != nil && p.denied == wire.ErrNone {
		p.joins = b.joinBatches(p)
	}
	q.TopicData = slices.DeleteFunc(q.TopicData, func(t wire.ProduceRequestTopicProduceData) bool { return len(t.PartitionData) == 0 })
	for i := range q.TopicData {
		p.begin(&q.TopicData[i])
		p.topics = append(p.topics, wire.ProduceResponseTopicProduceResponse{Name: q.TopicData[i].Name, TopicId: q.TopicData[i].TopicId})
	}
	return p.finish
}

// leastProduceTimeout is how long an acknowledgement is waited for at least. Kafka answers acks=1 and a partition without
// followers whatever the timeout says, since it waits for no disk.
const leastProduceTimeout = 5 * time.Second

// producing is one produce request on its way.
type producing struct {
	call     *call
	request  *wire.ProduceRequest
	acks     int16
	image    *catalog.Image
	deadline host.Instant
	parts    []produced // in the order of the request
	topics   []wire.ProduceResponseTopicProduceResponse
	leaders  leaders
	joins    map[partition.ID]joinedBatch // what the batches of a transaction need
	denied   wire.ErrorCode               // the error of all batches when the client may not use the transactional id
}

// produced is one partition of the request: refused, or pending.
type produced struct {
	topic   *catalog.Topic
	index   int32
	log     *partition.Log // nil when there is none
	shard   *shard.Shard
	pending *shard.Pending
	code    wire.ErrorCode
	message string
	records []batch.RecordError
	bytes   int
	count   int32
	traffic *shard.Traffic
}

// begin puts one topic's batches in line.
func (p *producing) begin(t *wire.ProduceRequestTopicProduceData) {
	b := p.call.broker
	topic, ok := p.topic(t)
	var settings config.Topic
	refused := produced{}
	switch {
	case p.acks < -1 || p.acks > 1:
		refused.code = wire.ErrInvalidRequiredAcks
	case p.denied != wire.ErrNone:
		refused.code = p.denied
	case !ok && p.call.Version >= 13:
		refused.code = wire.ErrUnknownTopicId
	case !ok && !p.call.may(onTopic(access.Write, t.Name)):
		refused.code = wire.ErrTopicAuthorizationFailed
	case !ok:
		refused.code = wire.ErrUnknownTopicOrPartition
	default:
		settings = p.call.client.topicConfig(b.settings, p.image, topic)
		switch {
		case !p.call.client.mayWrite(p.call, p.image, topic):
			p.call.refused(onTopic(access.Write, topic.Name))
			refused.code = wire.ErrTopicAuthorizationFailed
		case isInternal(topic.Name) && (p.call.clientID != adminClientID || !p.call.may(onCluster(access.ClusterAction))):
			refused.code, refused.message = wire.ErrInvalidTopicException, "Cannot append to internal topic "+topic.Name
		default:
			refused.topic = topic
		}
	}
	for i := range t.PartitionData {
		d := &t.PartitionData[i]
		part := refused
		part.index = d.Index
		key := turnedAwayKey{topic: t.Name, id: t.TopicId, index: d.Index}
		if part.code == wire.ErrNone {
			p.append(&part, topic, &settings, key, d.Records)
		}
		if turnsAway(part.code) {
			p.call.client.noteTurnedAway(key, d.Records, p.call.Arrived)
		}
		p.parts = append(p.parts, part)
	}
}

// hasTransactional says whether any batch of a request belongs to a transaction.
func hasTransactional(q *wire.ProduceRequest) bool {
	return slices.ContainsFunc(q.TopicData, func(t wire.ProduceRequestTopicProduceData) bool {
		return slices.ContainsFunc(t.PartitionData, func(d wire.ProduceRequestPartitionProduceData) bool {
			h, err := batch.Parse(d.Records)
			return err == nil && h.Transactional()
		})
	})
}

// adminClientID is the client id of the tools that Kafka lets write to internal topics. A client id is no identity: with an
// authorizer they need CLUSTER_ACTION besides.
const adminClientID = "__admin_client"

func (p *producing) topic(t *wire.ProduceRequestTopicProduceData) (*catalog.Topic, bool) {
	if p.call.Version >= 13 {
		return p.image.TopicByID(t.TopicId)
	}
	return p.image.Topic(t.Name)
}

// append validates one batch and hands it to its shard.
func (p *producing) append(part *produced, topic *catalog.Topic, settings *config.Topic, key turnedAwayKey, records []byte) {
	b := p.call.broker
	at, code := b.cluster.Lookup(topic.ID, part.index)
	if code != wire.ErrNone {
		part.code = code
		return
	}
	part.log, part.shard = at.Log, at.Shard
	info, err := b.validators.validate(p.call.ending, &p.call.waited, records, batch.Options{
		Topic: topic.Name, Partition: part.index, Version: p.call.Version, Now: b.host.Clock.Wall().UnixMilli(),
		MaxBytes: max(settings.MaxMessageBytes, 1), MaxRecord: settings.MaxRecordBytes, SegmentBytes: int(settings.SegmentBytes), Compacted: settings.Compact,
		LogAppendTime: settings.LogAppendTime, Compression: storedCodec(settings.Compression), Level: settings.Level,
		BeforeMax: cmp.Or(settings.TimestampBeforeMs, batch.NoTolerance), AfterMax: cmp.Or(settings.TimestampAfterMs, batch.NoTolerance),
	})
	joined, open := p.joins[at.ID]
	switch {
	case err == nil && open && info.Transactional():
		if joined.code != wire.ErrNone {
			part.code, part.log = joined.code, nil // the log was not asked
			if joined.code.Retriable() {
				p.call.client.noteTurnedAway(key, records, p.call.Arrived)
			}
			if joined.code == wire.ErrInvalidTxnState {
				part.message = "Partition was not added to the transaction"
			}
			return
		}
	case err == nil && info.Transactional():
		err = p.outside()
	}
	if err != nil {
		part.refuse(err)
		return
	}
	hold := p.call.Frame
	if info.Rewritten {
		hold = nil // the bytes are new ones
	}
	acks := p.acks
	part.bytes, part.count, part.traffic = len(info.Bytes), info.LastOffsetDelta+1, at.Traffic
	defer p.call.endWait(p.call.beginWait()) // the shard's queue may be full
	if open && info.Transactional() {
		joined.transaction.Next = p.call.client.followsTurnedAway(key, &info.Header, p.call.Arrived)
		part.pending = at.Shard.AppendTransactional(at.ID, info, hold, acks, joined.transaction)
	} else if p.call.client.followsTurnedAway(key, &info.Header, p.call.Arrived) {
		part.pending = at.Shard.AppendNext(at.ID, info, hold, acks)
	} else {
		part.pending = at.Shard.Append(at.ID, info, hold, acks)
	}
}

// outside is why a batch is refused that says that it is in a transaction, and is in none.
func (p *producing) outside() error {
	b := p.call.broker
	switch {
	case p.request.TransactionalId == nil && b.transactional():
		return &batch.Error{Code: batch.TransactionalIDAuthorizationFailed, Message: "the request has no transactional id"}
	case p.request.TransactionalId == nil:
		return &batch.Error{Code: batch.TransactionalIDAuthorizationFailed, Message: noTransactions(b.set.Level())}
	case b.transactional():
		return &batch.Error{Code: batch.InvalidTxnState, Message: "the transaction could not be joined"}
	}
	return &batch.Error{Code: batch.InvalidTxnState, Message: noTransactions(b.set.Level())}
}

func (part *produced) refuse(err error) {
	var e *batch.Error
	if !errors.As(err, &e) {
		part.code, part.message = wire.ErrUnknownServerError, err.Error()
		return
	}
	part.code, part.message, part.records = wire.ErrorCode(e.Code), e.Message, e.Records
	if e.Early {
		part.log = nil
	}
}

// storedCodec is the compression in which a topic keeps batches.
func storedCodec(name string) batch.Codec {
	switch name {
	case "uncompressed":
		return batch.None
	case "gzip":
		return batch.Gzip
	case "snappy":
		return batch.Snappy
	case "lz4":
		return batch.LZ4
	case "zstd":
		return batch.Zstd
	}
	return batch.Producer
}
