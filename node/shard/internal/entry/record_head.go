package entry

import "encoding/binary"

// HasHead reports whether the record begins with the common head that the package comment shows.
func (r *Record) HasHead() bool { return r.Kind >= firstHeadedKind }

// minRecordSize is the length of the shortest record of a kind that begins with the common head.
func minRecordSize(kind uint8) int {
	switch kind {
	case KindCopy, KindImport:
		return copySize
	case KindSettle:
		return settleSize
	}
	return headSize
}

// putHeaded appends a record that begins with the common head.
func (r *Record) putHeaded(b []byte) []byte {
	le := binary.LittleEndian
	flags := byte(0)
	if r.Last {
		flags = flagLast
	}
	b = le.AppendUint16(append(b, r.Kind, flags), r.KeepExpired)
	b = le.AppendUint32(b, uint32(minRecordSize(r.Kind)+len(r.Body)))
	b = le.AppendUint32(b, uint32(r.Partition.Index))
	b = le.AppendUint32(b, 0)
	b = append(b, r.Partition.Topic[:]...)
	b = le.AppendUint64(b, r.Number)
	switch r.Kind {
	case KindPrepare, KindQueue, KindRemote, KindHistory, KindState:
		b = append(b, r.Body...)
	case KindCopy, KindImport:
		b = le.AppendUint64(b, uint64(r.BaseOffset))
		b = le.AppendUint64(b, uint64(r.Value))
		b = le.AppendUint32(b, uint32(r.Bytes))
		b = append(le.AppendUint32(b, 0), r.Body...)
	case KindSettle:
		b = le.AppendUint32(b, uint32(int32(r.Value)))
		b = le.AppendUint32(b, 0)
	}
	return b
}

// getHeaded reads a record that begins with the common head.
func (r *Record) getHeaded(b []byte) {
	le := binary.LittleEndian
	r.Partition.Index = int32(le.Uint32(b[8:]))
	copy(r.Partition.Topic[:], b[16:])
	r.Number = le.Uint64(b[32:])
	switch r.Kind {
	case KindPrepare:
		r.Last, r.Body = b[1]&flagLast != 0, b[headSize:]
	case KindQueue, KindRemote, KindHistory, KindState:
		r.Body = b[headSize:]
	case KindEvict, KindEvictFuture:
		r.KeepExpired = le.Uint16(b[2:])
	case KindImport:
		r.Body = b[copySize:]
		fallthrough
	case KindCopy:
		r.BaseOffset, r.Value, r.Bytes = int64(le.Uint64(b[40:])), int64(le.Uint64(b[48:])), int(le.Uint32(b[56:]))
	case KindSettle:
		r.Value = int64(int32(le.Uint32(b[40:])))
	}
}
