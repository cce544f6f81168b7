package wal

import (
	"encoding/binary"
	"fmt"

	"millrace/internal/base/crc"
	"millrace/node/host"
)

// Constants of the on-disk format, which doc.go describes.
const (
	formatVersion = 1

	fileMagic       = "MRWALOG\x00"
	fileHeaderBytes = 64         // encoded length of the file header, without padding
	headerBlock     = host.Align // the file header has a block of its own; groups begin after it

	groupMagic       = 0x4757524d // "MRWG"
	groupHeaderBytes = 64

	recordHeaderBytes = 48
	recordAlign       = 8
)

// Kinds of records.
const (
	kindShard  = 1 // hard state and compaction point of a shard
	kindEntry  = 2 // a Raft entry; supersedes its shard's entries with the same or a higher index
	kindCopy   = 3 // a relocated Raft entry; supersedes nothing
	kindState  = 4 // a keyed record
	kindDelete = 5 // deletes a keyed record
	kindForget = 6 // deletes a shard with all its records
)

// fileHeader is the first block of a log file. It is durable before the file is renamed to its .wal name.
type fileHeader struct {
	directory  [16]byte
	generation uint64 // cryptographically random, and new for each use of the file
	number     uint64 // file number, which orders the files of the log
	size       int64
}

// put encodes the header into block, which must be headerBlock zero bytes.
func (h fileHeader) put(block []byte) {
	copy(block, fileMagic)
	le := binary.LittleEndian
	le.PutUint32(block[8:], formatVersion)
	copy(block[16:32], h.directory[:])
	le.PutUint64(block[32:], h.generation)
	le.PutUint64(block[40:], h.number)
	le.PutUint64(block[48:], uint64(h.size))
	le.PutUint32(block[60:], crc.Checksum(block[:60]))
}

// parseFileHeader decodes a file header and verifies that it has the given data directory ID and file number. name is
// used only in errors.
func parseFileHeader(block []byte, name string, directory [16]byte, number uint64) (fileHeader, error) {
	var h fileHeader
	le := binary.LittleEndian
	if len(block) < fileHeaderBytes || string(block[:8]) != fileMagic {
		return h, fmt.Errorf("%w: %s does not begin with the header of a log file", ErrCorrupt, name)
	}
	// Check the version before the checksum: a newer format may store its checksum at another position, and must not be
	// reported as corrupt.
	if v := le.Uint32(block[8:]); v > formatVersion {
		return h, fmt.Errorf("%w: %s has format %d, but this release supports formats up to %d only: "+
			"use the release that wrote it, or a newer one", ErrForeign, name, v, formatVersion)
	}
	if crc.Checksum(block[:60]) != le.Uint32(block[60:]) || le.Uint32(block[8:]) == 0 {
		return h, fmt.Errorf("%w: the header of %s has a bad checksum", ErrCorrupt, name)
	}
	copy(h.directory[:], block[16:32])
	h.generation = le.Uint64(block[32:])
	h.number = le.Uint64(block[40:])
	h.size = int64(le.Uint64(block[48:]))
	if h.directory != directory {
		return h, fmt.Errorf("%w: %s belongs to data directory %x, not to %x: restore the right directory",
			ErrForeign, name, h.directory, directory)
	}
	if h.number != number || h.size < minFileSize || h.size%host.Align != 0 {
		return h, fmt.Errorf("%w: the header of %s declares file number %d and %d bytes",
			ErrCorrupt, name, h.number, h.size)
	}
	return h, nil
}

// groupHeader is the start of a group. Its file offset is a multiple of host.Align.
type groupHeader struct {
	generation uint64
	number     uint64 // number of the file that contains the group
	offset     int64  // file offset of this header
	sequence   uint64 // numbers the groups from 1, contiguously across files
	firstFile  uint64 // number of the oldest file that recovery needs if this is the last group
	length     int64  // bytes from the start of this header to the end of the last record
	records    uint32
	inFlight   uint32 // number of earlier groups still in flight when this one was assembled
}

// durableThrough returns the sequence number of the last group known to be durable when this one was assembled.
func (h groupHeader) durableThrough() uint64 { return h.sequence - 1 - uint64(h.inFlight) }

func (h groupHeader) put(b []byte) {
	le := binary.LittleEndian
	le.PutUint32(b, groupMagic)
	le.PutUint32(b[4:], h.records)
	le.PutUint64(b[8:], h.generation)
	le.PutUint64(b[16:], h.number)
	le.PutUint64(b[24:], uint64(h.offset))
	le.PutUint64(b[32:], h.sequence)
	le.PutUint64(b[40:], h.firstFile)
	le.PutUint64(b[48:], uint64(h.length))
	le.PutUint32(b[56:], h.inFlight)
	le.PutUint32(b[60:], crc.Checksum(b[:60]))
}

// parseGroupHeader decodes b, which was read from file f at offset. It returns false unless b is a valid group header
// written at that offset in this generation of the file. That rejects zeros, data of earlier generations, payload
// bytes, and torn or corrupt headers.
func parseGroupHeader(b []byte, f fileHeader, offset int64) (groupHeader, bool) {
	le := binary.LittleEndian
	if le.Uint32(b) != groupMagic || crc.Checksum(b[:60]) != le.Uint32(b[60:]) {
		return groupHeader{}, false
	}
	h := groupHeader{
		records:    le.Uint32(b[4:]),
		generation: le.Uint64(b[8:]),
		number:     le.Uint64(b[16:]),
		offset:     int64(le.Uint64(b[24:])),
		sequence:   le.Uint64(b[32:]),
		firstFile:  le.Uint64(b[40:]),
		length:     int64(le.Uint64(b[48:])),
		inFlight:   le.Uint32(b[56:]),
	}
	belongsHere := h.generation == f.generation && h.number == f.number && h.offset == offset
	fits := h.length >= groupHeaderBytes && h.length <= f.size-offset &&
		int64(h.records) <= (h.length-groupHeaderBytes)/recordHeaderBytes
	return h, belongsHere && fits && uint64(h.inFlight) < h.sequence
}

// seed returns the initial value for the checksums of the group's records. It depends on the generation and the
// sequence number, so that stale records of another group fail their checksums.
func (h groupHeader) seed() uint32 {
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], h.generation)
	binary.LittleEndian.PutUint64(b[8:], h.sequence)
	return crc.Checksum(b[:])
}

// recordHeader begins a record, at a multiple of recordAlign in the file. Data, padding and payload follow.
type recordHeader struct {
	kind      uint8
	entryType uint8
	pad       uint16 // length of the padding between data and payload
	data      uint32 // length of the data, including the place table
	payload   uint32 // length of the payload, excluding external parts
	table     uint32 // length of the place table; 0 if there are no external parts
	shard     uint64
	index     uint64
	term      uint64
	// payloadSum is the checksum of the payload bytes in the record, initialized with the group's seed. It is separate
	// from the checksum of header and data, so that recovery can verify those without reading the payload.
	payloadSum uint32
}

// size returns the encoded length of the whole record, including its header and alignment padding.
func (h recordHeader) size() int64 {
	n := int64(recordHeaderBytes) + int64(h.data) + int64(h.pad) + int64(h.payload)
	return (n + recordAlign - 1) &^ (recordAlign - 1)
}

// put writes the header with its checksum, which covers everything from byte 4 to the end of data.
func (h recordHeader) put(b []byte, seed uint32, data []byte) {
	le := binary.LittleEndian
	le.PutUint32(b[4:], h.payloadSum)
	le.PutUint32(b[8:], h.data)
	le.PutUint32(b[12:], h.payload)
	b[16], b[17] = h.kind, h.entryType
	le.PutUint16(b[18:], h.pad)
	le.PutUint32(b[20:], h.table)
	le.PutUint64(b[24:], h.shard)
	le.PutUint64(b[32:], h.index)
	le.PutUint64(b[40:], h.term)
	sum := crc.Update(seed, b[4:recordHeaderBytes])
	le.PutUint32(b, crc.Update(sum, data))
}

// parseRecordHeader decodes a record header. It also returns the stored checksum, which the caller must verify.
func parseRecordHeader(b []byte) (recordHeader, uint32) {
	le := binary.LittleEndian
	return recordHeader{
		payloadSum: le.Uint32(b[4:]),
		data:       le.Uint32(b[8:]),
		payload:    le.Uint32(b[12:]),
		kind:       b[16],
		entryType:  b[17],
		pad:        le.Uint16(b[18:]),
		table:      le.Uint32(b[20:]),
		shard:      le.Uint64(b[24:]),
		index:      le.Uint64(b[32:]),
		term:       le.Uint64(b[40:]),
	}, le.Uint32(b)
}

// shardRecord is the data of a kindShard record.
type shardRecord struct {
	hard    HardState
	compact uint64
	// cut, if not 0, discards all of the shard's entries written before this record. Its value is the Compact of the
	// append that had Cut set.
	cut uint64
}

const (
	shardRecordBytes   = 32
	settledRecordBytes = 40 // with HardState.Settled; since feature level 5
	cutRecordBytes     = 48 // with HardState.Settled and cut; since feature level 5
)

// put encodes the record into b and returns the prefix used, at most cutRecordBytes. It omits trailing optional fields
// that are 0, which keeps the usual record short.
func (s shardRecord) put(b []byte) []byte {
	le := binary.LittleEndian
	le.PutUint64(b, s.hard.Term)
	le.PutUint64(b[8:], s.hard.Vote)
	le.PutUint64(b[16:], s.hard.Commit)
	le.PutUint64(b[24:], s.compact)
	if s.hard.Settled == 0 && s.cut == 0 {
		return b[:shardRecordBytes]
	}
	le.PutUint64(b[32:], s.hard.Settled)
	if s.cut == 0 {
		return b[:settledRecordBytes]
	}
	le.PutUint64(b[40:], s.cut)
	return b[:cutRecordBytes]
}

func parseShardRecord(b []byte) (shardRecord, bool) {
	if len(b) != shardRecordBytes && len(b) != settledRecordBytes && len(b) != cutRecordBytes {
		return shardRecord{}, false
	}
	le := binary.LittleEndian
	s := shardRecord{
		hard:    HardState{Term: le.Uint64(b), Vote: le.Uint64(b[8:]), Commit: le.Uint64(b[16:])},
		compact: le.Uint64(b[24:]),
	}
	if len(b) >= settledRecordBytes {
		s.hard.Settled = le.Uint64(b[32:])
	}
	if len(b) == cutRecordBytes {
		s.cut = le.Uint64(b[40:])
	}
	return s, true
}

func roundUp(n int64) int64 { return (n + host.Align - 1) &^ (host.Align - 1) }
