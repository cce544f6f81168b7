package source

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"millrace/net/wire"
	"millrace/partition/batch"
)

// The message formats v0 and v1:
//
//	offset 8 | size 4 | CRC32 4 | magic 1 | attributes 1 | timestamp 8 (v1) | key size 4 | key | value size 4 | value
//
// The value of a compressed message is a sequence of messages. In v1 their offsets are relative, and the last one has the
// offset of the outer message.
const (
	magicAt   = 16
	codecBits = 7
	// convertBytes is the size from which a conversion leaves the remaining messages to the next fetch.
	convertBytes = 1 << 20
)

var errCorruptMessage = errors.New("its size or its CRC is wrong")

type message struct {
	batch.Record
	magic, attributes int8
}

// messages calls do for the whole messages at the start of b, up to the first record batch.
func messages(b []byte, do func(message) error) error {
	for len(b) > magicAt && b[magicAt] < batch.Magic {
		size := int64(binary.BigEndian.Uint32(b[8:])) + batch.Overhead
		if size > int64(len(b)) {
			break
		}
		if size <= magicAt || crc32.ChecksumIEEE(b[magicAt:size]) != binary.BigEndian.Uint32(b[batch.Overhead:]) {
			return errCorruptMessage
		}
		r := wire.NewReader(b[magicAt:size])
		m := message{batch.Record{Offset: int64(binary.BigEndian.Uint64(b)), Timestamp: batch.NoTimestamp}, r.Int8(), r.Int8()}
		if m.magic == 1 {
			m.Timestamp = r.Int64()
		}
		m.Key, m.Value = r.Bytes(true), r.Bytes(true)
		if r.Err() != nil {
			return errCorruptMessage
		}
		if err := do(m); err != nil {
			return err
		}
		b = b[size:]
	}
	return nil
}

// convert returns the messages from an offset on as uncompressed batches of leader epoch 0. Each record gets its own batch, so
// that the result depends neither on where a response ends nor on compaction, and can be compared later.
func convert(b []byte, offset int64) (batches []byte, err error) {
	coders := batch.NewCoders()
	emit := func(m message) (err error) {
		if m.Offset < offset || len(batches) >= convertBytes {
			return nil
		}
		h := batch.Header{
			BaseOffset: m.Offset, Attributes: int16(m.attributes) & batch.LogAppendTimeBit, MaxTimestamp: m.Timestamp,
			ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence,
		}
		offset = m.Offset + 1
		batches, err = batch.Encode(batches, h, []batch.Record{m.Record}, nil)
		return err
	}
	err = messages(b, func(m message) error {
		if m.attributes&codecBits == 0 || len(batches) >= convertBytes {
			return emit(m)
		}
		return m.unwrap(coders, emit)
	})
	if err != nil && len(batches) == 0 {
		return nil, fmt.Errorf("cannot convert the source's message from before Kafka 0.11 at offset %d: %w", offset, err)
	}
	return batches, nil
}

// unwrap calls do for the messages within a compressed one.
func (m message) unwrap(coders *batch.Coders, do func(message) error) error {
	inner, err := coders.Decompress(batch.Codec(m.attributes&codecBits), m.Value, batch.DefaultMaxDecompressed)
	if err != nil {
		return err
	}
	shift := int64(0)
	if err := messages(inner, func(last message) error {
		shift = m.Offset - last.Offset
		return nil
	}); err != nil {
		return err
	}
	return messages(inner, func(one message) error {
		one.attributes = m.attributes
		if m.magic == 1 {
			one.Offset += shift
		}
		if int16(m.attributes)&batch.LogAppendTimeBit != 0 {
			one.Timestamp = m.Timestamp
		}
		return do(one)
	})
}
