package logread

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/format/schema"
	"millrace/partition/batch"
)

const (
	// ordinaryBatch is more than the usual clients put into a batch.
	ordinaryBatch = 1280 << 10
	// freeBytes of a Decoder are not charged, so that it can always take an ordinary batch.
	freeBytes = 2 << 20
	// maxParsedBytes limits the records and headers of a Decoder, without their data. An ordinary batch fits.
	maxParsedBytes = 24 << 20
	// batchShare divides a broker's memory limit into the limit on one decompressed batch.
	batchShare = 8
)

// ErrEnough means that the remaining batches of a response must be fetched again.
var ErrEnough = errors.New("enough has been decompressed")

// MaxBatchBytes returns the option that limits one decompressed batch, to less under a broker's memory limit.
func MaxBatchBytes(limit int) kgo.Opt {
	return kgo.MaxDecompressBatchBytes(min(limit, schema.MemoryShare(batchShare)))
}

var (
	coders              = sync.Pool{New: func() any { return batch.NewCoders() }}
	defaultDecompressor = sync.OnceValue(func() kgo.Decompressor { return kgo.DefaultDecompressor() })
)

// Decoder turns batches into records until it has reached its limits. It takes at least one record.
type Decoder struct {
	ctx   context.Context
	inner kgo.Decompressor
	limit int

	// mu is for a consumer, which decompresses the responses of several brokers at once.
	mu                   sync.Mutex
	decompressed, parsed int
	lease                schema.Lease
}

// NewDecoder returns a Decoder that stops once it has decompressed limit bytes. The client, which may be nil, limits
// each batch. ctx ends a wait for memory.
func NewDecoder(ctx context.Context, client *kgo.Client, limit int) *Decoder {
	d := &Decoder{ctx: ctx, limit: limit, lease: schema.Lease{OfBatches: true}}
	if client != nil {
		d.inner, _ = client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	}
	if d.inner == nil {
		d.inner = defaultDecompressor()
	}
	return d
}

// Release returns the memory of the records so far, which the caller is done with, and allows as many again.
func (d *Decoder) Release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.decompressed, d.parsed = 0, 0
	d.lease.Release()
}

// Selection says which records of a partition's batches are wanted.
type Selection struct {
	Topic string
	// Offset is that of the first record.
	Offset int64
	// Committed leaves out aborted records, and Markers includes the markers of transactions.
	Committed, Markers bool
}

// Decode returns some records of a partition's part of a response, and the offset from which to fetch again. That is
// past markers, aborted records and batches that compaction has emptied. An error is the partition's, that of the batch
// at next, or schema.ErrBusy.
func (d *Decoder) Decode(
	data *kmsg.FetchResponseTopicPartition, s Selection,
) (records []*kgo.Record, next int64, _ error) {
	if err := kerr.ErrorForCode(data.ErrorCode); err != nil {
		return nil, s.Offset, err
	}
	o := kgo.ProcessFetchPartitionOpts{Topic: s.Topic, Partition: data.Partition, Offset: s.Offset}
	o.KeepControlRecords = s.Markers
	if s.Committed {
		o.IsolationLevel = kgo.ReadCommitted()
	}
	admitted, bodies := *data, opened{Decoder: d}
	var stopped error
	admitted.RecordBatches, stopped = bodies.admit(data.RecordBatches, s.Offset)
	p, next := kgo.ProcessFetchPartition(o, &admitted, &bodies, nil)
	if p.Err != nil {
		stopped = p.Err
	}
	if errors.Is(stopped, ErrEnough) {
		stopped = nil
	}
	return p.Records, next, stopped
}

// opened gives franz-go the batches that a Decoder has already decompressed.
type opened struct {
	*Decoder
	// bodies has their records, by the first compressed byte.
	bodies map[*byte][]byte
}

// Decompress implements kgo.Decompressor.
func (o *opened) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if len(src) > 0 && o.bodies[&src[0]] != nil {
		return o.bodies[&src[0]], nil
	}
	return o.Decoder.Decompress(src, codec)
}

// admit returns the batches that the limits allow, and why it has stopped before the others.
func (o *opened) admit(batches []byte, offset int64) ([]byte, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for at := 0; at < len(batches); {
		h, err := batch.Parse(batches[at:])
		if err != nil || h.Size() > len(batches)-at {
			break // franz-go judges an older format, and a batch that is corrupt or incomplete
		}
		raw := batches[at : at+h.Size()]
		if h.LastOffset() >= offset && h.Count > 0 {
			part, err := o.admitBatch(&h, raw, offset)
			if err != nil {
				return batches[:at], err
			}
			if part != nil {
				return append(batches[:at:at], part...), nil
			}
		}
		at += len(raw)
	}
	return batches, nil
}

// admitBatch charges one batch. If part is not nil, it takes the batch's place and ends the response.
func (o *opened) admitBatch(h *batch.Header, raw []byte, offset int64) (part []byte, err error) {
	first, body, decompressed := o.isEmpty(), raw[batch.HeaderSize:], 0
	if h.Codec() != batch.None && len(body) > 0 {
		body, err = o.decompress(body, kgo.CompressionCodecType(h.Codec()))
		if errors.Is(err, ErrEnough) || errors.Is(err, schema.ErrBusy) {
			return nil, err
		} else if err != nil {
			return raw, nil // franz-go meets the error again, and ignores it if the batch is aborted
		}
		decompressed = len(body)
	}
	parsed := int(min(int64(h.Count)*recordBytes, maxParsedBytes+1))
	if schema.MemoryLimited() {
		parsed = parsedBytes(body)
	}
	if o.parsed+parsed <= maxParsedBytes && o.afford(decompressed+parsed) {
		o.decompressed, o.parsed = o.decompressed+decompressed, o.parsed+parsed
		if decompressed > 0 {
			if o.bodies == nil {
				o.bodies = map[*byte][]byte{}
			}
			o.bodies[&raw[batch.HeaderSize]] = body
		}
		return nil, nil
	}
	if !first {
		return nil, ErrEnough
	}
	room := maxParsedBytes
	if !o.afford(decompressed + room) {
		room = freeBytes - ordinaryBatch
	}
	if part, parsed, err = slice(raw, body, offset, room); err == nil && parsed > room {
		err = o.await(len(part)+parsed, parsed)
	}
	o.decompressed, o.parsed = o.limit, maxParsedBytes // nothing more fits
	return part, err
}

func (d *Decoder) isEmpty() bool { return d.decompressed+d.parsed == 0 }

// afford reports whether the Decoder may hold more bytes, without waiting.
func (d *Decoder) afford(more int) bool {
	total := d.decompressed + d.parsed + more
	return total <= freeBytes || !schema.MemoryLimited() || d.lease.Grow(total) == nil
}

// await waits for the memory of the Decoder's first records, of which parsed bytes are not their data.
func (d *Decoder) await(total, parsed int) error {
	if limit := max(maxParsedBytes, schema.MemoryShare(batchShare)); parsed > limit {
		return fmt.Errorf("its records and headers take more than the %d MiB that the broker's memory limit allows",
			limit>>20)
	}
	if d.afford(total) {
		return nil
	}
	return d.lease.Await(d.ctx, total)
}

// decompress decompresses a batch unless the Decoder has enough. Under a memory limit, a large batch must be its first.
func (d *Decoder) decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if d.decompressed >= d.limit {
		return nil, ErrEnough
	}
	if !schema.MemoryLimited() {
		return d.inner.Decompress(src, codec)
	}
	c := coders.Get().(*batch.Coders)
	body, err := c.Decompress(batch.Codec(codec), src, ordinaryBatch)
	body = bytes.Clone(body)
	coders.Put(c)
	switch {
	case err == nil:
		return body, nil
	case !d.isEmpty():
		return nil, ErrEnough
	}
	if body, err = d.decompressAlone(src, codec); err != nil || d.afford(len(body)) {
		return body, err
	}
	// The records are not kept while the Decoder waits.
	if err := d.await(len(body), 0); err != nil {
		return nil, err
	}
	return d.decompressAlone(src, codec)
}

// decompressAlone decompresses a batch whose size is unknown, while no other large conversion runs.
func (d *Decoder) decompressAlone(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	defer schema.Reserve(math.MaxInt32)()
	return d.inner.Decompress(src, codec)
}

// Decompress implements kgo.Decompressor, for a consumer that follows many partitions. Beyond the limits it fails with
// ErrEnough. Only a large batch is charged, because an idle consumer keeps what it has fetched ahead.
func (d *Decoder) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	body, err := d.decompress(src, codec)
	if err != nil {
		return nil, err
	}
	parsed := 0
	if schema.MemoryLimited() {
		parsed = parsedBytes(body)
	}
	switch {
	case d.parsed+parsed <= d.limit:
	case d.isEmpty():
		err = d.await(len(body)+parsed, parsed)
	default:
		err = ErrEnough
	}
	if err != nil {
		return nil, err
	}
	d.decompressed, d.parsed = d.decompressed+len(body), d.parsed+parsed
	return body, nil
}
