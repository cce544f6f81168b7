package schema

import "encoding/binary"

// headerBytes is the length of the magic byte and the schema id.
const headerBytes = 5

// Split takes apart a key or value in Confluent's wire format: a zero byte, a big-endian schema id, and the payload.
// The payload shares data's memory. For data in another format, ok is false.
func Split(data []byte) (id int32, payload []byte, ok bool) {
	if len(data) < headerBytes || data[0] != 0 {
		return 0, nil, false
	}
	return int32(binary.BigEndian.Uint32(data[1:])), data[headerBytes:], true
}

// Frame returns a key or value in Confluent's wire format. It is the inverse of [Split].
func Frame(id int32, payload []byte) []byte {
	data := make([]byte, headerBytes, headerBytes+len(payload))
	binary.BigEndian.PutUint32(data[1:], uint32(id))
	return append(data, payload...)
}
