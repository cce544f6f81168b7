package shard

import "encoding/binary"

// minRecordSize is the length of the shortest record of a kind that begins with the common head.
func minRecordSize(kind uint8) int {
	switch kind {
	case kindCopy, kindImport:
		return copySize
	case kindSettle:
		return settleSize
	}
	return headSize
}

// putHeaded appends a record that begins with the common head.
func (r *record) putHeaded(b []byte) []byte {
	le := binary.LittleEndian
	flags := byte(0)
	if r.last {
		flags = flagLast
	}
	b = le.AppendUint16(append(b, r.kind, flags), r.keepExpired)
	b = le.AppendUint32(b, uint32(minRecordSize(r.kind)+len(r.command)))
	b = le.AppendUint32(b, uint32(r.partition.Index))
	b = le.AppendUint32(b, 0)
	b = append(b, r.partition.Topic[:]...)
	b = le.AppendUint64(b, r.number)
	switch r.kind {
	case kindPrepare, kindQueue, kindRemote, kindHistory, kindState:
		b = append(b, r.command...)
	case kindCopy, kindImport:
		b = le.AppendUint64(b, uint64(r.baseOffset))
		b = le.AppendUint64(b, uint64(r.value))
		b = le.AppendUint32(b, uint32(r.bytes))
		b = append(le.AppendUint32(b, 0), r.command...)
	case kindSettle:
		b = le.AppendUint32(b, uint32(int32(r.value)))
		b = le.AppendUint32(b, 0)
	}
	return b
}

// getHeaded reads a record that begins with the common head.
func (r *record) getHeaded(b []byte) {
	le := binary.LittleEndian
	r.partition.Index = int32(le.Uint32(b[8:]))
	copy(r.partition.Topic[:], b[16:])
	r.number = le.Uint64(b[32:])
	switch r.kind {
	case kindPrepare:
		r.last, r.command = b[1]&flagLast != 0, b[headSize:]
	case kindQueue, kindRemote, kindHistory, kindState:
		r.command = b[headSize:]
	case kindEvict, kindEvictFuture:
		r.keepExpired = le.Uint16(b[2:])
	case kindImport:
		r.command = b[copySize:]
		fallthrough
	case kindCopy:
		r.baseOffset, r.value, r.bytes = int64(le.Uint64(b[40:])), int64(le.Uint64(b[48:])), int(le.Uint32(b[56:]))
	case kindSettle:
		r.value = int64(int32(le.Uint32(b[40:])))
	}
}

// hasPayload reports whether the record has bytes in the entry's payload.
func (r *record) hasPayload() bool {
	return r.kind == kindBatch || r.kind == kindCopy || (r.kind == kindImport && r.bytes > 0)
}
