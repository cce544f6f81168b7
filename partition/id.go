package partition

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"millrace/node/ordered"
)

// ID names a partition for ever: topic ids are never used again.
type ID struct {
	Topic [16]byte
	Index int32
}

// String is the topic id in hexadecimal and the index: the name of the partition's directory.
func (id ID) String() string { return fmt.Sprintf("%s-%d", hex.EncodeToString(id.Topic[:]), id.Index) }

// Compare implements ordered.Key.
func (id ID) Compare(other ID) int {
	if c := bytes.Compare(id.Topic[:], other.Topic[:]); c != 0 {
		return c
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

// ParseID is the inverse of String; false when it is not the name of a partition.
func ParseID(name string) (id ID, ok bool) {
	topic, index, found := strings.Cut(name, "-")
	if n, err := hex.Decode(id.Topic[:], []byte(topic[:min(len(topic), 2*len(id.Topic))])); !found || err != nil || n != len(id.Topic) {
		return ID{}, false
	}
	n, err := strconv.ParseInt(index, 10, 32)
	id.Index = int32(n)
	return id, err == nil && id.String() == name
}

// Errors of a Log. They are wrapped; use errors.Is.
var (
	// ErrOffsetOutOfRange says that an offset is below the log start or above the end.
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrDropped says that the partition was dropped or closed.
	ErrDropped = errors.New("partition dropped")
	// ErrMissing says that an offset is between the log start and the end, and not here: it was never pulled from another
	// replica, or what was here is damaged.
	ErrMissing = errors.New("records are missing on this replica")
	// ErrChanged says that a file, or the range of it that was asked for, is not there any more: ask for the list again.
	ErrChanged = errors.New("the segment file has changed")
	// ErrCorrupt says that what is on disk is not what was written. It is never repaired by guessing.
	ErrCorrupt = errors.New("partition is corrupt")
)
