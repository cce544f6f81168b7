package entry

import (
	"encoding/binary"
	"errors"

	"millrace/partition"
)

// The kinds of records in an entry. The numbers are stored on disk and must never be reused.
const (
	KindBatch    = 1
	KindAdopt    = 2
	KindDrop     = 3
	KindLogStart = 4
	KindRoll     = 5
	KindExpire   = 6
	KindCommand  = 7
	// Kinds >= firstHeadedKind begin with the common head shown in the package comment. The head has the record's
	// length, so a release can tell an unknown kind from corruption.
	firstHeadedKind = 16
	KindExpect      = 16
	KindPrepare     = 17
	KindCopy        = 18
	KindSeal        = 19
	KindSettle      = 20
	KindRelease     = 21
	KindLeave       = 22
	KindEvict       = 23
	KindQueue       = 24
	KindRemote      = 25
	KindImport      = 26
	KindHistory     = 27
	KindLeadership  = 28
	KindState       = 29
	KindEvictFuture = 30
	newestKind      = KindEvictFuture
)

// The lengths of the header of an entry, and of a batch record.
const (
	HeaderSize = 16
	BatchSize  = 64
)

const (
	entryVersion  = 0
	adoptSize     = 32
	dropSize      = 24
	logStartSize  = 32
	rollSize      = 24
	headSize      = 40
	copySize      = headSize + 24
	settleSize    = headSize + 8
	expireSize    = 12
	commandHeader = 8

	flagRoll = 1
	// flagBase marks an adopt record that has the epoch base instead of the first leader epoch.
	flagBase = 2
	// flagTransactional is set if a batch belongs to a transaction.
	flagTransactional = 4
	// flagLast marks the final prepare record of a migration, whose manifest was taken after the source had sealed the
	// partition.
	flagLast = 1
)

// ErrMalformed is wrapped by the errors about data that no release writes.
var ErrMalformed = errors.New("malformed entry")

// Record is one decoded descriptor of an entry. Its kind determines which fields are used.
type Record struct {
	Kind      uint8
	Partition partition.ID

	// Fields of a batch record.
	Roll          bool
	BaseOffset    int64
	Count         int32
	Bytes         int
	CRC           uint32
	ProducerID    int64
	ProducerEpoch int16
	BaseSequence  int32
	MaxTimestamp  int64
	Transactional bool

	// Epoch is the first leader epoch of an adopted partition, or its epoch base if IsEpochBase is set.
	Epoch       int32
	IsEpochBase bool
	// Value is the new log start, the producer expiry in milliseconds, the end offset of a copy or import, or the epoch
	// base of a settle record.
	Value int64
	// Body is the part of variable length, such as a command of the catalog, a manifest or queue actions. It aliases
	// the entry's data.
	Body []byte
	// Number is the move number of a migration record, the cutoff time of an evict record, the id of a leadership, or
	// the partition's PartitionMeta.Home in queue, remote, import and history records. Last is flagLast.
	Number uint64
	Last   bool
	// KeepExpired is how many expired producers each partition remembers after an expire or evict record. 0, which is
	// all that entries below level 13 have, leaves them as they are.
	KeepExpired uint16
}

// EpochBase returns the epoch base of the partition that an adopt record creates, given the term of its entry. A
// negative first epoch means base 0.
func (r *Record) EpochBase(term uint64) int32 {
	switch {
	case r.IsEpochBase:
		return r.Epoch
	case r.Epoch < 0:
		return 0
	}
	return int32(int64(r.Epoch) - int64(term))
}

// Begin starts the data of an entry in b, which is empty. wall becomes Reader.Wall.
func Begin(b []byte, wall int64) []byte {
	b = append(b, entryVersion, 0, 0, 0, 0, 0, 0, 0)
	return binary.LittleEndian.AppendUint64(b, uint64(wall))
}

// End completes the data of an entry with the number of its records.
func End(b []byte, records int) { binary.LittleEndian.PutUint32(b[4:], uint32(records)) }

// AppendTo appends the record to the data of an entry.
func (r *Record) AppendTo(b []byte) []byte {
	le := binary.LittleEndian
	if r.HasHead() {
		return r.putHeaded(b)
	}
	flags, short := byte(0), r.KeepExpired
	if r.Kind == KindBatch {
		short = uint16(r.ProducerEpoch)
		if r.Roll {
			flags = flagRoll
		}
		if r.Transactional {
			flags |= flagTransactional
		}
	}
	if r.IsEpochBase {
		flags = flagBase
	}
	b = append(b, r.Kind, flags)
	b = le.AppendUint16(b, short)
	switch r.Kind {
	case KindCommand:
		b = le.AppendUint32(b, uint32(len(r.Body)))
		return append(b, r.Body...)
	case KindExpire:
		return le.AppendUint64(b, uint64(r.Value))
	}
	b = le.AppendUint32(b, uint32(r.Partition.Index))
	b = append(b, r.Partition.Topic[:]...)
	switch r.Kind {
	case KindBatch:
		b = le.AppendUint64(b, uint64(r.BaseOffset))
		b = le.AppendUint32(b, uint32(r.Count))
		b = le.AppendUint32(b, uint32(r.Bytes))
		b = le.AppendUint32(b, r.CRC)
		b = le.AppendUint32(b, uint32(r.BaseSequence))
		b = le.AppendUint64(b, uint64(r.ProducerID))
		b = le.AppendUint64(b, uint64(r.MaxTimestamp))
	case KindAdopt:
		b = le.AppendUint32(b, uint32(r.Epoch))
		b = le.AppendUint32(b, 0)
	case KindLogStart:
		b = le.AppendUint64(b, uint64(r.Value))
	}
	return b
}

// get decodes b, which must be exactly one record.
func (r *Record) get(b []byte) {
	le := binary.LittleEndian
	*r = Record{Kind: b[0]}
	if r.HasHead() {
		r.getHeaded(b)
		return
	}
	switch r.Kind {
	case KindCommand:
		r.Body = b[commandHeader:]
		return
	case KindExpire:
		r.KeepExpired, r.Value = le.Uint16(b[2:]), int64(le.Uint64(b[4:]))
		return
	}
	r.Partition.Index = int32(le.Uint32(b[4:]))
	copy(r.Partition.Topic[:], b[8:])
	switch r.Kind {
	case KindBatch:
		r.Roll, r.Transactional = b[1]&flagRoll != 0, b[1]&flagTransactional != 0
		r.ProducerEpoch = int16(le.Uint16(b[2:]))
		r.BaseOffset = int64(le.Uint64(b[24:]))
		r.Count = int32(le.Uint32(b[32:]))
		r.Bytes = int(le.Uint32(b[36:]))
		r.CRC = le.Uint32(b[40:])
		r.BaseSequence = int32(le.Uint32(b[44:]))
		r.ProducerID = int64(le.Uint64(b[48:]))
		r.MaxTimestamp = int64(le.Uint64(b[56:]))
	case KindAdopt:
		r.Epoch, r.IsEpochBase = int32(le.Uint32(b[24:])), b[1]&flagBase != 0
	case KindLogStart:
		r.Value = int64(le.Uint64(b[24:]))
	}
}

// HasPayload reports whether the record has bytes in the entry's payload.
func (r *Record) HasPayload() bool {
	return r.Kind == KindBatch || r.Kind == KindCopy || (r.Kind == KindImport && r.Bytes > 0)
}
