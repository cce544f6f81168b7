package serde

import (
	"errors"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrEnough means that the remaining batches of a Fetch response must be fetched again.
var ErrEnough = errors.New("enough has been decompressed")

// LimitedDecompressor fails with ErrEnough once it has returned a number of bytes. A Fetch request limits only compressed bytes,
// which can expand ten thousand times. It is safe for concurrent use.
type LimitedDecompressor struct {
	inner kgo.Decompressor
	limit int64
	used  atomic.Int64
}

// LimitDecompression wraps the decompressor of a client, which limits each batch.
func LimitDecompression(client *kgo.Client, limit int64) *LimitedDecompressor {
	inner, _ := client.OptValue(kgo.WithDecompressor).(kgo.Decompressor)
	return &LimitedDecompressor{inner: inner, limit: limit}
}

// Decompress implements kgo.Decompressor.
func (d *LimitedDecompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if d.used.Load() >= d.limit {
		return nil, ErrEnough
	}
	out, err := d.inner.Decompress(src, codec)
	d.used.Add(int64(len(out)))
	return out, err
}

// Reset allows as many bytes again.
func (d *LimitedDecompressor) Reset() { d.used.Store(0) }
