package decimal

import (
	"bytes"
	"cmp"
	"math"
	"math/big"
	"strconv"
	"strings"
)

// maxExponent keeps sums of exponents within an int of 32 bits.
const maxExponent = 99_999_999

// Number is Digits × 10^Exponent. Equal numbers have equal fields.
type Number struct {
	// Digits neither begin nor end with 0, so zero has none.
	Digits   []byte
	Exponent int
	Negative bool
}

// Buffer holds the digits of an ordinary number.
type Buffer [40]byte

// Parse reads a number of JSON. It also accepts leading zeros, and a point without digits after it.
func Parse(text []byte, buffer *Buffer) (n Number, ok bool) {
	text, n.Negative = bytes.CutPrefix(text, []byte("-"))
	whole, text := cutDigits(text)
	var fraction []byte
	if len(text) > 0 && text[0] == '.' {
		fraction, text = cutDigits(text[1:])
	}
	if len(text) > 0 {
		if n.Exponent, ok = parseExponent(text); !ok {
			return Number{}, false
		}
	}
	digits := append(append(buffer[:0], whole...), fraction...)
	n.Exponent -= len(fraction)
	for len(digits) > 0 && digits[len(digits)-1] == '0' {
		digits = digits[:len(digits)-1]
		n.Exponent++
	}
	if len(digits) == 0 {
		return Number{}, len(whole) > 0
	}
	for digits[0] == '0' {
		digits = digits[1:]
	}
	n.Digits = digits
	return n, len(whole) > 0
}

func cutDigits(text []byte) (digits, rest []byte) {
	i := 0
	for i < len(text) && text[i]-'0' <= 9 {
		i++
	}
	return text[:i], text[i:]
}

func parseExponent(text []byte) (int, bool) {
	if text[0] != 'e' && text[0] != 'E' {
		return 0, false
	}
	exponent, err := strconv.Atoi(string(text[1:]))
	return exponent, err == nil && -maxExponent <= exponent && exponent <= maxExponent
}

// OfRat converts a fraction that has a finite decimal form.
func OfRat(r *big.Rat) Number {
	places, _ := r.FloatPrec()
	n, _ := Parse([]byte(r.FloatString(places)), new(Buffer)) // the text is a number
	return n
}

// IsInteger reports whether the number has no fractional part.
func (n Number) IsInteger() bool { return n.Exponent >= 0 }

func (n Number) sign() int {
	if n.Negative {
		return -1
	}
	return min(len(n.Digits), 1)
}

// Compare returns -1, 0 or 1 as n is less than, equal to or greater than other.
func (n Number) Compare(other Number) int {
	if n.sign() != other.sign() {
		return cmp.Compare(n.sign(), other.sign())
	}
	order := cmp.Compare(len(n.Digits)+n.Exponent, len(other.Digits)+other.Exponent)
	if order == 0 {
		order = bytes.Compare(n.Digits, other.Digits)
	}
	return order * n.sign()
}

// Magnitude returns the absolute value of an integer, if that fits 64 bits.
func (n Number) Magnitude() (magnitude uint64, ok bool) {
	if n.Exponent < 0 {
		return 0, false
	}
	for i := range len(n.Digits) + n.Exponent {
		var digit uint64
		if i < len(n.Digits) {
			digit = uint64(n.Digits[i] - '0')
		}
		if magnitude > (math.MaxUint64-digit)/10 {
			return 0, false
		}
		magnitude = 10*magnitude + digit
	}
	return magnitude, true
}

// IsMultipleOf reports whether dividing by a number above zero gives an integer.
func (n Number) IsMultipleOf(divisor Number) bool {
	// The digits have no factor 10, so they cannot make up for a lower exponent.
	if len(n.Digits) == 0 || n.Exponent < divisor.Exponent {
		return len(n.Digits) == 0
	}
	// Further zeros add only factors of 2 and 5, and each digit of the divisor holds fewer than four of those.
	zeros := min(n.Exponent-divisor.Exponent, 4*len(divisor.Digits))
	if small, ok := (Number{Digits: divisor.Digits}).Magnitude(); ok && small < math.MaxUint64/10 {
		var remainder uint64
		for _, digit := range n.Digits {
			remainder = (10*remainder + uint64(digit-'0')) % small
		}
		for range zeros {
			remainder = 10 * remainder % small
		}
		return remainder == 0
	}
	dividend := Number{Digits: n.Digits, Exponent: zeros}.BigMagnitude()
	return dividend.Rem(dividend, Number{Digits: divisor.Digits}.BigMagnitude()).Sign() == 0
}

// BigMagnitude returns the absolute value of an integer. The caller limits the exponent.
func (n Number) BigMagnitude() *big.Int {
	text := "0" + string(n.Digits) + strings.Repeat("0", n.Exponent)
	magnitude, _ := new(big.Int).SetString(text, 10) // it has only digits
	return magnitude
}

// ParseInt reads a number without a fractional part, such as 1, 1.0 or 1e3, that fits a signed integer of so many bits.
func ParseInt(text []byte, bits int) (int64, bool) {
	magnitude, negative, ok := parseInteger(text)
	if negative {
		return -int64(magnitude), ok && magnitude <= 1<<(bits-1)
	}
	return int64(magnitude), ok && magnitude < 1<<(bits-1)
}

// ParseUint is ParseInt for an unsigned integer.
func ParseUint(text []byte, bits int) (uint64, bool) {
	magnitude, negative, ok := parseInteger(text)
	return magnitude, ok && !negative && magnitude <= math.MaxUint64>>(64-bits)
}

func parseInteger(text []byte) (magnitude uint64, negative, ok bool) {
	const safeDigits = 19 // they cannot overflow
	if digits, rest := cutDigits(text); len(rest) == 0 && len(digits) <= safeDigits {
		for _, digit := range digits {
			magnitude = 10*magnitude + uint64(digit-'0')
		}
		return magnitude, false, len(digits) > 0
	}
	n, ok := Parse(text, new(Buffer))
	magnitude, fits := n.Magnitude()
	return magnitude, n.Negative, ok && fits
}
