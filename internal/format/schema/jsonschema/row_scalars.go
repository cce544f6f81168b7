package jsonschema

import (
	"bytes"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

func (r *rowReader) readPrimitive(kind iceberg.Kind, v *tabledata.Value) (err error) {
	var rejected error
	exact := true
	switch kind {
	case iceberg.Boolean:
		if r.next()[0] == 't' {
			v.Int = 1
		}
	case iceberg.Long:
		v.Int, rejected = parseInteger(r.next())
	case iceberg.Double:
		*v, exact, rejected = parseDouble(r.next())
	case iceberg.String:
		v.Bytes, err = r.nextString()
	default:
		var text []byte
		if text, err = r.nextString(); err == nil {
			v.Int, exact, rejected = parseTime(kind, text)
		}
	}
	if rejected != nil {
		r.arena.Reject(v, rejected)
	}
	r.arena.Inexact = r.arena.Inexact || !exact
	return err
}

// parseDouble is exact if the shortest text of the double is the same number.
func parseDouble(text []byte) (_ tabledata.Value, exact bool, _ error) {
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return tabledata.Value{}, false, fmt.Errorf("%.40s is out of range for a double", text)
	}
	const safeDigits = 15
	if len(text) <= safeDigits && bytes.IndexByte(text, 'e') < 0 && bytes.IndexByte(text, 'E') < 0 {
		return tabledata.FloatValue(f), true, nil
	}
	var shortest, written, kept [32]byte
	want := significantDigits(written[:0], text)
	got := significantDigits(kept[:0], strconv.AppendFloat(shortest[:0], f, 'e', -1, 64))
	return tabledata.FloatValue(f), bytes.Equal(got, want), nil
}

// significantDigits appends those of a number's mantissa, without the zeros at both ends.
func significantDigits(digits, number []byte) []byte {
	for _, c := range number {
		if c == 'e' || c == 'E' {
			break
		}
		if c >= '0' && c <= '9' {
			digits = append(digits, c)
		}
	}
	return bytes.Trim(digits, "0")
}

// parseInteger also accepts 1.0 and 1e3, as JSON Schema does.
func parseInteger(text []byte) (int64, error) {
	if i, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return i, nil
	}
	if !numberTooLarge(text) {
		if r, ok := new(big.Rat).SetString(string(text)); ok && r.IsInt() && r.Num().IsInt64() {
			return r.Num().Int64(), nil
		}
	}
	return 0, fmt.Errorf("%.40s is not an integer of 64 bits", text)
}

// parseTime reads a date-time without an offset as UTC. Serializers write such values, since they do not check formats.
// It is exact only in UTC, and in whole microseconds.
func parseTime(kind iceberg.Kind, text []byte) (_ int64, exact bool, _ error) {
	if kind == iceberg.Date {
		t, err := time.Parse(time.DateOnly, string(text))
		if err != nil {
			return 0, false, fmt.Errorf("%.40q is not a date", text)
		}
		return t.Unix() / 86400, true, nil
	}
	normal := strings.Replace(strings.ToUpper(string(text)), " ", "T", 1)
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04:05Z0700"} {
		if t, err := time.ParseInLocation(layout, normal, time.UTC); err == nil {
			local, utc := strings.CutSuffix(normal, "Z")
			if !utc {
				local, utc = strings.CutSuffix(normal, "+00:00")
			}
			beyondMicros := local[min(len(local), len("2006-01-02T15:04:05.000000")):]
			return t.UnixMicro(), utc && strings.Trim(beyondMicros, "0") == "", nil
		}
	}
	return 0, false, fmt.Errorf("%.40q is not a date-time", text)
}
