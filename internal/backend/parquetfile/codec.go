package parquetfile

import (
	"sync"

	"github.com/klauspost/compress/zstd"
	parquetzstd "github.com/parquet-go/parquet-go/compress/zstd"
)

// windowBytes covers a usual page.
const windowBytes = 512 << 10

// pageCodec is parquet-go's zstd codec with a small window. That one takes 8 MiB for each encoder, and again after
// garbage collections have emptied its pool.
type pageCodec struct {
	parquetzstd.Codec
	encoders sync.Pool
}

func (c *pageCodec) Encode(dst, src []byte) (_ []byte, err error) {
	e, ok := c.encoders.Get().(*zstd.Encoder)
	if !ok {
		e, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(windowBytes),
			zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true), zstd.WithEncoderCRC(false), zstd.WithAllLitEntropyCompression(true))
		if err != nil {
			return nil, err
		}
	}
	defer c.encoders.Put(e)
	return e.EncodeAll(src, dst[:0]), nil
}
