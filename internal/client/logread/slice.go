package logread

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/partition/batch"
)

// The memory of a kgo.Record with its pointer, and of a kgo.RecordHeader.
const (
	recordBytes = 176
	headerBytes = 40
)

var errMalformed = errors.New("a record of the batch is malformed")

// measure returns the length of the first record of a batch's records, its offset delta, and its memory once it is
// parsed. The length is 0 if it is malformed.
func measure(records []byte) (length int, offsetDelta int64, parsed int) {
	size, n := binary.Varint(records)
	if n <= 0 || size < 1 || size > int64(len(records)-n) {
		return 0, 0, 0
	}
	rest := records[n+1 : n+int(size)] // after the attributes
	next := func() int64 {
		value, n := binary.Varint(rest)
		rest = rest[max(n, 0):]
		return value
	}
	next() // the timestamp
	offsetDelta = next()
	for range 2 { // the key and the value
		skipped := next()
		rest = rest[min(max(skipped, 0), int64(len(rest))):]
	}
	headers := next()
	headers = min(max(headers, 0), int64(len(rest)), math.MaxInt32/(2*headerBytes))
	return n + int(size), offsetDelta, recordBytes + headerBytes*int(headers)
}

// parsedBytes returns the memory of a batch's records once they are parsed, without their data.
func parsedBytes(records []byte) int {
	var total int64
	for length, _, parsed := measure(records); length > 0; length, _, parsed = measure(records) {
		total, records = total+int64(parsed), records[length:]
	}
	return int(min(total, math.MaxInt32/2))
}

// slice returns an uncompressed batch with the records of raw from an offset on that take room bytes once they are
// parsed, but at least one. records is the decompressed content of raw.
func slice(raw, records []byte, offset int64, room int) (part []byte, parsed int, _ error) {
	const compressionBits, checksumAt = 7, 17
	var b kmsg.RecordBatch
	if err := errors.Join(batch.CheckCRC(raw), b.ReadFrom(raw)); err != nil {
		return nil, 0, err
	}
	from, to, lastDelta := 0, 0, int64(0)
	for b.NumRecords = 0; to < len(records); {
		length, delta, size := measure(records[to:])
		if length == 0 {
			return nil, 0, errMalformed
		}
		if b.NumRecords > 0 && (parsed+size > room || to-from >= DecompressedBytes) {
			b.LastOffsetDelta = int32(lastDelta)
			break
		}
		to += length
		if b.NumRecords == 0 && b.FirstOffset+delta < offset {
			from = to
			continue
		}
		b.NumRecords, parsed, lastDelta = b.NumRecords+1, parsed+size, delta
	}
	b.Attributes &^= compressionBits
	b.Records = records[from:to]
	b.Length = int32(batch.HeaderSize - batch.Overhead + len(b.Records))
	part = b.AppendTo(make([]byte, 0, batch.HeaderSize+len(b.Records)))
	binary.BigEndian.PutUint32(part[checksumAt:], batch.Checksum(part))
	return part, parsed, nil
}
