package sections

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Errors of Read.
var (
	ErrMalformed = errors.New("malformed sections")
	// ErrUnknown means that a section is unknown to this release and must not be skipped.
	ErrUnknown = errors.New("unknown section written by a newer release")
)

// Append appends a section whose body is written by put. An empty section is omitted.
func Append(b []byte, tag uint64, put func([]byte) []byte) []byte {
	begin := len(b)
	b = binary.AppendUvarint(b, tag)
	size := len(b)
	if b = AppendSized(b, put); len(b) == size+1 {
		return b[:begin]
	}
	return b
}

// AppendSized appends the bytes written by put, preceded by their length (u).
func AppendSized(b []byte, put func([]byte) []byte) []byte {
	b = append(b, 0) // most lengths take one byte
	body := len(b)
	b = put(b)
	size := len(b) - body
	if size < 0x80 {
		b[body-1] = byte(size)
		return b
	}
	var length [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(length[:], uint64(size))
	b = append(b, length[:n-1]...)
	copy(b[body+n-1:], b[body:body+size])
	copy(b[body-1:], length[:n])
	return b
}

// Read passes each section of b to take, which returns false for an unknown tag. The bodies alias b.
func Read(b []byte, take func(tag uint64, body []byte) bool) error {
	for last := uint64(0); len(b) > 0; {
		tag, n := binary.Uvarint(b)
		if n <= 0 || tag <= last {
			return ErrMalformed
		}
		size, m := binary.Uvarint(b[n:])
		if m <= 0 || size == 0 || size > uint64(len(b)-n-m) {
			return ErrMalformed
		}
		body := b[n+m:][:size:size]
		if !take(tag, body) && tag%2 == 1 {
			return fmt.Errorf("%w: tag %d", ErrUnknown, tag)
		}
		b, last = b[n+m+int(size):], tag
	}
	return nil
}
