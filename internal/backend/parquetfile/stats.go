package parquetfile

import (
	"bytes"
	"encoding/binary"
	"math"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"

	"millrace/internal/table/iceberg"
)

const (
	// boundLength is the length of a bound in characters or bytes, as in Iceberg's default metrics mode, truncate(16).
	boundLength = 16
	// prefixBytes of a value determine its bound, and whether that is truncated.
	prefixBytes = boundLength*utf8.UTFMax + 1
)

// stats accumulates the metrics of a column.
type stats struct {
	fieldID             int
	kind                iceberg.Kind
	physical            parquet.Kind
	values, nulls, nans int64
	// bounded reports whether the pair for the physical type is set.
	bounded            bool
	minInt, maxInt     int64
	minFloat, maxFloat float64
	minBytes, maxBytes []byte
}

func (s *stats) observe(values []parquet.Value) {
	s.values += int64(len(values))
	for i := range values {
		switch v := &values[i]; {
		case v.IsNull():
			s.nulls++
		case s.physical == parquet.Int64 || s.physical == parquet.Boolean:
			s.observeInt(v.Int64())
		case s.physical == parquet.Int32:
			s.observeInt(int64(v.Int32()))
		case s.physical == parquet.Float:
			s.observeFloat(float64(v.Float()))
		case s.physical == parquet.Double:
			s.observeFloat(v.Double())
		default:
			s.observeBytes(v.ByteArray())
		}
	}
}

func (s *stats) observeInt(n int64) {
	if !s.bounded {
		s.minInt, s.maxInt, s.bounded = n, n, true
	}
	s.minInt, s.maxInt = min(s.minInt, n), max(s.maxInt, n)
}

// observeFloat relies on min and max to order -0 before +0, as Iceberg requires.
func (s *stats) observeFloat(f float64) {
	switch {
	case math.IsNaN(f):
		s.nans++
	case !s.bounded:
		s.minFloat, s.maxFloat, s.bounded = f, f, true
	default:
		s.minFloat, s.maxFloat = min(s.minFloat, f), max(s.maxFloat, f)
	}
}

func (s *stats) observeBytes(b []byte) {
	b = b[:min(len(b), prefixBytes)]
	if !s.bounded || s.less(b, s.minBytes) {
		s.minBytes = append(s.minBytes[:0], b...)
	}
	if !s.bounded || s.less(s.maxBytes, b) {
		s.maxBytes = append(s.maxBytes[:0], b...)
	}
	s.bounded = true
}

func (s *stats) less(a, b []byte) bool {
	if s.kind == iceberg.Decimal && a[0] != b[0] {
		return int8(a[0]) < int8(b[0])
	}
	return bytes.Compare(a, b) < 0
}

func (s *stats) result() iceberg.ColumnStats {
	out := iceberg.ColumnStats{FieldID: s.fieldID, Values: s.values, Nulls: s.nulls, NaNs: -1}
	if s.kind == iceberg.Float || s.kind == iceberg.Double {
		out.NaNs = s.nans
	}
	// DuckDB sorts NaN above all numbers and ignores the NaN count, so with bounds it would skip those rows.
	if s.bounded && s.nans == 0 {
		out.Lower, out.Upper = s.bounds()
	}
	return out
}

func (s *stats) bounds() (lower, upper []byte) {
	switch s.kind {
	case iceberg.Float:
		return parquet.FloatValue(float32(s.minFloat)).Bytes(), parquet.FloatValue(float32(s.maxFloat)).Bytes()
	case iceberg.Double:
		return parquet.DoubleValue(s.minFloat).Bytes(), parquet.DoubleValue(s.maxFloat).Bytes()
	case iceberg.Boolean:
		return []byte{byte(s.minInt)}, []byte{byte(s.maxInt)}
	case iceberg.Int, iceberg.Date:
		return parquet.Int32Value(int32(s.minInt)).Bytes(), parquet.Int32Value(int32(s.maxInt)).Bytes()
	case iceberg.Decimal:
		if s.physical == parquet.FixedLenByteArray {
			return trimSign(s.minBytes), trimSign(s.maxBytes)
		}
		return trimSign(binary.BigEndian.AppendUint64(nil, uint64(s.minInt))), trimSign(binary.BigEndian.AppendUint64(nil, uint64(s.maxInt)))
	case iceberg.String:
		return stringPrefix(s.minBytes), stringUpperBound(s.maxBytes)
	case iceberg.Binary:
		return binaryPrefix(s.minBytes), binaryUpperBound(s.maxBytes)
	case iceberg.Fixed:
		// A truncated bound would not be a value of the type.
		if len(s.minBytes) > boundLength {
			return nil, nil
		}
		return s.minBytes, s.maxBytes
	case iceberg.UUID:
		// Java compares the halves of a UUID as signed numbers and other readers compare bytes, so no bounds suit both.
		return nil, nil
	}
	return parquet.Int64Value(s.minInt).Bytes(), parquet.Int64Value(s.maxInt).Bytes()
}

// binaryPrefix never returns nil, which would mean that the bound is unknown.
func binaryPrefix(b []byte) []byte { return append([]byte{}, b[:min(len(b), boundLength)]...) }

func binaryUpperBound(b []byte) []byte {
	prefix := binaryPrefix(b)
	if len(prefix) == len(b) {
		return prefix
	}
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			prefix[i]++
			return prefix[:i+1]
		}
	}
	return nil
}

// stringPrefix stops before invalid UTF-8, because a reader fails on a bound that it cannot decode.
func stringPrefix(b []byte) []byte {
	end := 0
	for range boundLength {
		r, size := utf8.DecodeRune(b[end:])
		if r == utf8.RuneError && size <= 1 {
			break
		}
		end += size
	}
	return append([]byte{}, b[:end]...)
}

func stringUpperBound(b []byte) []byte {
	prefix := stringPrefix(b)
	if len(prefix) == len(b) {
		return prefix
	}
	for len(prefix) > 0 {
		r, size := utf8.DecodeLastRune(prefix)
		prefix = prefix[:len(prefix)-size]
		if utf8.ValidRune(r + 1) {
			return utf8.AppendRune(prefix, r+1)
		}
	}
	return nil
}
