package recopy

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
)

const (
	// defaultMessageLimit is Kafka's default of max.message.bytes.
	defaultMessageLimit = 1<<20 + 12
	batchHeaderSize     = 61
	bestZstdLevel       = 4
)

// destination is what a copy must know of the topic that it produces to. It is also the producer's compressor.
type destination struct {
	Policy
	// described is false if the user may not read the topic's configs.
	described bool
	limit     int
	ages      *Ages
	// tombstoneMillis is its delete.retention.ms.
	tombstoneMillis int64
	// codecs are ordered from the fastest to the strongest.
	codecs []kgo.Compressor
}

func newDestination() *destination {
	d := &destination{limit: defaultMessageLimit}
	strongGzip := kgo.GzipCompression().WithLevel(gzip.BestCompression)
	for _, codec := range []kgo.CompressionCodec{kgo.SnappyCompression(), strongGzip, kgo.ZstdCompression().WithLevel(bestZstdLevel)} {
		compressor, _ := kgo.DefaultCompressor(codec, strongGzip) // it fails only for an unknown codec
		d.codecs = append(d.codecs, compressor)
	}
	return d
}

func describeDestination(ctx context.Context, k admin.Client, topic string) *destination {
	configs := kadm.ResourceConfig{Name: topic, Err: errors.New("the response lacks the topic")}
	described, err := k.TopicConfigs(ctx, topic)
	if err != nil {
		configs.Err = err
	} else if len(described) > 0 {
		configs = described[0]
	}
	d := newDestination()
	d.Policy, d.described = PolicyOf(ctx, k, configs), configs.Err == nil
	d.limit = int(d.number("max.message.bytes", defaultMessageLimit))
	d.tombstoneMillis = d.number("delete.retention.ms", 0) // 0 is the cautious value
	d.ages = NewExpiry(k, d.Policy, time.Now()).NewAges()
	d.ages.maxBytes = maxSharedBytes
	return d
}

// Compress uses the fastest codec with which a batch fits. A record may be within the limit only as its producer has compressed it.
func (d *destination) Compress(dst *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) (out []byte, codec kgo.CompressionCodecType) {
	for _, c := range d.codecs {
		dst.Reset()
		out, codec = c.Compress(dst, src, flags...)
		if batchHeaderSize+min(len(out), len(src)) <= d.limit {
			break
		}
	}
	return out, codec
}

// tooLarge reports whether the topic is known to refuse a record.
func (d *destination) tooLarge(r *kgo.Record) bool {
	if !d.described || batchHeaderSize+recordSize(r) <= d.limit {
		return false
	}
	return admin.BatchSize(d, r) > d.limit
}

// batchSize is the size up to which records share a batch.
func (d *destination) batchSize() int { return min(64<<10, d.limit/2) }

// recordSize is at least the size of a record in a batch.
func recordSize(r *kgo.Record) int {
	size := 32 + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += 8 + len(h.Key) + len(h.Value)
	}
	return size
}

// splitBatches divides records into runs of up to a size. A larger record is alone.
func splitBatches(records []*kgo.Record, limit int) (batches [][]*kgo.Record) {
	size := 0
	for _, r := range records {
		size += recordSize(r)
		if len(batches) == 0 || size > limit {
			batches = append(batches, nil)
			size = recordSize(r)
		}
		batches[len(batches)-1] = append(batches[len(batches)-1], r)
	}
	return batches
}
