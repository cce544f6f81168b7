package admin

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"millrace/internal/api/adminapi"
)

// OffsetConflict is the error of a conditional produce that wrote nothing, because the partition's next offset is another one.
type OffsetConflict struct{ Expected, Actual int64 }

func (e *OffsetConflict) Error() string {
	return fmt.Sprintf("expected offset %d, but the next offset of the partition is %d", e.Expected, e.Actual)
}

// ErrOutcomeUnknown is wrapped by the error of a conditional produce that was sent but not answered.
var ErrOutcomeUnknown = errors.New("the records may or may not have been written")

const (
	// firstTaggedProduce is the first version of Produce with tagged fields.
	firstTaggedProduce = 9
	// idleProducers limits the producer ids that a Client keeps.
	idleProducers = 16
	producePause  = 50 * time.Millisecond
	// anyOffset is the expected offset of a produce without a condition.
	anyOffset = -1
	// UnreachedOffset makes ProduceAt only validate its records, since no partition has that next offset.
	UnreachedOffset = math.MaxInt64 - 1
)

// producerEpoch identifies one call of ProduceAt to the broker's check for duplicates.
type producerEpoch struct {
	id    int64
	epoch int16
}

// ProduceAt appends records as one batch, provided that the first one gets the offset expect. It returns that offset.
//
// The batch is idempotent, and is sent again until it is answered or the Client's timeout has passed. The error is an
// *OffsetConflict if the offset is taken, and wraps ErrOutcomeUnknown if the records may have been written. After any other error
// they were not. Nothing is sent to a broker that would ignore the condition.
//
// Partitions keep state for each producer id. Calls on one Client reuse theirs, so keep the Client.
func (k Client) ProduceAt(ctx context.Context, topic string, partition int32, expect int64, records ...*kgo.Record) (baseOffset int64, err error) {
	if err := k.checkConditional(expect, len(records)); err != nil {
		return -1, err
	}
	return k.produce(ctx, topic, partition, expect, records)
}

// ProduceBatch is ProduceAt without a condition. Unlike franz-go's producer, it returns the broker's reason for a refusal, as the
// Detail of a TopicError, and a refusal fails no other records.
func (k Client) ProduceBatch(ctx context.Context, topic string, partition int32, records ...*kgo.Record) (baseOffset int64, err error) {
	return k.produce(ctx, topic, partition, anyOffset, records)
}

// Producers holds idle producer ids of one cluster.
type Producers chan producerEpoch

// WithProducers returns a Client that shares its producer ids, for a caller whose connections change.
func (k Client) WithProducers(p Producers) Client {
	k.producers = p
	return k
}

func (k Client) produce(ctx context.Context, topic string, partition int32, expect int64, records []*kgo.Record) (baseOffset int64, err error) {
	if k.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, k.timeout)
		defer cancel()
	}
	c := conditionalProduce{Client: k, topic: topic, partition: partition, expect: expect, records: records}
	defer c.releaseProducer()
	for {
		retry, err := c.attempt(ctx)
		if err == nil {
			return c.baseOffset, nil
		}
		if retry {
			select {
			case <-time.After(producePause):
				continue
			case <-ctx.Done():
			}
		}
		if c.uncertain && expect == anyOffset {
			return -1, fmt.Errorf("%w: %v", ErrOutcomeUnknown, err)
		}
		// The check for duplicates precedes the comparison, so an offset that is taken was taken by others.
		if conflict, ok := errors.AsType[*OffsetConflict](err); c.uncertain && (!ok || conflict.Actual < expect) {
			return -1, fmt.Errorf("%w at offset %d: %v", ErrOutcomeUnknown, expect, err)
		}
		return -1, err
	}
}

// checkConditional validates the arguments and the client's options.
func (k Client) checkConditional(expect int64, records int) error {
	versions, _ := k.Kafka.OptValue(kgo.MaxVersions).(*kversion.Versions)
	switch {
	case expect < 0 || expect == math.MaxInt64:
		return &Error{Kind: Invalid, Message: fmt.Sprintf("%d is not a valid offset to expect", expect)}
	case records == 0:
		return &Error{Kind: Invalid, Message: "a conditional produce needs at least one record"}
	case k.Kafka.OptValue(kgo.RequiredAcks) == any(kgo.NoAck()):
		return &Error{Kind: Invalid, Message: "a conditional produce needs a response: acks must be 1 or all"}
	case versions != nil:
		if v, _ := versions.LookupMaxKeyVersion(kmsg.Produce.Int16()); v < firstTaggedProduce {
			return &Error{Kind: Invalid, Message: fmt.Sprintf("a conditional produce needs Produce version %d, but the client is limited to %d", firstTaggedProduce, v)}
		}
	}
	return nil
}

// conditionalProduce is the state of one ProduceAt or ProduceBatch.
type conditionalProduce struct {
	Client
	topic     string
	partition int32
	expect    int64
	records   []*kgo.Record

	// producer is valid once batch is set.
	producer producerEpoch
	batch    []byte
	// uncertain says that an attempt may have been appended.
	uncertain  bool
	baseOffset int64
}

// attempt sends the batch to the current leader, and reports whether another attempt may succeed.
func (c *conditionalProduce) attempt(ctx context.Context) (retry bool, _ error) {
	leader, id, err := c.findLeader(ctx)
	if err == nil && c.expect != anyOffset {
		err = requireConditional(ctx, leader)
	}
	if err == nil && c.batch == nil {
		err = c.prepare(ctx)
	}
	if err != nil {
		_, explained := errors.AsType[*Error](err)
		code, coded := errors.AsType[*kerr.Error](err)
		return !explained && (!coded || (code.Retriable && code != kerr.UnknownTopicOrPartition)), err
	}
	p := kmsg.ProduceRequestTopicPartition{Partition: c.partition, Records: c.batch}
	if c.expect != anyOffset {
		p.UnknownTags.Set(adminapi.ExpectTag, binary.BigEndian.AppendUint64(nil, uint64(c.expect+1)))
	}
	q := kmsg.NewPtrProduceRequest()
	q.TimeoutMillis = 5000
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: c.topic, TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{p}}}
	response, err := q.RequestWith(ctx, leader)
	if err == nil && (len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1) {
		err = errors.New("the response does not name the partition")
	}
	if err != nil {
		c.uncertain = true
		return true, err
	}
	return c.outcome(&response.Topics[0].Partitions[0])
}

func (c *conditionalProduce) outcome(a *kmsg.ProduceResponseTopicPartition) (retry bool, _ error) {
	switch err := kerr.ErrorForCode(a.ErrorCode); {
	case err == nil && c.expect != anyOffset && a.BaseOffset != c.expect:
		c.uncertain = true
		return false, fmt.Errorf("the broker ignored the condition and appended at offset %d", a.BaseOffset)
	case err == nil:
		c.baseOffset = a.BaseOffset
		return false, nil
	case errors.Is(err, kerr.OffsetOutOfRange):
		return false, &OffsetConflict{Expected: c.expect, Actual: a.BaseOffset}
	default:
		c.uncertain = c.uncertain || errors.Is(err, kerr.RequestTimedOut) || errors.Is(err, kerr.NotEnoughReplicasAfterAppend)
		failure := TopicError{Topic: c.topic, Err: err}
		if a.ErrorMessage != nil {
			failure.Detail = *a.ErrorMessage
		}
		if len(a.ErrorRecords) > 0 {
			failure.Record = max(int(a.ErrorRecords[0].RelativeOffset)+1, 0)
		}
		return kerr.IsRetriable(err), failure
	}
}

// findLeader returns the partition's leader and the topic's id, from fresh metadata.
func (c *conditionalProduce) findLeader(ctx context.Context) (*kgo.Broker, [16]byte, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &c.topic}}
	a, err := q.RequestWith(ctx, c.Kafka)
	if err == nil && len(a.Topics) != 1 {
		err = errors.New("the response does not name the topic")
	}
	if err != nil {
		return nil, [16]byte{}, fmt.Errorf("fetching topic metadata: %w", err)
	}
	t := &a.Topics[0]
	if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
		return nil, t.TopicID, TopicError{Topic: c.topic, Err: err}
	}
	for _, p := range t.Partitions {
		if p.Partition == c.partition && p.Leader < 0 {
			return nil, t.TopicID, TopicError{Topic: c.topic, Err: kerr.LeaderNotAvailable}
		} else if p.Partition == c.partition {
			return c.Kafka.Broker(int(p.Leader)), t.TopicID, nil
		}
	}
	return nil, t.TopicID, NoPartition(c.topic, c.partition, len(t.Partitions))
}

// requireConditional fails for a broker that would skip the tagged field and append.
func requireConditional(ctx context.Context, broker kmsg.Requestor) error {
	a, err := apiVersions(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("asking the leader for its feature level: %w", err)
	}
	var l FeatureLevel
	l.record(a)
	if l.Current == 0 {
		return &Error{Kind: Rejected, Message: "the broker does not support conditional produce, which is an extension of Millrace; nothing was written"}
	}
	return nil
}

// prepare takes a producer id and encodes the batch.
func (c *conditionalProduce) prepare(ctx context.Context) error {
	select {
	case c.producer = <-c.producers:
	default:
		a, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, c.Kafka)
		if err == nil {
			err = kerr.ErrorForCode(a.ErrorCode)
		}
		if errors.Is(err, kerr.ClusterAuthorizationFailed) { // WRITE on any topic would have been enough
			return TopicError{Topic: c.topic, Err: kerr.TopicAuthorizationFailed}
		} else if err != nil {
			return fmt.Errorf("getting a producer id: %w", err)
		}
		c.producer = producerEpoch{a.ProducerID, a.ProducerEpoch}
	}
	compressor, _ := c.Kafka.OptValue(kgo.WithCompressor).(kgo.Compressor)
	c.batch = encodeBatch(c.producer, c.records, compressor)
	return nil
}

// releaseProducer offers the producer id to a later call. In a new epoch, sequence numbers start at 0 again.
func (c *conditionalProduce) releaseProducer() {
	if c.batch == nil || c.producer.epoch >= math.MaxInt16-1 {
		return
	}
	select {
	case c.producers <- producerEpoch{c.producer.id, c.producer.epoch + 1}:
	default:
	}
}

// BatchSize returns the size of the batch that ProduceAt and ProduceBatch would send. compressor may be nil.
func BatchSize(compressor kgo.Compressor, records ...*kgo.Record) int {
	return len(encodeBatch(producerEpoch{}, records, compressor))
}

// FitsBatch reports whether franz-go's producer accepts a record under a limit on its batches. If not, it also returns
// the size that the record takes, with the length that precedes a batch.
func FitsBatch(r *kgo.Record, limit int) (size int, fits bool) {
	const batchLength, mostOverhead, mostPerHeader = 4, 128, 10
	size = mostOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += mostPerHeader + len(h.Key) + len(h.Value)
	}
	if size > limit {
		size = batchLength + BatchSize(nil, r)
	}
	return size, size <= limit
}

// encodeBatch returns a producer's first batch. compressor may be nil.
func encodeBatch(producer producerEpoch, records []*kgo.Record, compressor kgo.Compressor) []byte {
	b := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: int32(len(records) - 1), NumRecords: int32(len(records)),
		ProducerID: producer.id, ProducerEpoch: producer.epoch,
	}
	now := time.Now().UnixMilli()
	for i, r := range records {
		timestamp := now
		if !r.Timestamp.IsZero() {
			timestamp = r.Timestamp.UnixMilli()
		}
		if i == 0 {
			b.FirstTimestamp = timestamp
		}
		b.MaxTimestamp = max(b.MaxTimestamp, timestamp)
		record := kmsg.Record{TimestampDelta64: timestamp - b.FirstTimestamp, OffsetDelta: int32(i), Key: r.Key, Value: r.Value}
		for _, h := range r.Headers {
			record.Headers = append(record.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
		}
		body := record.AppendTo(nil)[1:] // without the length, which is still 0
		b.Records = append(binary.AppendVarint(b.Records, int64(len(body))), body...)
	}
	if compressor != nil {
		if compressed, codec := compressor.Compress(new(bytes.Buffer), b.Records); codec > 0 {
			b.Records, b.Attributes = compressed, int16(codec)
		}
	}
	const lengthAt, crcAt = 8, 17
	encoded := b.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[lengthAt:], uint32(len(encoded)-lengthAt-4))
	binary.BigEndian.PutUint32(encoded[crcAt:], crc32.Checksum(encoded[crcAt+4:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded
}
