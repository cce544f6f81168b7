package avro

import (
	"math/big"
	"slices"
	"strconv"
	"time"
	"uuid"

	"millrace/internal/format/document"
)

// addTime writes the plain JSON of a date or time. It returns false if the value is to be shown as a number.
func (l *logicalType) addTime(out *document.Document, units int64) bool {
	var t time.Time
	if l.unit == day {
		t = time.Unix(units*int64(day/time.Second), 0)
	} else {
		perSecond := int64(time.Second / l.unit)
		t = time.Unix(units/perSecond, units%perSecond*int64(l.unit))
	}
	t = t.UTC()
	kind := document.Timestamp
	switch l.layout {
	case time.DateOnly:
		kind = document.Date
	case localLayout:
		kind = document.LocalTimestamp
	case timeLayout:
		kind = document.TimeOfDay
		if units < 0 || units >= int64(day/l.unit) {
			return false
		}
	}
	if year := t.Year(); year < 0 || year > 9999 {
		return false
	}
	out.Add(kind, append(t.AppendFormat(append(out.Text, '"'), l.layout), '"'))
	return true
}

// addBinary writes the plain JSON of a decimal or a UUID. It returns false if the value is to be shown as bytes.
func (l *logicalType) addBinary(out *document.Document, data []byte) bool {
	switch {
	case l.precision > 0 && len(data) <= maxDecimalBytes:
		out.Add(document.Decimal, appendDecimal(out.Text, data, l.scale))
	case l.name == "uuid" && len(data) == uuidBytes:
		addString(out, uuid.UUID(data).String())
	default:
		return false
	}
	return true
}

// appendDecimal writes an unscaled value, which is in big-endian two's complement, with all digits of its scale.
func appendDecimal(b, unscaled []byte, scale int) []byte {
	negative, start := len(unscaled) > 0 && unscaled[0] >= 0x80, len(b)
	if len(unscaled) <= 8 {
		var n int64
		if negative {
			n = -1
		}
		for _, c := range unscaled {
			n = n<<8 | int64(c)
		}
		b = strconv.AppendInt(b, n, 10)
	} else {
		n := new(big.Int).SetBytes(unscaled)
		if negative {
			n.Sub(n, modulus(len(unscaled)))
		}
		b = n.Append(b, 10)
	}
	if scale == 0 {
		return b
	}
	if negative {
		start++
	}
	for len(b)-start <= scale {
		b = slices.Insert(b, start, '0')
	}
	return slices.Insert(b, len(b)-scale, '.')
}
