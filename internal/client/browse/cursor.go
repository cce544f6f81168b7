package browse

import (
	"encoding/base64"
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"strings"

	"millrace/internal/client/admin"
)

// Cursor is where a search continues.
type Cursor struct {
	// Counts and Matched count records since the search began.
	Counts
	Matched int64
	// Covered counts the offsets that have been searched, and Skipped those that Follow has left out.
	Covered, Skipped int64
	// Positions has for each partition the next offset to read, or when reading backward the one after it.
	Positions map[int32]int64
	// TopicID is the topic that the positions are in, and Partitions its number of partitions when the search began.
	TopicID    [16]byte
	Partitions int64
}

// String encodes the cursor for a URL, in a few bytes for each partition.
func (c Cursor) String() string {
	numbers, last := []int64{c.Scanned, c.Matched, c.Covered, c.Skipped}, int32(0)
	for _, p := range slices.Sorted(maps.Keys(c.Positions)) {
		numbers, last = append(numbers, int64(p-last), c.Positions[p]), p
	}
	return encodeNumbers(numbers) + "." + encodeNumbers([]int64{c.Unjudged, c.Absent, c.Partitions}) + "." +
		base64.RawURLEncoding.EncodeToString(c.TopicID[:])
}

func encodeNumbers(numbers []int64) string {
	var data []byte
	for _, n := range numbers {
		data = binary.AppendUvarint(data, uint64(n))
	}
	return base64.RawURLEncoding.EncodeToString(data)
}

// decodeNumbers returns nil for other text than that of encodeNumbers.
func decodeNumbers(text string) (numbers []int64) {
	data, err := base64.RawURLEncoding.DecodeString(text)
	for err == nil && len(data) > 0 {
		n, size := binary.Uvarint(data)
		if size <= 0 || n > math.MaxInt64 {
			return nil
		}
		numbers, data = append(numbers, int64(n)), data[size:]
	}
	return numbers
}

// ParseCursor is the inverse of Cursor.String.
func ParseCursor(text string) (*Cursor, error) {
	damaged := &admin.Error{Kind: admin.Invalid, Message: "the position in the address is damaged", Hint: "start the search again"}
	parts := strings.Split(text, ".")
	if len(parts) != 3 {
		return nil, damaged
	}
	numbers, more := decodeNumbers(parts[0]), decodeNumbers(parts[1])
	id, err := base64.RawURLEncoding.DecodeString(parts[2])
	if len(numbers) < 4 || len(numbers)%2 != 0 || len(more) != 3 || err != nil || len(id) != 16 {
		return nil, damaged
	}
	counts := Counts{Scanned: numbers[0], Unjudged: more[0], Absent: more[1]}
	c := &Cursor{counts, numbers[1], numbers[2], numbers[3], map[int32]int64{}, [16]byte(id), more[2]}
	partition := int64(0)
	for pair := range slices.Chunk(numbers[4:], 2) {
		if partition = admin.AddOffsets(partition, pair[0]); partition > math.MaxInt32 {
			return nil, damaged
		}
		c.Positions[int32(partition)] = pair[1]
	}
	return c, nil
}
