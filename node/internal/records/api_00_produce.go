package records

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
	"millrace/node/internal/admission"
	"millrace/node/internal/batchorder"
	"millrace/node/internal/core"
	"millrace/node/internal/routelimit"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
)

// produce appends record batches. It runs in the read task, which fixes their order, and returns the stage that waits for the
// results.
//
// Versions: 3 is the first (record format 2); 5 returns the log start; 7 allows zstd; 8 identifies invalid records; 9 has tagged
// fields; 10 returns the leader and its endpoint with NOT_LEADER_OR_FOLLOWER; 13 uses topic ids.
//
// With acks=0 there is no response, and a rejected batch closes the connection, as in Kafka. acks=1 responds when the batches are
// durable locally, acks=-1 when they are applied, which is after they are durable on a majority. If a batch is not committed by
// the timeout, or the leadership is lost, its outcome is unknown: REQUEST_TIMED_OUT.
//
// Under overload the request first waits for its turn; see produce_admission.go.
//
// Transactional batches join their transaction first; see joinBatches. Below the feature level of transactions they get
// INVALID_TXN_STATE, Kafka's error for a batch outside a transaction. Without a transactional id in the request they fail
// authorization.
//
// A partition with the tagged field MillraceExpect is appended only at that offset; see produce_conditional.go.
func (s *Service) produce(c *core.Request, q *wire.ProduceRequest) core.SecondStage {
	s.broker.Quotas.ChargeProduce(c)
	p := &produceRun{service: s, client: s.clients.Of(c.Client), req: c, request: q, acks: q.Acks}
	p.deadline = c.Arrived.Add(max(time.Duration(q.TimeoutMs)*time.Millisecond, minProduceTimeout))
	p.abandoned = !p.admit()
	p.image = s.broker.Store.Catalog()
	n := 0
	for i := range q.TopicData {
		n += len(q.TopicData[i].PartitionData)
	}
	p.parts = slices.Grow(p.single.part[:0], n)
	p.topics = slices.Grow(p.single.topic[:0], len(q.TopicData))
	if q.TransactionalId != nil && !c.Unrestricted() && hasTransactional(q) {
		p.denied = c.Authorize(core.OnTransactionalID(access.Write, *q.TransactionalId))
	}
	if q.TransactionalId != nil && p.denied == wire.ErrNone && !p.abandoned {
		p.joins = s.joinBatches(p)
	}
	q.TopicData = slices.DeleteFunc(q.TopicData, func(t wire.ProduceRequestTopicProduceData) bool { return len(t.PartitionData) == 0 })
	for i := range q.TopicData {
		p.begin(&q.TopicData[i])
		p.topics = append(p.topics, wire.ProduceResponseTopicProduceResponse{Name: q.TopicData[i].Name, TopicId: q.TopicData[i].TopicId})
	}
	if p.forwarded {
		p.flushForwarded()
	}
	p.watchRoute()
	p.holdTicket()
	return p
}

// minProduceTimeout is the minimum wait for an acknowledgement. Kafka never times out with acks=1 or without followers, since it
// does not wait for the disk.
const minProduceTimeout = 5 * time.Second

// produceRun is the state of one Produce request.
type produceRun struct {
	service  *Service
	client   *clientState
	req      *core.Request
	request  *wire.ProduceRequest
	acks     int16
	image    *catalog.Image
	deadline host.Instant
	parts    []producedPartition // in the order of the request
	topics   []wire.ProduceResponseTopicProduceResponse
	leaders  core.LeaderEndpoints
	joins    map[partition.ID]joinedBatch // the results of joining the transaction
	denied   wire.ErrorCode               // the error of all batches when the client may not use the transactional id
	response wire.ProduceResponse
	// admitted is when the request passed the gate; ticket is what it must return there, or nil. With abandoned, nothing is written.
	admitted  host.Instant
	ticket    *admission.Ticket
	abandoned bool
	// forwarded is set if the Forwarder has one of the batches.
	forwarded bool
	// route is nil unless the connection has a routeState.
	route *routelimit.Request
	// single backs the slices of a request with one batch, which is the most frequent kind.
	single struct {
		part   [1]producedPartition
		topic  [1]wire.ProduceResponseTopicProduceResponse
		answer [1]wire.ProduceResponsePartitionProduceResponse
	}
}

// producedPartition is one partition of the request, rejected or pending.
type producedPartition struct {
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
	// idempotent says that the batch has a producer ID, and order then identifies it. maxTimestamp is that of its header.
	idempotent   bool
	order        batchorder.Batch
	maxTimestamp int64
	// mirrored says that the topic is or was a mirror; see produce_forward.go.
	mirrored bool
	// overBudget is why a budget or a low disk allows the partition no new batches, or "".
	overBudget string
	// conditional says that the batch must get the offset expected.
	conditional bool
	expected    int64
}

// begin queues the batches of one topic.
func (p *produceRun) begin(t *wire.ProduceRequestTopicProduceData) {
	b := p.req.Broker
	topic, ok := p.topic(t)
	var settings config.Topic
	var space core.SpaceRefusal
	refused, noSpace := producedPartition{}, ""
	switch {
	case p.acks < -1 || p.acks > 1:
		refused.code = wire.ErrInvalidRequiredAcks
	case p.denied != wire.ErrNone:
		refused.code = p.denied
	case p.abandoned:
		refused.code, refused.message = wire.ErrRequestTimedOut, shard.AbandonedMessage
	case !ok && p.req.Version >= 13:
		refused.code = wire.ErrUnknownTopicId
	case !ok && !p.req.Authorized(core.OnTopic(access.Write, t.Name)):
		refused.code = wire.ErrTopicAuthorizationFailed
	case !ok:
		refused.code = wire.ErrUnknownTopicOrPartition
	default:
		settings = b.TopicConfig(p.image, topic)
		switch {
		case !p.client.mayWrite(p.req, p.image, topic):
			p.req.AuditDenial(core.OnTopic(access.Write, topic.Name))
			refused.code = wire.ErrTopicAuthorizationFailed
		case catalog.IsInternal(topic.Name) && (p.req.ClientID != adminClientID || !p.req.Authorized(core.OnCluster(access.ClusterAction))):
			refused.code, refused.message = wire.ErrInvalidTopicException, "Cannot append to internal topic "+topic.Name
		case hasImport(p.image, topic):
			refused = p.imported(topic)
		default:
			refused.topic = topic
		}
		space = p.req.SpaceRefusal(p.image, topic.Name, p.request.TransactionalId)
	}
	for i := range t.PartitionData {
		d := &t.PartitionData[i]
		part := refused
		part.index = d.Index
		if space.Refuses(d.Index) {
			if noSpace == "" {
				noSpace = space.Explain(p.req.Conceal).Message
			}
			part.overBudget = noSpace
		}
		if part.code == wire.ErrNone && d.MillraceExpect != 0 {
			p.expect(&part, d.MillraceExpect)
		}
		if part.code == wire.ErrNone && part.mirrored {
			p.refuseUnforwardable(&part, d.Records)
		}
		if part.code == wire.ErrNone {
			p.append(&part, topic, &settings, d.Records)
		}
		if part.code != wire.ErrNone && part.code.Retriable() && !p.abandoned { // an abandoned request is not authorized
			p.noteRejected(partition.ID{Topic: p.idOf(t, topic), Index: d.Index}, d.Records)
		}
		p.parts = append(p.parts, part)
	}
}

// hasTransactional reports whether any batch of a request is transactional.
func hasTransactional(q *wire.ProduceRequest) bool {
	return slices.ContainsFunc(q.TopicData, func(t wire.ProduceRequestTopicProduceData) bool {
		return slices.ContainsFunc(t.PartitionData, func(d wire.ProduceRequestPartitionProduceData) bool {
			h, err := batch.Parse(d.Records)
			return err == nil && h.Transactional()
		})
	})
}

// adminClientID is the client id with which Kafka's tools may write to internal topics. A client id is not authenticated, so with
// an authorizer they also need CLUSTER_ACTION.
const adminClientID = "__admin_client"

func (p *produceRun) topic(t *wire.ProduceRequestTopicProduceData) (*catalog.Topic, bool) {
	if p.req.Version >= 13 {
		return p.image.TopicByID(t.TopicId)
	}
	return p.image.Topic(t.Name)
}

// append validates one batch and hands it to its shard.
func (p *produceRun) append(part *producedPartition, topic *catalog.Topic, settings *config.Topic, records []byte) {
	b := p.req.Broker
	// The lookup uses the newest image, which may have more partitions than the request's.
	if int(part.index) >= len(topic.Partitions) {
		part.code = wire.ErrUnknownTopicOrPartition
		return
	}
	at, code := b.Cluster.Lookup(topic.ID, part.index)
	if code != wire.ErrNone {
		part.code = code
		return
	}
	part.log, part.shard, part.traffic = at.Log, at.Shard, at.Traffic
	info, err := p.validate(p.client.schemaValidator(p.service.registry, topic, settings), records,
		batchOptions(topic, settings, part.index, p.req.Version, b.Host.Clock.Wall().UnixMilli()))
	joined, open := p.joins[at.ID]
	switch {
	case err == nil && open && info.Transactional():
		joined.code = joined.codeAt(at.Shard)
		if joined.code != wire.ErrNone {
			part.code, part.log = joined.code, nil // the log was not asked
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
	// Only the shard can tell whether an idempotent batch is the retry of a stored one.
	if part.overBudget != "" && !info.Idempotent() {
		part.code, part.message = wire.ErrKafkaStorageError, part.overBudget
		return
	}
	hold := p.req.Frame
	if info.Rewritten {
		hold = nil // the batch no longer refers to the frame
	}
	acks := p.shardAcks()
	part.bytes, part.count = len(info.Bytes), info.LastOffsetDelta+1
	part.idempotent, part.maxTimestamp = info.ProducerID != batch.NoProducer, info.MaxTimestamp
	p.slowForReassignment(part)
	defer p.req.EndWait(p.req.BeginWait()) // the shard's queue may be full
	part.order = batchorder.Of(at.ID, &info.Header)
	producer := &p.client.producer
	part.pending = p.submit(part, &shard.ClientBatch{
		Partition: at.ID, Batch: info, Hold: hold, Acks: acks, Conditional: part.conditional,
		Condition: shard.Condition{Offset: part.expected, Transactional: open && info.Transactional(), Transaction: joined.transaction},
		Origin:    producer.origin, Unanswered: p.acks == 0, Light: producer.flow.Light(),
		Inquire: p.service.inquire, OverBudget: part.overBudget,
	})
}

// outside returns the error for a transactional batch that is in no transaction.
func (p *produceRun) outside() error {
	if p.request.TransactionalId == nil {
		return &batch.Error{Code: batch.TransactionalIDAuthorizationFailed, Message: "the request has no transactional id"}
	}
	return &batch.Error{Code: batch.InvalidTxnState, Message: "the transaction could not be joined"}
}

func (part *producedPartition) refuse(err error) {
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

// batchOptions returns a topic's rules for a batch that arrives now, in a Produce request of some version.
func batchOptions(topic *catalog.Topic, settings *config.Topic, index int32, version int16, now int64) batch.Options {
	return batch.Options{
		Topic: topic.Name, Partition: index, Version: version, Now: now,
		MaxBytes: max(settings.MaxMessageBytes, 1), MaxRecord: settings.MaxRecordBytes, SegmentBytes: int(settings.SegmentBytes), Compacted: settings.Compact,
		LogAppendTime: settings.LogAppendTime, Compression: storedCodec(settings.Compression), Level: settings.Level,
		BeforeMax: cmp.Or(settings.TimestampBeforeMs, batch.NoTolerance), AfterMax: cmp.Or(settings.TimestampAfterMs, batch.NoTolerance),
	}
}

// ValidateOwn validates a batch that a broker has written for a topic, without schemas and without limits on its timestamps.
func (s *Service) ValidateOwn(topic *catalog.Topic, settings *config.Topic, index int32, records []byte) (batch.Info, error) {
	const anyCodec = 7 // the first version of Produce with zstd
	o := batchOptions(topic, settings, index, anyCodec, s.broker.Host.Clock.Wall().UnixMilli())
	o.BeforeMax, o.AfterMax = 0, 0
	return s.validators.validate(func() bool { return false }, new(time.Duration), records, o)
}

// storedCodec returns the codec for a topic's compression.type.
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
