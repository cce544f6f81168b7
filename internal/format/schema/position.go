package schema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"unicode/utf8"
)

// Position names the line and the column of the character that contains the byte at an offset of a text.
func Position(text []byte, offset int) string {
	offset = min(max(offset, 0), len(text))
	for offset > 0 && offset < len(text) && !utf8.RuneStart(text[offset]) {
		offset--
	}
	before := text[:offset]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return fmt.Sprintf("line %d, column %d", bytes.Count(before, []byte("\n"))+1, utf8.RuneCount(line)+1)
}

// InvalidJSON adds the position to a syntax error, whose offset lies after the character that it rejects.
func InvalidJSON(text []byte, err *json.SyntaxError) error {
	return fmt.Errorf("invalid JSON at %s: %w", Position(text, int(err.Offset)-1), err)
}
