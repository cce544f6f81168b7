package schemas

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// The record headers in which a serializer can name the schema, instead of in a prefix of the key or value.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// Ref is how a record names its schema: by an id or, if ByGUID is set, by a GUID.
type Ref struct {
	ID     int32
	GUID   GUID
	ByGUID bool
}

func (r Ref) String() string {
	if r.ByGUID {
		return r.GUID.String()
	}
	return fmt.Sprint(r.ID)
}

// Frame is a key or value in Confluent's wire format. It shares the record's memory.
type Frame struct {
	Ref Ref
	// InHeader is set if a record header names the schema.
	InHeader bool

	indexes, data []byte
}

// Unframe is the only parser of the wire format. header is the value of the last KeyHeader or ValueHeader, or nil. That, or else
// data, begins with the byte 0 and an id, or the byte 1 and a GUID. Otherwise, and for null data, ok is false.
func Unframe(data, header []byte) (f Frame, ok bool) {
	const idEnd, guidEnd = 1 + 4, 1 + len(GUID{})
	b := data
	if header != nil {
		b, f.InHeader = header, true
	}
	switch {
	case len(b) >= idEnd && b[0] == 0:
		f.Ref, f.data = Ref{ID: int32(binary.BigEndian.Uint32(b[1:]))}, b[idEnd:]
	case len(b) >= guidEnd && b[0] == 1:
		f.Ref, f.data = Ref{GUID: GUID(b[1:]), ByGUID: true}, b[guidEnd:]
	default:
		return f, false
	}
	if f.InHeader {
		f.indexes, f.data = f.data, data
	}
	return f, data != nil
}

// Payload returns what the schema decodes. For Protobuf it begins with the message indexes, also if they were in the header.
func (f Frame) Payload() []byte {
	if len(f.indexes) == 0 {
		return f.data
	}
	return slices.Concat(f.indexes, f.data)
}
