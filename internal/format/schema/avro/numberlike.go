package avro

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// numberSigns may surround the digits of a number. The last bytes are the no-break space and the currency signs of
// Latin-1, and the byte that precedes each of them in UTF-8.
const numberSigns = "+-.,'_ %$" + "\xa0\xa2\xa3\xa4\xa5" + "\xc2"

// missingNumbers are the words that programs write in place of a number.
var missingNumbers = []string{"nan", "inf", "infinity", "null", "nil", "none", "undefined", "n/a", "#n/a"}

// looksLikeNumber reports whether text, in UTF-8 or Latin-1, is a number as people write it, or a word for a missing
// one. Such a string is more likely a mistake than the bytes of a decimal.
func looksLikeNumber(text []byte) bool {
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
