package avro

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"strconv"
)

// constraint is a logical type that limits a value, but does not change how it is shown.
type constraint uint8

const (
	uuidString constraint = iota + 1
	bigDecimal
	// invalidDecimal has no usable precision or scale, or is marked in a way that Avro ignores.
	invalidDecimal
)

func constraintOf(n *node, logicalName string) constraint {
	switch {
	case logicalName == "uuid" && n.kind == kindString:
		return uuidString
	case logicalName == "big-decimal" && n.kind == kindBytes:
		return bigDecimal
	}
	return 0
}

// isDecimal reports whether the schema's author means bytes to be a number, even if they are not shown as one.
func (l *logicalType) isDecimal() bool {
	return l.precision > 0 || l.constraint == bigDecimal || l.constraint == invalidDecimal
}

func (l *logicalType) checkTimeOfDay(units int64) error {
	if l.layout == timeLayout && (units < 0 || units >= int64(day/l.unit)) {
		return fmt.Errorf("%d is not a %s, which is from 0 to %d", units, l.name, day/l.unit-1)
	}
	return nil
}

// checkContent refuses a string, bytes or a fixed that the logical type forbids, and on which its readers fail.
func (l *logicalType) checkContent(data []byte) error {
	switch {
	case l.precision > 0:
		return l.checkPrecision(data)
	case l.constraint == uuidString && !isUUID(data):
		return fmt.Errorf("%.120q is not a UUID, such as 123e4567-e89b-12d3-a456-426614174000", data)
	case l.constraint == bigDecimal && !isBigDecimal(data):
		return errors.New("the bytes are not a big-decimal, which has the unscaled value as bytes and then the scale")
	}
	return nil
}

func (l *logicalType) checkPrecision(data []byte) error {
	if len(data) == 0 {
		return errors.New("a decimal needs at least one byte")
	}
	// A byte holds fewer than 2.41 digits.
	if len(data)*241 <= l.precision*100 {
		return nil
	}
	for len(data) > 1 && data[0] == byte(int8(data[1])>>7) {
		data = data[1:]
	}
	if len(data) > maxDecimalBytes || countDigits(data) > l.precision {
		return fmt.Errorf("the bytes are a number with more than %d digits, the decimal's precision", l.precision)
	}
	return nil
}

// countDigits returns the length of a number in two's complement, as a decimal without its sign.
func countDigits(data []byte) int {
	if len(data) <= 8 {
		small := int64(int8(data[0]))
		for _, b := range data[1:] {
			small = small<<8 | int64(b)
		}
		var buffer [20]byte
		return len(bytes.TrimPrefix(strconv.AppendInt(buffer[:0], small, 10), []byte("-")))
	}
	large := new(big.Int).SetBytes(data)
	if data[0] >= 0x80 {
		large.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(data))), large)
	}
	return len(large.String())
}

// isUUID accepts the form of RFC 4122, the only one that both Java and Python read.
func isUUID(text []byte) bool {
	const pattern = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
	if len(text) != len(pattern) {
		return false
	}
	for i, c := range text {
		isHex := c-'0' <= 9 || (c|0x20)-'a' <= 5
		if (pattern[i] == '-' && c != '-') || (pattern[i] == 'x' && !isHex) {
			return false
		}
	}
	return true
}

func isBigDecimal(data []byte) bool {
	m := measurer{rest: data}
	length, err := m.long()
	if err != nil || length == 0 || m.skip(length) != nil {
		return false
	}
	scale, err := m.long()
	return err == nil && scale == int64(int32(scale)) && m.end() == nil
}
