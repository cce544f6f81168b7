//go:build linux

package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/crc"
	"millrace/internal/system/ctxtime"
)

// Positions in a record batch, and the number of requests that the Java producer has in flight.
const (
	batchCRCAt        = 17
	batchAttributesAt = 21
	batchSequenceAt   = 53
	requestsInFlight  = 5
)

const (
	// A batch in a request follows its partition and its length. partitionResponseBytes is the size of its result.
	partitionHeaderBytes   = 8
	partitionResponseBytes = 30
)

// rawProducer sends produce requests to one broker: idempotent, acks=all, five in flight.
// It patches one encoded request and allocates nothing, so that the broker is the limit.
type rawProducer struct {
	conn       net.Conn
	topic      string
	partitions []int32
	frame      []byte
	// parts are the end of frame. Each has a partition's header and its batch.
	parts [][]byte
	// records is the number in a batch, and sent counts the batches.
	records, sent int
}

// rawProducers connects l.clients producers of l.each records a batch, spread over the topic's leaders.
func (l load) rawProducers(ctx context.Context) ([]*rawProducer, error) {
	client, err := kgo.NewClient(l.clientOptions()...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	m, err := kadm.NewClient(client).Metadata(ctx, l.topic)
	if err != nil {
		return nil, err
	}
	led := map[int32][]int32{}
	for _, p := range m.Topics[l.topic].Partitions.Sorted() {
		led[p.Leader] = append(led[p.Leader], p.Partition)
	}
	var producers []*rawProducer
	for i := range l.clients {
		b := m.Brokers[i%len(m.Brokers)]
		if len(led[b.NodeID]) == 0 || len(led[-1]) > 0 {
			return producers, fmt.Errorf("broker %d leads %d partitions, and %d have no leader", b.NodeID, len(led[b.NodeID]), len(led[-1]))
		}
		id, err := newProducerID(ctx, client)
		if err != nil {
			return producers, err
		}
		p := l.newRawProducer(id, led[b.NodeID])
		p.conn, err = new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
		if err != nil {
			return producers, err
		}
		producers = append(producers, p)
	}
	return producers, nil
}

func closeProducers(producers []*rawProducer) {
	for _, p := range producers {
		p.conn.Close()
	}
}

// newProducerID retries for ten seconds, since Kafka refuses until it has a block of ids.
func newProducerID(ctx context.Context, client *kgo.Client) (int64, error) {
	for tries := 0; ; tries++ {
		r, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, client)
		if err != nil {
			return 0, err
		}
		if r.ErrorCode == 0 || tries == 100 {
			return r.ProducerID, kerr.ErrorForCode(r.ErrorCode)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (l load) newRawProducer(id int64, partitions []int32) *rawProducer {
	var records []byte
	for i, value := range values(l.each, l.size) {
		record := kmsg.Record{OffsetDelta: int32(i), Value: value}
		if l.keyed {
			record.Key = fmt.Appendf(nil, "key-%08d", i)
		}
		record.Length = int32(len(record.AppendTo(nil)) - 1)
		records = record.AppendTo(records)
	}
	const headerAfterLength = 49
	now := time.Now().UnixMilli()
	batch := (&kmsg.RecordBatch{
		Length: int32(headerAfterLength + len(records)), Magic: 2, LastOffsetDelta: int32(l.each - 1), FirstTimestamp: now,
		MaxTimestamp: now, ProducerID: id, NumRecords: int32(l.each), Records: records,
	}).AppendTo(nil)
	batches := min(max(l.batches, 1), len(partitions))
	topic := kmsg.ProduceRequestTopic{Topic: l.topic}
	topic.Partitions = slices.Repeat([]kmsg.ProduceRequestTopicPartition{{Records: batch}}, batches)
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench")).AppendRequest(nil, &kmsg.ProduceRequest{
		Version: 7, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{topic},
	}, 1)
	first, partBytes := rand.IntN(len(partitions)), partitionHeaderBytes+len(batch)
	return &rawProducer{
		topic: l.topic, partitions: slices.Concat(partitions[first:], partitions[:first]), records: l.each,
		frame: frame, parts: slices.Collect(slices.Chunk(frame[len(frame)-batches*partBytes:], partBytes)),
	}
}

// send writes a request with a batch for each of the next partitions.
func (p *rawProducer) send() error {
	for _, part := range p.parts {
		batch := part[partitionHeaderBytes:]
		binary.BigEndian.PutUint32(part, uint32(p.partitions[p.sent%len(p.partitions)]))
		binary.BigEndian.PutUint32(batch[batchSequenceAt:], uint32(p.sent/len(p.partitions)*p.records))
		binary.BigEndian.PutUint32(batch[batchCRCAt:], crc.Checksum(batch[batchAttributesAt:]))
		p.sent++
	}
	_, err := p.conn.Write(p.frame)
	return err
}

// receive reads one response, and returns its first error.
func (p *rawProducer) receive(in *bufio.Reader) error {
	firstErrorAt := 22 + len(p.topic)
	head, err := in.Peek(firstErrorAt + (len(p.parts)-1)*partitionResponseBytes + 2)
	if err != nil {
		return err
	}
	for at := firstErrorAt; at < len(head); at += partitionResponseBytes {
		if code := int16(binary.BigEndian.Uint16(head[at:])); code != 0 {
			return kerr.ErrorForCode(code)
		}
	}
	_, err = in.Discard(4 + int(binary.BigEndian.Uint32(head)))
	return err
}

// recordsSent returns how many records the producers have sent. They must not be running.
func recordsSent(producers []*rawProducer) (n int64) {
	for _, p := range producers {
		n += int64(p.sent) * int64(p.records)
	}
	return n
}

// run sends a request every interval, or without a pause if that is 0, while more returns true. It reports the latency of
// each from when it was due.
func (p *rawProducer) run(interval time.Duration, more func() bool, acknowledged func(time.Duration)) error {
	inFlight := make(chan time.Time, requestsInFlight-1) // the reader holds one more
	var sendErr, receiveErr error
	go func() {
		defer close(inFlight)
		for due := time.Now().Add(rand.N(interval + 1)); sendErr == nil && more(); due = due.Add(interval) {
			if interval == 0 {
				due = time.Now()
			} else {
				time.Sleep(time.Until(due))
			}
			inFlight <- due
			sendErr = p.send()
		}
	}()
	in := bufio.NewReader(p.conn)
	for due := range inFlight {
		if receiveErr != nil {
			continue
		}
		if receiveErr = p.receive(in); receiveErr != nil {
			p.conn.Close() // ends the sender
			continue
		}
		acknowledged(time.Since(due))
	}
	return cmp.Or(receiveErr, sendErr)
}

// sendRequests runs the producers at l.rate records a second in all, or at full speed if that is 0, while more returns true.
func (l load) sendRequests(producers []*rawProducer, more func() bool) (r result, err error) {
	var interval time.Duration
	if l.rate > 0 {
		records := 0
		for _, p := range producers {
			records += len(p.parts) * p.records
		}
		interval = time.Duration(float64(records) / l.rate * float64(time.Second))
	}
	took, before := newTimings(), recordsSent(producers)
	err = l.measured(&r, func() (int64, error) {
		errs := make([]error, len(producers))
		var all sync.WaitGroup
		for i, p := range producers {
			all.Go(func() { errs[i] = p.run(interval, more, took.add) })
		}
		all.Wait()
		r.Records = recordsSent(producers) - before
		return r.Records * int64(l.size), cmp.Or(errs...)
	})
	r.acks(took)
	return r, err
}

// sendFor is sendRequests for a time.
func (l load) sendFor(ctx context.Context, producers []*rawProducer, length time.Duration) (result, error) {
	end := time.Now().Add(length)
	return l.sendRequests(producers, func() bool { return time.Until(end) > 0 && ctx.Err() == nil })
}

// requests is the load of raw producers. With l.groups > 0 a consumer follows them, and must get every record.
func (l load) requests(ctx context.Context) (result, error) {
	producers, err := l.rawProducers(ctx)
	defer closeProducers(producers)
	if err != nil {
		return result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, l.warmUp+l.duration+time.Minute)
	defer cancel()
	context.AfterFunc(ctx, func() { closeProducers(producers) })
	var consumed atomic.Int64
	if l.groups > 0 {
		consumer, err := kgo.NewClient(append(l.clientOptions(), kgo.ConsumeTopics(l.topic))...)
		if err != nil {
			return result{}, err
		}
		defer consumer.Close()
		go func() {
			for ctx.Err() == nil {
				consumed.Add(int64(consumer.PollFetches(ctx).NumRecords()))
			}
		}()
	}
	var r result
	var produced int64
	for _, length := range []time.Duration{l.warmUp, l.duration} {
		end := time.Now().Add(length)
		if r, err = l.sendRequests(producers, func() bool { return time.Until(end) > 0 }); err != nil {
			return r, err
		}
		produced += r.Records
	}
	for l.groups > 0 && consumed.Load() < produced {
		if err := ctxtime.Sleep(ctx, 10*time.Millisecond); err != nil {
			return r, fmt.Errorf("the consumer got %d of %d records: %w", consumed.Load(), produced, err)
		}
	}
	return r, nil
}
