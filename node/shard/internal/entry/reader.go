package entry

import (
	"encoding/binary"
	"fmt"

	"millrace/wal"
)

// Reader reads the records of an entry one after the other.
type Reader struct {
	// Wall is the wall clock of the leader at the proposal, in milliseconds since 1970.
	Wall  int64
	left  int
	bytes []byte
}

// Read begins to read the data of an entry. It fails if the header is truncated or has an unknown version.
func Read(data []byte) (Reader, error) {
	switch {
	case len(data) < HeaderSize:
		return Reader{}, fmt.Errorf("%w: %d bytes are too short for a header", ErrMalformed, len(data))
	case data[0] != entryVersion:
		return Reader{}, fmt.Errorf("entry version %d is from a newer release; this one supports up to %d",
			data[0], entryVersion)
	}
	return Reader{
		Wall:  int64(binary.LittleEndian.Uint64(data[8:])),
		left:  int(binary.LittleEndian.Uint32(data[4:])),
		bytes: data[HeaderSize:],
	}, nil
}

// Next reads a record into r; it returns false when there is none left.
func (e *Reader) Next(r *Record) (bool, error) {
	if e.left == 0 {
		if len(e.bytes) > 0 {
			return false, fmt.Errorf("%w: %d bytes after the last record", ErrMalformed, len(e.bytes))
		}
		return false, nil
	}
	b := e.bytes
	size := recordSize(b)
	if size == 0 || size > len(b) {
		return false, fmt.Errorf("%w: %d records are missing", ErrMalformed, e.left)
	}
	if b[0] > newestKind {
		return false, fmt.Errorf("unknown record kind %d, written by a newer release", b[0])
	}
	e.left--
	e.bytes = b[size:]
	r.get(b[:size])
	return true, nil
}

// Data is the data of a Raft entry.
type Data []byte

// Records iterates over the records, with the size of each one's descriptor. It stops silently at anything malformed,
// so it is for accounting and heuristics only. Code that changes state uses Read, and handles its errors.
func (data Data) Records(yield func(rec Record, size int) bool) {
	if len(data) == 0 { // a no-op entry
		return
	}
	reader, err := Read(data)
	if err != nil {
		return
	}
	for {
		var rec Record
		unread := len(reader.bytes)
		more, _ := reader.Next(&rec) // an error comes with false
		if !more || !yield(rec, unread-len(reader.bytes)) {
			return
		}
	}
}

// recordSize returns the length of the first record in b, or 0 if its header is truncated or invalid.
func recordSize(b []byte) int {
	if len(b) < commandHeader {
		return 0
	}
	switch b[0] {
	case KindBatch:
		return BatchSize
	case KindAdopt:
		return adoptSize
	case KindDrop:
		return dropSize
	case KindLogStart:
		return logStartSize
	case KindRoll:
		return rollSize
	case KindExpire:
		return expireSize
	case KindCommand:
		return commandHeader + int(binary.LittleEndian.Uint32(b[4:]))
	}
	if size := int(binary.LittleEndian.Uint32(b[4:])); b[0] >= firstHeadedKind && size >= minRecordSize(b[0]) {
		return size
	}
	return 0
}

// PayloadSize returns the size of the payload that the records of an entry declare.
func PayloadSize(data []byte) (int, error) {
	reader, err := Read(data)
	if err != nil {
		return 0, err
	}
	total := 0
	var rec Record
	for {
		more, err := reader.Next(&rec)
		if err != nil || !more {
			return total, err
		}
		if rec.HasPayload() {
			if rec.Bytes < 0 || rec.Bytes > wal.MaxRecord {
				return 0, fmt.Errorf("%w: a batch of %d bytes", ErrMalformed, rec.Bytes)
			}
			total += rec.Bytes
		}
	}
}

// normalType is the wal.Entry.Type of all entries but membership changes.
const normalType = 0

// HasRecords reports whether the data of an entry consists of records. Otherwise it is empty, or a membership change.
func HasRecords(e *wal.Entry) bool { return e.Type == normalType && len(e.Data) > 0 }
