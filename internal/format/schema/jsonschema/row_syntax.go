package jsonschema

import "bytes"

// maxQuickNesting limits the recursion of isPlainlyValid.
const maxQuickNesting = 64

// isPlainlyValid implies json.Valid, at a fraction of its cost. It is also false for a valid text that is deeply nested.
func isPlainlyValid(text []byte) bool {
	end := scanValue(text, 0, maxQuickNesting)
	return end >= 0 && scanSpace(text, end) == len(text)
}

// The scan functions return the position after what begins at i, or -1 if that is invalid.

func scanSpace(text []byte, i int) int {
	for i < len(text) && (text[i] == ' ' || text[i] == '\n' || text[i] == '\t' || text[i] == '\r') {
		i++
	}
	return i
}

func hasByte(text []byte, i int, c byte) bool { return i < len(text) && text[i] == c }

func scanValue(text []byte, i, depth int) int {
	i = scanSpace(text, i)
	if i == len(text) || depth == 0 {
		return -1
	}
	switch text[i] {
	case '"':
		return scanString(text, i)
	case '{':
		return scanItems(text, i, depth, '}')
	case '[':
		return scanItems(text, i, depth, ']')
	case 't':
		return scanWord(text, i, "true")
	case 'f':
		return scanWord(text, i, "false")
	case 'n':
		return scanWord(text, i, "null")
	}
	return scanNumber(text, i)
}

func scanWord(text []byte, i int, word string) int {
	if !bytes.HasPrefix(text[i:], []byte(word)) {
		return -1
	}
	return i + len(word)
}

func scanItems(text []byte, i, depth int, closer byte) int {
	i = scanSpace(text, i+1)
	if hasByte(text, i, closer) {
		return i + 1
	}
	for {
		if closer == '}' {
			i = scanKey(text, i)
		}
		if i >= 0 {
			i = scanValue(text, i, depth-1)
		}
		if i < 0 {
			return -1
		}
		i = scanSpace(text, i)
		if hasByte(text, i, closer) {
			return i + 1
		} else if !hasByte(text, i, ',') {
			return -1
		}
		i++
	}
}

// scanKey includes the colon.
func scanKey(text []byte, i int) int {
	i = scanSpace(text, i)
	if !hasByte(text, i, '"') {
		return -1
	}
	if i = scanString(text, i); i < 0 {
		return -1
	}
	if i = scanSpace(text, i); !hasByte(text, i, ':') {
		return -1
	}
	return i + 1
}

func scanString(text []byte, i int) int {
	for i++; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			return i + 1
		case c < ' ':
			return -1
		case c == '\\':
			n := escapeLength(text[i+1:])
			if n == 0 {
				return -1
			}
			i += n
		}
	}
	return -1
}

// escapeLength measures what follows a backslash. It is 0 for an invalid escape.
func escapeLength(rest []byte) int {
	switch {
	case len(rest) > 0 && bytes.IndexByte([]byte(`"\/bfnrt`), rest[0]) >= 0:
		return 1
	case len(rest) >= 5 && rest[0] == 'u' && len(bytes.TrimLeft(rest[1:5], "0123456789abcdefABCDEF")) == 0:
		return 5
	}
	return 0
}

func scanNumber(text []byte, i int) int {
	if text[i] == '-' {
		i++
	}
	if hasByte(text, i, '0') {
		i++
	} else if i = scanDigits(text, i); i < 0 {
		return -1
	}
	if hasByte(text, i, '.') {
		if i = scanDigits(text, i+1); i < 0 {
			return -1
		}
	}
	if !hasByte(text, i, 'e') && !hasByte(text, i, 'E') {
		return i
	}
	if hasByte(text, i+1, '+') || hasByte(text, i+1, '-') {
		i++
	}
	return scanDigits(text, i+1)
}

func scanDigits(text []byte, start int) int {
	i := start
	for i < len(text) && text[i] >= '0' && text[i] <= '9' {
		i++
	}
	if i == start {
		return -1
	}
	return i
}
