package avro

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"time"
	"unicode"
	"unicode/utf8"

	"millrace/internal/format/decimal"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

func (e *encoder) scalar(n *node, v document.Value) error {
	switch got := v.Kind(); {
	case got == document.Number:
		return e.number(n, v)
	case got == document.String:
		text, err := schema.Unquote(v.Raw(), &e.text)
		if err != nil {
			return err
		}
		return e.string(n, v, text)
	case got == document.Null && n.kind == kindNull:
	case got == document.False && n.kind == kindBoolean:
		e.out = append(e.out, 0)
	case got == document.True && n.kind == kindBoolean:
		e.out = append(e.out, 1)
	default:
		return mismatch{n, v}
	}
	return nil
}

func (e *encoder) number(n *node, v document.Value) error {
	switch k := n.kind; {
	case k == kindInt || k == kindLong:
		i, ok := decimal.ParseInt(v.Raw(), k.bits())
		if ok {
			return e.integer(n, v, i)
		}
		if exact, ok := decimal.Parse(v.Raw(), new(decimal.Buffer)); ok && exact.IsInteger() {
			return fmt.Errorf("%s is out of range for the type %s", schema.Excerpt(v), k)
		}
	case k == kindFloat || k == kindDouble:
		return e.float(k, v, v.Raw())
	case n.logical.precision > 0 && e.notation == avroNotation:
		return errPlain
	case n.logical.precision > 0:
		return e.digits(n, v, v.Raw())
	}
	return mismatch{n, v}
}

func (e *encoder) integer(n *node, v document.Value, i int64) error {
	if l := &n.logical; l.layout != "" {
		if err := l.checkTimeOfDay(i); err != nil {
			return err
		}
		if !l.hasCommonYear(i) {
			return fmt.Errorf("%s is out of range for a %s: its year must be from 1 to 9999", schema.Excerpt(v), l.name)
		}
	}
	e.long(i)
	return nil
}

func (e *encoder) float(k kind, v document.Value, text []byte) error {
	f, err := strconv.ParseFloat(string(text), k.bits())
	switch {
	case err != nil:
		return fmt.Errorf("%s is out of range for the type %s", schema.Excerpt(v), k)
	case k == kindFloat:
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(f)))
	default:
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(f))
	}
	return nil
}

func (e *encoder) string(n *node, v document.Value, text []byte) error {
	switch k := n.kind; {
	case k == kindString:
		e.bytes(text)
		return n.logical.checkContent(text)
	case k == kindEnum:
		if ordinal, ok := n.ordinals[string(text)]; ok {
			e.long(int64(ordinal))
			return nil
		}
	case k == kindBytes || k == kindFixed:
		return e.binary(n, v, text)
	case (k == kindFloat || k == kindDouble) && isNonFinite(string(text)):
		return e.float(k, v, text)
	case n.logical.layout != "" && e.notation == avroNotation:
		return errPlain
	case n.logical.layout != "":
		units, err := n.logical.parseTime(v, string(text))
		if err != nil {
			return err
		}
		return e.integer(n, v, units)
	}
	return mismatch{n, v}
}

// binary writes a string as bytes or a fixed.
func (e *encoder) binary(n *node, v document.Value, text []byte) error {
	l := &n.logical
	switch {
	case l.precision > 0 && e.notation == plainNotation:
		return e.digits(n, v, text)
	case l.name == "uuid" && e.notation == plainNotation:
		data, err := hex.AppendDecode(e.out, bytes.ReplaceAll(text, []byte("-"), nil))
		if err != nil || len(data)-len(e.out) != uuidBytes {
			return fmt.Errorf("%s is not a UUID", schema.Excerpt(v))
		}
		e.out = data
		return nil
	}
	if !l.isDecimal() || e.notation == defaultNotation {
		return e.characters(n, text)
	}
	// An escape shows that the characters stand for bytes.
	if v.Raw()[1] != '\\' && looksLikeNumber(text) {
		return e.numberLike(n, v, text)
	}
	if e.notation == avroNotation && bytes.ContainsFunc(text, unicode.IsControl) {
		// A number with a line break or a tab around it may be an unstripped column, which says nothing about the
		// others.
		e.noted.showsAvro = e.noted.showsAvro || !looksLikeNumber(bytes.Trim(text, "\t\n\r"))
	}
	return e.characters(n, text)
}

// numberLike writes a string that looks like a number as the bytes of a decimal, and notes why it may be refused.
func (e *encoder) numberLike(n *node, v document.Value, text []byte) error {
	doubt := numberDoubt{v, n.logical.precision > 0}
	if e.notation == plainNotation {
		return doubt
	}
	switch err := e.characters(n, text); {
	case err == nil && hasDecimalPoint(text):
		e.noted.refusal = cmp.Or(e.noted.refusal, &objection{v, doubt})
	case err == nil:
		e.noted.asBytes = cmp.Or(e.noted.asBytes, &objection{v, doubt})
	case !doubt.takesDigits:
		return doubt
	case hasDecimalPoint(text):
		e.noted.asDigits = cmp.Or(e.noted.asDigits, &objection{v, digitsAmongBytes{v}})
	default:
		return errPlain
	}
	return nil
}

// characters writes a byte for each character.
func (e *encoder) characters(n *node, text []byte) error {
	size := utf8.RuneCount(text)
	if n.kind == kindBytes {
		e.long(int64(size))
	}
	start := len(e.out)
	for len(text) > 0 {
		r, width := utf8.DecodeRune(text)
		if r > 0xFF {
			return fmt.Errorf(`%q is not a byte: write each byte as a character from \u0000 to \u00ff`, r)
		}
		e.out, text = append(e.out, byte(r)), text[width:]
	}
	if n.kind == kindFixed && size != n.size {
		return fmt.Errorf("%s needs %d bytes, got %d", n, n.size, size)
	}
	return n.logical.checkContent(e.out[start:])
}

// digits writes a decimal's unscaled value in big-endian two's complement. It never rounds.
func (e *encoder) digits(n *node, v document.Value, text []byte) error {
	l := &n.logical
	unscaled, ok := decimal.Parse(text, new(decimal.Buffer))
	if len(unscaled.Digits) > 0 {
		unscaled.Exponent += l.scale
	}
	switch {
	case !ok && v.Kind() == document.String && bytes.ContainsFunc(text, unicode.IsControl):
		return fmt.Errorf("%s is not a decimal number; its bytes belong in a value that is wholly in Avro's JSON "+
			"encoding, as the REST proxy and `produce --avro-json` read it", schema.Excerpt(v))
	case !ok:
		return fmt.Errorf("%s is not a decimal number", schema.Excerpt(v))
	case !unscaled.IsInteger():
		return fmt.Errorf("%s has more than %d digits after the point, the decimal's scale", schema.Excerpt(v), l.scale)
	case len(unscaled.Digits)+unscaled.Exponent > l.precision:
		return fmt.Errorf("%s does not fit a decimal with precision %d and scale %d",
			schema.Excerpt(v), l.precision, l.scale)
	}
	var buffer [16]byte
	data := appendTwosComplement(buffer[:0], unscaled)
	if n.kind == kindBytes {
		e.bytes(data)
		return nil
	}
	if len(data) > n.size {
		return fmt.Errorf("%s does not fit the %d bytes of %s", schema.Excerpt(v), n.size, n)
	}
	for range n.size - len(data) {
		e.out = append(e.out, byte(int8(data[0])>>7))
	}
	e.out = append(e.out, data...)
	return nil
}

// appendTwosComplement appends the fewest bytes that hold an integer to an empty buffer.
func appendTwosComplement(data []byte, n decimal.Number) []byte {
	data = append(data, 0) // for the sign
	if small, ok := n.Magnitude(); ok {
		data = binary.BigEndian.AppendUint64(data, small)
	} else {
		data = append(data, n.BigMagnitude().Bytes()...)
	}
	if n.Negative {
		carry := true
		for i := len(data) - 1; i >= 0; i-- {
			data[i] = ^data[i]
			if carry {
				data[i]++
				carry = data[i] == 0
			}
		}
	}
	for len(data) > 1 && data[0] == byte(int8(data[1])>>7) {
		data = data[1:]
	}
	return data
}

// parseTime drops the digits that are finer than the unit.
func (l *logicalType) parseTime(v document.Value, text string) (int64, error) {
	t, err := time.Parse(l.layout, text)
	if err != nil {
		example := time.Date(2024, 2, 29, 13, 45, 0, 0, time.UTC).Format(l.layout)
		return 0, fmt.Errorf("%s is not a %s: write a number, or a string such as %q",
			schema.Excerpt(v), l.name, example)
	}
	if l.layout == timeLayout {
		t = t.AddDate(1970, 0, 0) // a time without a date is in the year 0
	}
	if l.unit == day {
		return t.Unix() / int64(day/time.Second), nil
	}
	if l.unit == time.Nanosecond && (t.Before(time.Unix(0, math.MinInt64)) || t.After(time.Unix(0, math.MaxInt64))) {
		return 0, fmt.Errorf("%s is out of range for a %s", schema.Excerpt(v), l.name)
	}
	return t.Unix()*int64(time.Second/l.unit) + int64(t.Nanosecond())/int64(l.unit), nil
}

// hasCommonYear reports whether a date or timestamp is from the years 1 to 9999. Python's readers fail on others, which
// mostly come from a wrong unit. The specification allows them, so validation does too.
func (l *logicalType) hasCommonYear(units int64) bool {
	const firstDay, endDay = -719_162, 2_932_897 // since 1970
	perDay := int64(day / l.unit)
	return l.unit == time.Nanosecond || (firstDay*perDay <= units && units < endDay*perDay)
}
