package batch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

// Compressed records are kept as they came, so consumers must be able to read what producers made. The libraries here read more
// than Kafka's Java clients do, which read more than librdkafka: that one loses what is behind the first frame, or ends its
// program. So what the Java client cannot read is refused, as Kafka refuses it, and what is not one frame is encoded anew.

var (
	errLinked     = errors.New("the LZ4 frame has dependent blocks, which Java clients cannot read: configure the producer for independent blocks")
	errLZ4Frame   = errors.New("an LZ4 frame must come first, version 1 and without a dictionary: Java clients read nothing else")
	errS2         = errors.New("the blocks are compressed with S2, which is not compatible with snappy")
	errZstdWindow = fmt.Errorf("the zstd frame has a window above %d MiB, which Java clients do not read", javaWindow>>20)
)

// javaWindow is the largest window of zstd for which Java clients have room.
const javaWindow = 1 << 27

// readable returns what Java clients read of compressed records. alone says that it is one frame with nothing behind it, as
// far as that can be told without decompressing it: frames of gzip cannot, and snappy has but one.
func readable(codec Codec, src []byte) (frames []byte, alone bool, err error) {
	switch codec {
	case Snappy:
		return src, true, checkSnappy(src)
	case LZ4:
		frame, err := firstLZ4(src)
		return frame, len(frame) == len(src), err
	case Zstd:
		return firstZstd(src)
	}
	return src, true, nil
}

// firstLZ4 walks over the blocks of a frame. What is wrong with them is found when they are decompressed.
func firstLZ4(src []byte) ([]byte, error) {
	if len(src) < lz4Header || binary.LittleEndian.Uint32(src) != binary.LittleEndian.Uint32(lz4Magic) {
		return nil, errLZ4Frame
	}
	const version, independent, blockSums, contentSize, reserved = 0x40, 0x20, 0x10, 0x08, 0x03
	flags := src[4]
	switch {
	case flags&0xc0 != version || flags&reserved != 0:
		return nil, errLZ4Frame
	case flags&independent == 0:
		return nil, errLinked
	}
	at := lz4Header
	if flags&contentSize != 0 {
		at += 8
	}
	for at+4 <= len(src) {
		size := int(binary.LittleEndian.Uint32(src[at:]) &^ lz4Plain)
		at += 4
		if size == 0 {
			if flags&lz4Summed != 0 {
				at += lz4Sum
			}
			return src[:min(at, len(src))], nil
		}
		if flags&blockSums != 0 {
			size += lz4Sum
		}
		at += size
	}
	return src, nil
}

// firstZstd looks at the headers of all frames: Java clients read them all, librdkafka not always.
func firstZstd(src []byte) ([]byte, bool, error) {
	shape, _ := zstdShapeOf(src)
	if shape.window > javaWindow {
		return nil, false, errZstdWindow
	}
	return src, shape.frames <= 1, nil
}

// checkSnappy refuses what only S2 has: a copy whose offset is that of the copy before it.
func checkSnappy(src []byte) error {
	if !bytes.HasPrefix(src, xerialMagic) {
		return checkSnappyBlock(src)
	}
	for at := xerialHeader; at+4 <= len(src); {
		size := int(int32(binary.BigEndian.Uint32(src[at:])))
		at += 4
		if size < 0 || size > len(src)-at {
			return nil // found when it is decompressed
		}
		if err := checkSnappyBlock(src[at : at+size]); err != nil {
			return err
		}
		at += size
	}
	return nil
}

// checkSnappyBlock walks over the elements of a block.
func checkSnappyBlock(src []byte) error {
	at := 0
	for at < len(src) && src[at] >= 0x80 { // the length
		at++
	}
	for at++; at < len(src); {
		switch tag := src[at]; tag & 3 {
		case 0:
			n := int(tag >> 2)
			at++
			if n >= 60 {
				size := n - 59
				if at+size > len(src) {
					return nil
				}
				n = 0
				for i := range size {
					n |= int(src[at+i]) << (8 * i)
				}
				at += size
			}
			at += n + 1
		case 1:
			if tag&0xe0 == 0 && at+1 < len(src) && src[at+1] == 0 {
				return errS2
			}
			at += 2
		case 2:
			at += 3
		default:
			at += 5
		}
	}
	return nil
}
