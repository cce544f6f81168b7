package iceberg

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"time"
)

const secondsPerDay = 24 * 3600

// The other partition transforms. Bucket and Truncate have a width, as in bucket[16].
const (
	Year     = "year"
	Month    = "month"
	Bucket   = "bucket"
	Truncate = "truncate"
)

// Transform derives partition values from the values of one column.
type Transform struct {
	name   string
	width  int64
	source Kind
	// Result is Boolean, Int, Long, Date or String.
	Result Kind
}

// NewTransform reports false for a transform that Millrace cannot apply to a column of that kind.
func NewTransform(text string, source Kind) (Transform, bool) {
	name, argument, hasWidth := strings.Cut(text, "[")
	width, err := strconv.ParseInt(strings.TrimSuffix(argument, "]"), 10, 32)
	if hasWidth != (name == Bucket || name == Truncate) || (hasWidth && (err != nil || width <= 0)) {
		return Transform{}, false
	}
	t := Transform{name: name, width: width, source: source, Result: Int}
	var sources []Kind
	switch name {
	case Identity:
		t.Result, sources = source, []Kind{Boolean, Int, Long, Date, String}
	case Truncate:
		t.Result, sources = source, []Kind{Int, Long, String}
	case Bucket:
		sources = []Kind{Int, Long, Date, Time, Timestamp, TimestampTZ, String, UUID, Fixed, Binary}
	case Year, Month:
		sources = []Kind{Date, Timestamp, TimestampTZ}
	case Day:
		t.Result, sources = Date, []Kind{Date, Timestamp, TimestampTZ}
	case Hour:
		sources = []Kind{Timestamp, TimestampTZ}
	}
	return t, slices.Contains(sources, source)
}

// Apply takes a value that is not null, as an integer or as bytes according to its kind.
func (t Transform) Apply(n int64, b []byte) PartitionValue {
	v := PartitionValue{Valid: true}
	switch {
	case t.name == Bucket:
		if !slices.Contains([]Kind{String, UUID, Fixed, Binary}, t.source) {
			b = binary.LittleEndian.AppendUint64(nil, uint64(n))
		}
		v.Int = int64(murmur3(b)&(1<<31-1)) % t.width
	case t.name == Truncate && t.source == String:
		v.Text = firstRunes(string(b), t.width)
	case t.source == String:
		v.Text = string(b)
	case t.name == Truncate:
		v.Int = n - (n%t.width+t.width)%t.width
	case t.name == Identity:
		v.Int = n
	default:
		v.Int = t.period(n)
	}
	if t.Result == Int {
		v.Int = int64(int32(v.Int)) // the lowest values wrap around, as in Java
	}
	return v
}

// period counts the years, months, days or hours since 1970.
func (t Transform) period(n int64) int64 {
	if t.name == Hour {
		return int64(PartitionOf(Hour, n))
	}
	days := n
	if t.source != Date {
		days = int64(PartitionOf(Day, n))
	}
	year, month, _ := time.Unix(days*secondsPerDay, 0).UTC().Date()
	switch t.name {
	case Year:
		return int64(year - 1970)
	case Month:
		return int64(year-1970)*12 + int64(month-1)
	}
	return days
}

func firstRunes(s string, n int64) string {
	for i := range s {
		if n == 0 {
			return strings.Clone(s[:i])
		}
		n--
	}
	return s
}

// murmur3 is the 32-bit x86 variant with seed 0, which the specification prescribes for Bucket.
func murmur3(b []byte) uint32 {
	scramble := func(k uint32) uint32 { return bits.RotateLeft32(k*0xcc9e2d51, 15) * 0x1b873593 }
	var h uint32
	length := uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		h = bits.RotateLeft32(h^scramble(binary.LittleEndian.Uint32(b)), 13)*5 + 0xe6546b64
	}
	var tail [4]byte
	copy(tail[:], b)
	h ^= scramble(binary.LittleEndian.Uint32(tail[:])) ^ length
	h = (h ^ h>>16) * 0x85ebca6b
	h = (h ^ h>>13) * 0xc2b2ae35
	return h ^ h>>16
}
