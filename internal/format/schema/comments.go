package schema

import "bytes"

// BlankComments replaces the // and /* */ comments of a JSON text with spaces, in place, so that lines and offsets stay the same.
// It returns the offset of a comment that is not closed, or -1.
func BlankComments(text []byte) (unclosed int) {
	for i := 0; i < len(text); i++ {
		length := 0
		switch rest := text[i:]; {
		case rest[0] == '"':
			i = EndOfString(text, i)
		case bytes.HasPrefix(rest, []byte("//")):
			if length = bytes.IndexAny(rest, "\r\n"); length < 0 {
				length = len(rest)
			}
		case bytes.HasPrefix(rest, []byte("/*")):
			end := bytes.Index(rest[2:], []byte("*/"))
			if end < 0 {
				return i
			}
			length = end + 4
		}
		for j := i; j < i+length; j++ {
			if text[j] != '\n' {
				text[j] = ' '
			}
		}
	}
	return -1
}

// EndOfString returns the index of the quote that closes the JSON string at start, or an index beyond the text.
func EndOfString(text []byte, start int) int {
	i := start + 1
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}
