package avro

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// numberSigns may surround the digits of a number. The last bytes are the no-break space and the currency signs of
// Latin-1, and the byte that precedes each of them in UTF-8.
const numberSigns = "+-.,'_ %$" + "\xa0\xa2\xa3\xa4\xa5" + "\xc2"

// missingNumbers are the words that programs write in place of a number.
var missingNumbers = []string{"nan", "inf", "infinity", "null", "nil", "none", "undefined", "n/a", "#n/a"}

// looksLikeNumber reports whether text, in UTF-8 or Latin-1, is a number as people write it, or a word for a missing
// one. Such a string is more likely a mistake than the bytes of a decimal.
func looksLikeNumber(text []byte) bool {
	if hasDecimalPoint(text) {
		return true
	}
	if len(text) > 2 && text[0] == '(' && text[len(text)-1] == ')' { // a negative amount in accounting
		text = text[1 : len(text)-1]
	}
	hasDigit := false
	for i, c := range text {
		switch {
		case isDigit(c):
			hasDigit = true
		case hasDigit && isExponent(text[i:]):
		case strings.IndexByte(numberSigns, c) < 0:
			return isMissingNumber(text)
		}
	}
	return hasDigit
}

// hasDecimalPoint reports whether text is two or more ASCII digits with one point, such as 19.99, perhaps with a sign
// or white space. Bytes have that form so rarely that it is refused in any input. With a single digit they would not:
// "5." is the price 136.14.
func hasDecimalPoint(text []byte) bool {
	digits, points := 0, 0
	for _, c := range bytes.TrimLeft(bytes.TrimSpace(text), "+-") {
		switch {
		case isDigit(c):
			digits++
		case c == '.':
			points++
		default:
			return false
		}
	}
	return digits >= 2 && points == 1
}

// numberDoubt refuses a string that looks like a number as the bytes of a decimal.
type numberDoubt struct {
	got document.Value
	// takesDigits is false for a decimal without a valid precision.
	takesDigits bool
}

func (d numberDoubt) Error() string {
	got, escaped := schema.Excerpt(d.got), escapeFirst(d.got.Unquoted())
	if d.takesDigits {
		return fmt.Sprintf("%s can mean a number, or a decimal's bytes as in Avro's JSON encoding; "+
			"write a JSON number without quotes, or the bytes as %s", got, escaped)
	}
	return fmt.Sprintf("%s would be stored as the bytes of its characters, because the type is no decimal with a "+
		"valid precision and scale; write bytes with escapes, as in %s", got, escaped)
}

// digitsAmongBytes refuses a number in quotes in an input whose decimals are bytes.
type digitsAmongBytes struct{ got document.Value }

func (d digitsAmongBytes) Error() string {
	return schema.Excerpt(d.got) + " is a number in quotes, but the input is in Avro's JSON encoding, in which a " +
		"decimal's string has its bytes; write a JSON number without quotes"
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// isExponent reports whether text, which is not empty, begins like e3 or E-3.
func isExponent(text []byte) bool {
	digits := text[1:]
	if len(digits) > 0 && (digits[0] == '+' || digits[0] == '-') {
		digits = digits[1:]
	}
	return (text[0] == 'e' || text[0] == 'E') && len(digits) > 0 && isDigit(digits[0])
}

// isMissingNumber takes NA only in capitals, since any two bytes are also a common amount.
func isMissingNumber(text []byte) bool {
	word := bytes.TrimLeft(bytes.Trim(text, " "), "+-")
	return string(word) == "NA" || slices.ContainsFunc(missingNumbers, func(missing string) bool {
		return len(word) == len(missing) && strings.EqualFold(string(word), missing)
	})
}

// appendEscapingFirst quotes bytes that look like a number.
func appendEscapingFirst(b, data []byte) []byte {
	b = fmt.Appendf(b, `"\u%04x`, data[0])
	quote := len(b)
	return slices.Delete(appendBytes(b, data[1:]), quote, quote+1)
}

// escapeFirst shows in an error how to write the characters of a text as bytes.
func escapeFirst(text []byte) string {
	first, width := utf8.DecodeRune(text)
	return shorten(fmt.Sprintf(`"\u%04x%s"`, first, text[width:]))
}
