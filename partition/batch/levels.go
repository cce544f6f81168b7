package batch

import (
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// compressors keeps one compressor for each codec and level, so that topics with different levels do not make them anew for each
// batch. Levels are Kafka's; 0 is the codec's default.
type compressors struct {
	level int // of the next batch
	gzip  [gzip.BestCompression + 1]*gzip.Writer
	lz4   [len(lz4Levels)]*lz4.Writer
	zstd  [zstd.SpeedBestCompression + 1]*zstd.Encoder
}

func (c *compressors) gzipTo(out io.Writer) (w *gzip.Writer, err error) {
	i, level := 0, gzip.DefaultCompression
	if c.level > 0 {
		level = min(c.level, gzip.BestCompression)
		i = level
	}
	if c.gzip[i] == nil {
		c.gzip[i], err = gzip.NewWriterLevel(out, level)
	} else {
		c.gzip[i].Reset(out)
	}
	return c.gzip[i], err
}

// lz4Default is Kafka's default level. It selects the fast compressor; all others, from 1 to 17, select the high compressor.
const lz4Default = 9

var lz4Levels = [...]lz4.CompressionLevel{lz4.Fast, lz4.Level1, lz4.Level2, lz4.Level3, lz4.Level4, lz4.Level5, lz4.Level6, lz4.Level7,
	lz4.Level8, lz4.Level9}

func (c *compressors) lz4To(out io.Writer) (*lz4.Writer, error) {
	i := 0
	if c.level > 0 && c.level != lz4Default {
		i = min((c.level+1)/2, len(lz4Levels)-1)
	}
	if c.lz4[i] != nil {
		c.lz4[i].Reset(out)
		return c.lz4[i], nil
	}
	w := lz4.NewWriter(out)
	// Independent blocks of 64 KiB without a content checksum: what every Kafka client reads.
	if err := w.Apply(lz4.ConcurrencyOption(1), lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(false),
		lz4.CompressionLevelOption(lz4Levels[i])); err != nil {
		return nil, err
	}
	c.lz4[i] = w
	return w, nil
}

// Kafka's default level, zstdDefault, takes the fastest encoder for records of up to smallZstdBytes. Filling the larger
// tables of the next one costs more time than the rest of a produce, and saves at most a twentieth of such a batch.
const (
	zstdDefault    = 3
	smallZstdBytes = 16 << 10
)

// zstdEncoder returns the nearest of four levels. The library has a fifth, which is too slow for the produce path.
func (c *compressors) zstdEncoder(bytes int) (w *zstd.Encoder, err error) {
	level := zstd.SpeedDefault
	if c.level != 0 {
		level = min(zstd.EncoderLevelFromZstd(c.level), zstd.SpeedBestCompression)
	}
	if c.level == zstdDefault && bytes <= smallZstdBytes {
		level = zstd.SpeedFastest
	}
	if c.zstd[level] == nil {
		c.zstd[level], err = zstd.NewWriter(nil, zstd.WithEncoderLevel(level), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true),
			zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false), zstd.WithAllLitEntropyCompression(true))
	}
	return c.zstd[level], err
}
