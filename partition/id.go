package partition

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"millrace/internal/base/ordered"
)

// ID identifies a partition. It is unique over time, because topic ids are never reused.
type ID struct {
	Topic [16]byte
	Index int32
}

// String returns the topic id in hexadecimal and the index: the name of the partition's directory.
func (id ID) String() string { return fmt.Sprintf("%s-%d", hex.EncodeToString(id.Topic[:]), id.Index) }

// Compare implements ordered.Key.
func (id ID) Compare(other ID) int {
	if id.Topic != other.Topic {
		return bytes.Compare(id.Topic[:], other.Topic[:])
	}
	return cmp.Compare(id.Index, other.Index)
}

// Hash implements ordered.Key.
func (id ID) Hash() uint64 {
	h := uint64(uint32(id.Index))
	for _, b := range id.Topic {
		h = h<<8 | h>>56
		h ^= uint64(b)
	}
	return ordered.Mix(h)
}

// ParseID is the inverse of String. It returns false if name is not the name of a partition.
func ParseID(name string) (id ID, ok bool) {
	topic, index, found := strings.Cut(name, "-")
	n, err := hex.Decode(id.Topic[:], []byte(topic[:min(len(topic), 2*len(id.Topic))]))
	if !found || err != nil || n != len(id.Topic) {
		return ID{}, false
	}
	number, err := strconv.ParseInt(index, 10, 32)
	id.Index = int32(number)
	return id, err == nil && id.String() == name
}

// Errors of a Log. They are wrapped; use errors.Is.
var (
	// ErrOffsetOutOfRange means that an offset is below the log start or above the end.
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrDropped means that the partition was dropped or closed.
	ErrDropped = errors.New("partition dropped")
	// ErrMissing means that the result depends on offsets in a hole: they have not been copied from another replica
	// yet, or the local copy is corrupt.
	ErrMissing = errors.New("records are missing on this replica")
	// ErrChanged means that the file or range passed to ReadFile no longer exists. Call Files again.
	ErrChanged = errors.New("the segment file has changed")
	// ErrCorrupt means that stored or received data failed verification.
	ErrCorrupt = errors.New("partition is corrupt")
)
