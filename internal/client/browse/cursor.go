package browse

import (
	"encoding/base64"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"millrace/internal/client/admin"
)

// Cursor is where a search continues.
type Cursor struct {
	// Scanned and Matched count records since the search began.
	Scanned, Matched int64
	// Covered counts the offsets that have been searched, and Skipped those that Follow has left out.
	Covered, Skipped int64
	// Positions has for each partition the next offset to read, or when reading backward the one after it.
	Positions map[int32]int64
}

// String encodes the cursor for a URL, in a few bytes for each partition.
func (c Cursor) String() string {
	numbers, last := []int64{c.Scanned, c.Matched, c.Covered, c.Skipped}, int32(0)
	for _, p := range slices.Sorted(maps.Keys(c.Positions)) {
		numbers, last = append(numbers, int64(p-last), c.Positions[p]), p
	}
	var data []byte
	for _, n := range numbers {
		data = binary.AppendUvarint(data, uint64(n))
	}
	return base64.RawURLEncoding.EncodeToString(data)
}

// ParseCursor is the inverse of Cursor.String.
func ParseCursor(text string) (*Cursor, error) {
	damaged := &admin.Error{Kind: admin.Invalid, Message: "the position in the address is damaged", Hint: "start the search again"}
	data, err := base64.RawURLEncoding.DecodeString(text)
	var numbers []int64
	for err == nil && len(data) > 0 {
		n, size := binary.Uvarint(data)
		if size <= 0 || n > math.MaxInt64 {
			return nil, damaged
		}
		numbers, data = append(numbers, int64(n)), data[size:]
	}
	if len(numbers) < 4 || len(numbers)%2 != 0 {
		return nil, damaged
	}
	c, partition := &Cursor{numbers[0], numbers[1], numbers[2], numbers[3], map[int32]int64{}}, int64(0)
	for pair := range slices.Chunk(numbers[4:], 2) {
		if partition = admin.AddOffsets(partition, pair[0]); partition > math.MaxInt32 {
			return nil, damaged
		}
		c.Positions[int32(partition)] = pair[1]
	}
	return c, nil
}
