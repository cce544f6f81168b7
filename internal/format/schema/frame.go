package schema

import "encoding/binary"

// headerBytes is the length of the magic byte and the schema id.
const headerBytes = 5

// Frame returns a key or value in Confluent's wire format. schemas.Unframe takes it apart.
func Frame(id int32, payload []byte) []byte {
	return append(AppendHeader(make([]byte, 0, headerBytes+len(payload)), id), payload...)
}

// AppendHeader appends what precedes the payload in that format.
func AppendHeader(b []byte, id int32) []byte {
	return binary.BigEndian.AppendUint32(append(b, 0), uint32(id))
}
