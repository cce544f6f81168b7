package serde

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"uuid"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Format is an encoding that the bytes do not name, so that the user has to.
type Format string

// The numbers are big-endian, as Kafka's Short, Integer, Long, Float and Double serializers write them. UUID is the text of Kafka's
// UUIDSerializer, or 16 bytes. ConsumerOffsets are the records of __consumer_offsets.
const (
	Int16           Format = "int16"
	Int32           Format = "int32"
	Int64           Format = "int64"
	Float32         Format = "float32"
	Float64         Format = "float64"
	UUID            Format = "uuid"
	ConsumerOffsets Format = "consumer-offsets"
)

var (
	formats     = []Format{Int16, Int32, Int64, Float32, Float64, UUID, ConsumerOffsets}
	numberBytes = map[Format]int{Int16: 2, Int32: 4, Int64: 8, Float32: 4, Float64: 8}
)

// FormatNames returns the names of all formats.
func FormatNames() (names []string) {
	for _, f := range formats {
		names = append(names, string(f))
	}
	return names
}

// ParseFormat returns the format with a name.
func ParseFormat(name string) (Format, error) {
	if f := Format(name); f.Known() {
		return f, nil
	}
	return "", fmt.Errorf("%.60q is not one of %s", name, strings.Join(FormatNames(), ", "))
}

// Known reports whether f is one of the formats.
func (f Format) Known() bool { return slices.Contains(formats, f) }

// Decode converts a key or value to JSON. The result is zero for null. A UUID, NaN and the infinities are strings.
func (f Format) Decode(r *kgo.Record, p Part) (Decoded, error) {
	data := p.Of(r)
	if data == nil {
		return Decoded{}, nil
	}
	var text []byte
	var err error
	switch {
	case f == ConsumerOffsets && p == Key:
		text, err = decodeOffsetsKey(data)
	case f == ConsumerOffsets:
		text, err = decodeOffsetsValue(r.Key, data)
	case f == UUID:
		text, err = decodeUUID(data)
	default:
		text, err = f.decodeNumber(data)
	}
	if err != nil {
		return Decoded{}, fmt.Errorf("the %s is not in the format %s: %w", p, f, err)
	}
	return Decoded{Format: f, JSON: text}, nil
}

func (f Format) decodeNumber(data []byte) ([]byte, error) {
	if len(data) != numberBytes[f] {
		return nil, fmt.Errorf("its length is %d instead of %d bytes", len(data), numberBytes[f])
	}
	switch f {
	case Int16:
		return strconv.AppendInt(nil, int64(int16(binary.BigEndian.Uint16(data))), 10), nil
	case Int32:
		return strconv.AppendInt(nil, int64(int32(binary.BigEndian.Uint32(data))), 10), nil
	case Int64:
		return strconv.AppendInt(nil, int64(binary.BigEndian.Uint64(data)), 10), nil
	case Float32:
		return floatJSON(float64(math.Float32frombits(binary.BigEndian.Uint32(data))), 32), nil
	case Float64:
		return floatJSON(math.Float64frombits(binary.BigEndian.Uint64(data)), 64), nil
	}
	return nil, fmt.Errorf("the formats are %s", strings.Join(FormatNames(), ", "))
}

func floatJSON(v float64, bits int) []byte {
	switch size := math.Abs(v); {
	case math.IsNaN(v):
		return []byte(`"NaN"`)
	case math.IsInf(v, 1):
		return []byte(`"Infinity"`)
	case math.IsInf(v, -1):
		return []byte(`"-Infinity"`)
	case size != 0 && (size < 1e-6 || size >= 1e21):
		return strconv.AppendFloat(nil, v, 'e', -1, bits)
	}
	return strconv.AppendFloat(nil, v, 'f', -1, bits)
}

const (
	uuidBytes     = 16
	uuidTextBytes = 36
)

func decodeUUID(data []byte) ([]byte, error) {
	if len(data) == uuidBytes {
		return strconv.AppendQuote(nil, uuid.UUID(data).String()), nil
	}
	if len(data) != uuidTextBytes {
		return nil, fmt.Errorf("its length is %d instead of %d or %d bytes", len(data), uuidBytes, uuidTextBytes)
	}
	id, err := hex.AppendDecode(nil, slices.Concat(data[:8], data[9:13], data[14:18], data[19:23], data[24:]))
	if err != nil || string([]byte{data[8], data[13], data[18], data[23]}) != "----" {
		return nil, fmt.Errorf("%q is not hex digits in groups of 8-4-4-4-12", data)
	}
	return decodeUUID(id)
}

// Encode converts the text of a number or UUID to bytes, to look for a key. A UUID becomes Kafka's text form.
func (f Format) Encode(text string) ([]byte, error) {
	size := numberBytes[f]
	var bits uint64
	var err error
	switch f {
	case Int16, Int32, Int64:
		var n int64
		n, err = strconv.ParseInt(text, 10, 8*size)
		bits = uint64(n)
	case Float32, Float64:
		var v float64
		v, err = strconv.ParseFloat(text, 8*size)
		bits = math.Float64bits(v)
		if f == Float32 {
			bits = uint64(math.Float32bits(float32(v)))
		}
	case UUID:
		quoted, err := decodeUUID([]byte(text))
		if err != nil || len(text) != uuidTextBytes {
			return nil, fmt.Errorf("%.60q is not a UUID", text)
		}
		return bytes.Trim(quoted, `"`), nil
	default:
		return nil, fmt.Errorf("the format %s cannot be encoded", f)
	}
	if err != nil {
		return nil, fmt.Errorf("%.60q is not a number in the range of %s", text, f)
	}
	return binary.BigEndian.AppendUint64(nil, bits)[8-size:], nil
}

// Guess reads binary data by its length. The result is zero if no format has that length. It must be shown as a guess, with the bytes.
func Guess(data []byte) Decoded {
	var f Format
	switch len(data) {
	case 2:
		f = Int16
	case 4:
		f = Int32
	case 8:
		f = Int64
		// As integers, doubles of everyday size are beyond 4e18, which counters and timestamps do not reach.
		if size := math.Abs(math.Float64frombits(binary.BigEndian.Uint64(data))); size >= 1e-9 && size <= 1e15 {
			f = Float64
		}
	case uuidBytes:
		f = UUID
	default:
		return Decoded{}
	}
	d, _ := f.Decode(&kgo.Record{Value: data}, Value) // only the length could be wrong
	return d
}
