package tabledata

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"millrace/node/schemas"
)

// A data file of an upsert table has an index of its keys between its last row group and its footer, where no Parquet
// reader looks. It has three parts, sorted by hash, with integers in little endian:
//
//	blocks    of up to 64 × {Rest: 8 bytes, position: 4 bytes}, each followed by its CRC-32C
//	prefixes  Prefix: 4 bytes for each key
//	trailer   the number of keys: 4 bytes; the CRC-32C of the prefixes and that number; "MRKI0001"
//
// A worker caches the prefixes, and reads a block only for a key whose prefix it finds.
const (
	keyIndexMagic = "MRKI0001"
	// KeyIndexTrailerBytes is the size of the trailer.
	KeyIndexTrailerBytes = 8 + len(keyIndexMagic)
	// KeysPerBlock is the number of keys in each block but the last.
	KeysPerBlock = 64
	// KeyRowBytes is the size of a KeyRow, and about what it takes in an index.
	KeyRowBytes = 16

	keyEntryBytes = 12
	keyBlockBytes = KeysPerBlock*keyEntryBytes + crc32.Size
)

// ErrKeyIndex means that a data file has no valid index of its keys.
var ErrKeyIndex = errors.New("the index of its keys is missing or corrupt")

func keyChecksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// KeyHash is the first 96 bits of a key's SHA-256. Keys with the same hash count as equal.
type KeyHash [12]byte

// HashKey returns the hash of a key.
func HashKey(key []byte) KeyHash {
	sum := sha256.Sum256(key)
	return KeyHash(sum[:])
}

// KeyPayload returns a key without the schema id or GUID that it begins with, if it does.
func KeyPayload(key []byte) []byte {
	_, payload, _ := unframe(key, nil, schemas.KeyHeader)
	return payload
}

// KeyRow is the position of a key's row in a data file.
type KeyRow struct {
	Prefix, Position uint32
	Rest             uint64
}

// At returns the KeyRow of a position.
func (h KeyHash) At(position uint32) KeyRow {
	return KeyRow{Prefix: binary.LittleEndian.Uint32(h[:]), Rest: binary.LittleEndian.Uint64(h[4:]), Position: position}
}

// SameKey ignores the positions.
func (k KeyRow) SameKey(other KeyRow) bool { return k.Prefix == other.Prefix && k.Rest == other.Rest }

// SortKeyRows sorts by hash, and then by position.
func SortKeyRows(keys []KeyRow) {
	slices.SortFunc(keys, func(a, b KeyRow) int {
		if a.Prefix != b.Prefix {
			return cmp.Compare(a.Prefix, b.Prefix)
		}
		return cmp.Or(cmp.Compare(a.Rest, b.Rest), cmp.Compare(a.Position, b.Position))
	})
}

// ParquetTailBytes is the size of a Parquet file's end, which has the length of its footer.
const ParquetTailBytes = 8

// FooterStart returns where the footer of a Parquet file begins, given at least its tail.
func FooterStart(tail []byte, fileBytes int64) int64 {
	return fileBytes - ParquetTailBytes - int64(binary.LittleEndian.Uint32(tail[len(tail)-ParquetTailBytes:]))
}

// WithKeyIndex inserts the index of sorted keys into a file of Writer.Finish.
func WithKeyIndex(file []byte, keys []KeyRow) []byte {
	footer := FooterStart(file, int64(len(file)))
	out := make([]byte, 0, len(file)+int(KeyBlockStart(len(keys)))+keyBlockBytes+4*len(keys)+KeyIndexTrailerBytes)
	out = append(out, file[:footer]...)
	for block := range slices.Chunk(keys, KeysPerBlock) {
		start := len(out)
		for _, k := range block {
			out = binary.LittleEndian.AppendUint64(out, k.Rest)
			out = binary.LittleEndian.AppendUint32(out, k.Position)
		}
		out = binary.LittleEndian.AppendUint32(out, keyChecksum(out[start:]))
	}
	start := len(out)
	for _, k := range keys {
		out = binary.LittleEndian.AppendUint32(out, k.Prefix)
	}
	out = binary.LittleEndian.AppendUint32(out, uint32(len(keys)))
	out = binary.LittleEndian.AppendUint32(out, keyChecksum(out[start:]))
	out = append(out, keyIndexMagic...)
	return append(out, file[footer:]...)
}

// KeyPrefixBytes returns the size of the prefixes and the trailer together.
func KeyPrefixBytes(trailer []byte) (int64, error) {
	if string(trailer[8:]) != keyIndexMagic {
		return 0, ErrKeyIndex
	}
	return 4*int64(binary.LittleEndian.Uint32(trailer)) + int64(KeyIndexTrailerBytes), nil
}

// ParseKeyPrefixes reads the prefixes and the trailer.
func ParseKeyPrefixes(data []byte) ([]uint32, error) {
	trailer := len(data) - KeyIndexTrailerBytes
	if keyChecksum(data[:trailer+4]) != binary.LittleEndian.Uint32(data[trailer+4:]) {
		return nil, ErrKeyIndex
	}
	prefixes := make([]uint32, trailer/4)
	for i := range prefixes {
		prefixes[i] = binary.LittleEndian.Uint32(data[4*i:])
	}
	return prefixes, nil
}

// KeyBlockStart returns where the block of the i-th key begins, from the start of the index.
func KeyBlockStart(i int) int64 { return int64(i/KeysPerBlock) * keyBlockBytes }

// KeyBlocksBytes returns the size of the blocks of n keys.
func KeyBlocksBytes(n int) int64 {
	return int64(n)*keyEntryBytes + int64((n+KeysPerBlock-1)/KeysPerBlock)*crc32.Size
}

// KeyInBlock returns the i-th key of an index, without its prefix. blocks begins with the key's block.
func KeyInBlock(blocks []byte, i int) (KeyRow, error) {
	block := blocks[:min(len(blocks), keyBlockBytes)]
	end := len(block) - crc32.Size
	if keyChecksum(block[:end]) != binary.LittleEndian.Uint32(block[end:]) {
		return KeyRow{}, ErrKeyIndex
	}
	entry := block[i%KeysPerBlock*keyEntryBytes:]
	return KeyRow{Rest: binary.LittleEndian.Uint64(entry), Position: binary.LittleEndian.Uint32(entry[8:])}, nil
}
