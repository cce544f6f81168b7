package shard

import (
	"encoding/binary"
	"errors"
	"fmt"

	"millrace/partition"
)

// The kinds of records in an entry. The numbers are stored on disk and must never be reused.
const (
	kindBatch    = 1
	kindAdopt    = 2
	kindDrop     = 3
	kindLogStart = 4
	kindRoll     = 5
	kindExpire   = 6
	kindCommand  = 7
	// Kinds >= firstHeadedKind begin with the common head shown in the package comment. The head has the record's
	// length, so a release can tell an unknown kind from corruption.
	firstHeadedKind = 16
	kindExpect      = 16
	kindPrepare     = 17
	kindCopy        = 18
	kindSeal        = 19
	kindSettle      = 20
	kindRelease     = 21
	kindLeave       = 22
	kindEvict       = 23 // since level 6
	kindQueue       = 24 // since level 6
	kindRemote      = 25 // since level 6
	kindImport      = 26 // since level 6
	kindHistory     = 27 // since level 8
	kindLeadership  = 28 // since level 9
	kindState       = 29 // since level 11
	kindEvictFuture = 30 // since level 11
	newestKind      = kindEvictFuture

	kindReadIndex = 255 // a request kind only; never written to an entry
)

const (
	entryVersion    = 0
	entryHeaderSize = 16
	batchSize       = 64
	adoptSize       = 32
	dropSize        = 24
	logStartSize    = 32
	rollSize        = 24
	headSize        = 40
	copySize        = headSize + 24
	settleSize      = headSize + 8
	expireSize      = 12
	commandHeader   = 8

	flagRoll = 1
	// flagBase marks an adopt record that has the epoch base instead of the first leader epoch.
	flagBase = 2
	// flagTransactional is set if a batch belongs to a transaction; since level 5.
	flagTransactional = 4
	// flagLast marks the final prepare record of a migration, whose manifest was taken after the seal.
	flagLast = 1
)

var errMalformed = errors.New("malformed entry")

// record is one decoded descriptor of an entry. Its kind determines which fields are used.
type record struct {
	kind      uint8
	partition partition.ID

	// Fields of a batch record.
	roll          bool
	baseOffset    int64
	count         int32
	bytes         int
	crc           uint32
	producerID    int64
	producerEpoch int16
	baseSequence  int32
	maxTimestamp  int64
	transactional bool

	// epoch is the first leader epoch of an adopted partition, or its epoch base if isEpochBase is set.
	epoch       int32
	isEpochBase bool
	// value is the new log start, the producer expiry in milliseconds, the end offset of a copy or import, or the epoch
	// base of a settle record.
	value int64
	// command is the variable-length body, such as a Machine command, a manifest or queue actions. It aliases the
	// entry's data.
	command []byte
	// number is the move number of a migration record, the cutoff time of an evict record, the id of a leadership, or
	// the partition's home in queue, remote, import and history records. last is flagLast.
	number uint64
	last   bool
	// keepExpired is how many expired producers each partition remembers after an expire or evict record. It is 0 below
	// level 13, which leaves them as they are.
	keepExpired uint16
}

// base returns the epoch base of the partition that an adopt record creates, given the term of its entry. A negative
// first epoch means base 0.
func (r *record) base(term uint64) int32 {
	switch {
	case r.isEpochBase:
		return r.epoch
	case r.epoch < 0:
		return 0
	}
	return int32(int64(r.epoch) - int64(term))
}

// beginEntry starts the data of an entry in b, which is empty; endEntry fills in the number of records.
func beginEntry(b []byte, wall int64) []byte {
	b = append(b, entryVersion, 0, 0, 0, 0, 0, 0, 0)
	return binary.LittleEndian.AppendUint64(b, uint64(wall))
}

func endEntry(b []byte, records int) { binary.LittleEndian.PutUint32(b[4:], uint32(records)) }

// put appends the record to the data of an entry.
func (r *record) put(b []byte) []byte {
	le := binary.LittleEndian
	if r.kind >= firstHeadedKind {
		return r.putHeaded(b)
	}
	flags, short := byte(0), r.keepExpired
	if r.kind == kindBatch {
		short = uint16(r.producerEpoch)
		if r.roll {
			flags = flagRoll
		}
		if r.transactional {
			flags |= flagTransactional
		}
	}
	if r.isEpochBase {
		flags = flagBase
	}
	b = append(b, r.kind, flags)
	b = le.AppendUint16(b, short)
	switch r.kind {
	case kindCommand:
		b = le.AppendUint32(b, uint32(len(r.command)))
		return append(b, r.command...)
	case kindExpire:
		return le.AppendUint64(b, uint64(r.value))
	}
	b = le.AppendUint32(b, uint32(r.partition.Index))
	b = append(b, r.partition.Topic[:]...)
	switch r.kind {
	case kindBatch:
		b = le.AppendUint64(b, uint64(r.baseOffset))
		b = le.AppendUint32(b, uint32(r.count))
		b = le.AppendUint32(b, uint32(r.bytes))
		b = le.AppendUint32(b, r.crc)
		b = le.AppendUint32(b, uint32(r.baseSequence))
		b = le.AppendUint64(b, uint64(r.producerID))
		b = le.AppendUint64(b, uint64(r.maxTimestamp))
	case kindAdopt:
		b = le.AppendUint32(b, uint32(r.epoch))
		b = le.AppendUint32(b, 0)
	case kindLogStart:
		b = le.AppendUint64(b, uint64(r.value))
	}
	return b
}

// entryReader reads the records of an entry one after the other.
type entryReader struct {
	wall  int64
	left  int
	bytes []byte
}

// readEntry begins to read the data of an entry. It fails if the header is truncated or has an unknown version.
func readEntry(data []byte) (entryReader, error) {
	switch {
	case len(data) < entryHeaderSize:
		return entryReader{}, fmt.Errorf("%w: %d bytes are too short for a header", errMalformed, len(data))
	case data[0] != entryVersion:
		return entryReader{}, fmt.Errorf("entry version %d is from a newer release; this one supports up to %d",
			data[0], entryVersion)
	}
	return entryReader{
		wall:  int64(binary.LittleEndian.Uint64(data[8:])),
		left:  int(binary.LittleEndian.Uint32(data[4:])),
		bytes: data[entryHeaderSize:],
	}, nil
}

// next reads a record into r; it returns false when there is none left.
func (e *entryReader) next(r *record) (bool, error) {
	if e.left == 0 {
		if len(e.bytes) > 0 {
			return false, fmt.Errorf("%w: %d bytes after the last record", errMalformed, len(e.bytes))
		}
		return false, nil
	}
	b := e.bytes
	size := recordSize(b)
	if size == 0 || size > len(b) {
		return false, fmt.Errorf("%w: %d records are missing", errMalformed, e.left)
	}
	if b[0] > newestKind {
		return false, fmt.Errorf("unknown record kind %d, written by a newer release", b[0])
	}
	e.left--
	e.bytes = b[size:]
	r.get(b[:size])
	return true, nil
}

// entryData is the data of a Raft entry.
type entryData []byte

// records iterates over the records, with the size of each one's descriptor. It stops silently at anything malformed, so it is
// for accounting and heuristics only. Code that changes state uses readEntry, and handles its errors.
func (data entryData) records(yield func(rec record, size int) bool) {
	if len(data) == 0 { // a no-op entry
		return
	}
	entry, err := readEntry(data)
	if err != nil {
		return
	}
	for {
		var rec record
		unread := len(entry.bytes)
		more, _ := entry.next(&rec) // an error comes with false
		if !more || !yield(rec, unread-len(entry.bytes)) {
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
	case kindBatch:
		return batchSize
	case kindAdopt:
		return adoptSize
	case kindDrop:
		return dropSize
	case kindLogStart:
		return logStartSize
	case kindRoll:
		return rollSize
	case kindExpire:
		return expireSize
	case kindCommand:
		return commandHeader + int(binary.LittleEndian.Uint32(b[4:]))
	}
	if size := int(binary.LittleEndian.Uint32(b[4:])); b[0] >= firstHeadedKind && size >= minRecordSize(b[0]) {
		return size
	}
	return 0
}

// get decodes b, which must be exactly one record.
func (r *record) get(b []byte) {
	le := binary.LittleEndian
	*r = record{kind: b[0]}
	if r.kind >= firstHeadedKind {
		r.getHeaded(b)
		return
	}
	switch r.kind {
	case kindCommand:
		r.command = b[commandHeader:]
		return
	case kindExpire:
		r.keepExpired, r.value = le.Uint16(b[2:]), int64(le.Uint64(b[4:]))
		return
	}
	r.partition.Index = int32(le.Uint32(b[4:]))
	copy(r.partition.Topic[:], b[8:])
	switch r.kind {
	case kindBatch:
		r.roll, r.transactional = b[1]&flagRoll != 0, b[1]&flagTransactional != 0
		r.producerEpoch = int16(le.Uint16(b[2:]))
		r.baseOffset = int64(le.Uint64(b[24:]))
		r.count = int32(le.Uint32(b[32:]))
		r.bytes = int(le.Uint32(b[36:]))
		r.crc = le.Uint32(b[40:])
		r.baseSequence = int32(le.Uint32(b[44:]))
		r.producerID = int64(le.Uint64(b[48:]))
		r.maxTimestamp = int64(le.Uint64(b[56:]))
	case kindAdopt:
		r.epoch, r.isEpochBase = int32(le.Uint32(b[24:])), b[1]&flagBase != 0
	case kindLogStart:
		r.value = int64(le.Uint64(b[24:]))
	}
}
