package schema

import "encoding/binary"

// headerBytes is the length of the magic byte and the schema id.
const headerBytes = 5

// Frame returns a key or value in Confluent's wire format. schemas.Unframe takes it apart.
func Frame(id int32, payload []byte) []byte {
	data := make([]byte, headerBytes, headerBytes+len(payload))
	binary.BigEndian.PutUint32(data[1:], uint32(id))
	return append(data, payload...)
}
