package recopy

import (
	"bytes"
	"compress/gzip"
	"context"
	"strconv"
	"strings"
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
	// described is false if the user may not read the topic's configs.
	described bool
	compacted bool
	// upserts is set if its table has a row for each key.
	upserts bool
	limit   int
	expiry  Expiry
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
	d := newDestination()
	d.expiry = ExpiryOf(kadm.ResourceConfig{Name: topic}, time.Now())
	described, err := k.TopicConfigs(ctx, topic)
	if err != nil || len(described) == 0 || described[0].Err != nil {
		return d
	}
	d.described = true
	d.expiry = ExpiryOf(described[0], time.Now())
	d.setConfigs(described[0].Configs)
	return d
}

func (d *destination) setConfigs(configs []kadm.Config) {
	for _, c := range configs {
		switch c.Key {
		case "cleanup.policy":
			d.compacted = strings.Contains(c.MaybeValue(), "compact")
		case "table.mode":
			d.upserts = c.MaybeValue() == "upsert"
		case "delete.retention.ms":
			d.tombstoneMillis, _ = strconv.ParseInt(c.MaybeValue(), 10, 64) // 0 is the cautious value
		case "max.message.bytes":
			if limit, err := strconv.Atoi(c.MaybeValue()); err == nil {
				d.limit = limit
			}
		}
	}
}

// mayReplaceKeys reports whether a record replaces the earlier ones of its key, or whether that is unknown.
func (d *destination) mayReplaceKeys() bool { return d.compacted || d.upserts || !d.described }

// policyDoubt ends a risk that concerns keys. It says why the risk applies to a topic that may not be compacted.
func (d *destination) policyDoubt() string {
	switch {
	case d.compacted:
		return ""
	case d.upserts:
		return " (the topic has an upsert table)"
	case d.described:
		return " (the topic's offsets have gaps, as after compaction)"
	}
	return " (whether the topic is compacted is unknown without DESCRIBE_CONFIGS on it)"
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
