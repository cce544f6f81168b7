package schematext

import (
	"bytes"
	"encoding/json"
	"strings"

	"millrace/internal/format/schema"
)

// maxIndentation limits the bytes that Pretty adds. They grow with the product of a text's length and its nesting.
const maxIndentation = 8 << 20

// Pretty indents an Avro or JSON schema, keeping the order of members and the spelling of values. Any other text is unchanged, except
// for its line ends. The result has no final line break.
func Pretty(t schema.Type, text string) string {
	var out bytes.Buffer
	if t != schema.Protobuf && indentation(text) <= maxIndentation && json.Indent(&out, []byte(text), "", "  ") == nil {
		text = out.String()
	}
	return strings.TrimRight(strings.ReplaceAll(text, "\r\n", "\n"), "\n")
}

// indentation returns an upper bound for the spaces that indenting JSON adds.
func indentation(text string) (total int64) {
	var depth int64
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{' || c == '[':
			depth++
			total += 4 * depth
		case c == '}' || c == ']':
			depth--
		case c == ',':
			total += 2 * depth
		}
	}
	return total
}
