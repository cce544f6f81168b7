package catalog

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"

	"millrace/internal/base/ordered"
)

// ID identifies a topic, a data directory or a broker incarnation: 16 random bytes, like Kafka's Uuid.
type ID [16]byte

// Compare orders ids by their bytes; it implements ordered.Key.
func (i ID) Compare(j ID) int { return bytes.Compare(i[:], j[:]) }

// Hash implements ordered.Key.
func (i ID) Hash() uint64 {
	return ordered.Mix(binary.LittleEndian.Uint64(i[:8]) ^ ordered.Mix(binary.LittleEndian.Uint64(i[8:])))
}

// String formats the ID as Kafka does: 22 characters of unpadded URL-safe base64.
func (i ID) String() string { return base64.RawURLEncoding.EncodeToString(i[:]) }

// ParseID is the inverse of ID.String.
func ParseID(s string) (ID, error) {
	var id ID
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(b) != len(id) {
		return id, fmt.Errorf("%q is not a valid ID: want 22 characters of URL-safe base64", s)
	}
	copy(id[:], b)
	return id, nil
}
