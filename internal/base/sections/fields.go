package sections

import "encoding/binary"

// Fields reads the fields of a format sequentially. After the first missing field, Bad is set and all reads
// return zero.
type Fields struct {
	// Left holds the unread bytes.
	Left []byte
	Bad  bool
}

// Fail sets Bad, for a value that is invalid.
func (f *Fields) Fail() { f.Left, f.Bad = nil, true }

// Whole reports whether every field was present and no bytes remain.
func (f *Fields) Whole() bool { return !f.Bad && len(f.Left) == 0 }

// Unsigned reads a varint.
func (f *Fields) Unsigned() uint64 {
	v, n := binary.Uvarint(f.Left)
	if n <= 0 {
		f.Fail()
		return 0
	}
	f.Left = f.Left[n:]
	return v
}

// Signed reads a zigzag varint.
func (f *Fields) Signed() int64 {
	v, n := binary.Varint(f.Left)
	if n <= 0 {
		f.Fail()
		return 0
	}
	f.Left = f.Left[n:]
	return v
}

// Int32 reads a zigzag varint of 32 bits.
func (f *Fields) Int32() int32 {
	v := f.Signed()
	if v != int64(int32(v)) {
		f.Fail()
	}
	return int32(v)
}

// Count reads the number of following items, each of which has at least least bytes. An impossible count is
// rejected before memory is allocated for it.
func (f *Fields) Count(least int) int {
	n := f.Unsigned()
	if n > uint64(len(f.Left)/least) {
		f.Fail()
		return 0
	}
	return int(n)
}

// Bytes reads n bytes. The result aliases the input.
func (f *Fields) Bytes(n int) []byte {
	if n < 0 || n > len(f.Left) {
		f.Fail()
		return nil
	}
	b := f.Left[:n:n]
	f.Left = f.Left[n:]
	return b
}

// Sized reads a length (u) and as many bytes.
func (f *Fields) Sized() []byte { return f.Bytes(f.Count(1)) }

// Byte reads one byte.
func (f *Fields) Byte() byte {
	if b := f.Bytes(1); b != nil {
		return b[0]
	}
	return 0
}

// ID reads an id of 16 bytes.
func (f *Fields) ID() (id [16]byte) {
	copy(id[:], f.Bytes(len(id)))
	return id
}
