package rest

import (
	"encoding/json"
	"unicode/utf8"
)

// ValidJSON reports whether data is one JSON value in UTF-8. It runs for each consumed record, and json.Valid takes
// twice the time, so that only decides what the faster scan does not accept: white space, deep nesting, and invalid text.
func ValidJSON(data []byte) bool {
	return (skipValue(data, 0, 64) == len(data) || json.Valid(data)) && utf8.Valid(data)
}

// skipValue, like the functions below, returns the index after what begins at i, or -1.
func skipValue(b []byte, i, depth int) int {
	if i >= len(b) {
		return -1
	}
	switch b[i] {
	case '"':
		return skipString(b, i)
	case '{':
		return skipMembers(b, i+1, depth-1, '}')
	case '[':
		return skipMembers(b, i+1, depth-1, ']')
	case 't':
		return skipWord(b, i, "true")
	case 'f':
		return skipWord(b, i, "false")
	case 'n':
		return skipWord(b, i, "null")
	}
	return skipNumber(b, i)
}

func has(b []byte, i int, c byte) bool { return uint(i) < uint(len(b)) && b[i] == c }

// afterSeparator allows the space that many encoders put after a comma or a colon.
func afterSeparator(b []byte, i int) int {
	if has(b, i+1, ' ') {
		return i + 2
	}
	return i + 1
}

func skipMembers(b []byte, i, depth int, end byte) int {
	if has(b, i, end) {
		return i + 1
	}
	for depth > 0 {
		if end == '}' {
			if i = skipString(b, i); !has(b, i, ':') {
				break
			}
			i = afterSeparator(b, i)
		}
		if i = skipValue(b, i, depth); has(b, i, end) {
			return i + 1
		} else if !has(b, i, ',') {
			break
		}
		i = afterSeparator(b, i)
	}
	return -1
}

func skipWord(b []byte, i int, word string) int {
	if end := i + len(word); end <= len(b) && string(b[i:end]) == word {
		return end
	}
	return -1
}

func skipString(b []byte, i int) int {
	if !has(b, i, '"') {
		return -1
	}
	for i++; i < len(b); i++ {
		switch c := b[i]; {
		case c == '"':
			return i + 1
		case c < ' ':
			return -1
		case c == '\\':
			if i = skipEscape(b, i+1) - 1; i < 0 {
				return -1
			}
		}
	}
	return -1
}

func skipEscape(b []byte, i int) int {
	if i >= len(b) {
		return -1
	}
	switch b[i] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return i + 1
	}
	if b[i] != 'u' || i+5 > len(b) {
		return -1
	}
	for _, c := range b[i+1 : i+5] {
		if c-'0' > 9 && (c|0x20)-'a' > 5 {
			return -1
		}
	}
	return i + 5
}

func skipNumber(b []byte, i int) int {
	if has(b, i, '-') {
		i++
	}
	if has(b, i, '0') {
		i++
	} else {
		i = skipDigits(b, i)
	}
	if has(b, i, '.') {
		i = skipDigits(b, i+1)
	}
	if has(b, i, 'e') || has(b, i, 'E') {
		if i++; has(b, i, '+') || has(b, i, '-') {
			i++
		}
		i = skipDigits(b, i)
	}
	return i
}

func skipDigits(b []byte, start int) int {
	i := start
	for i < len(b) && b[i]-'0' <= 9 {
		i++
	}
	if i == start {
		return -1
	}
	return i
}
