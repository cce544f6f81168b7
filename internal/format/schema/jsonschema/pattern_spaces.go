package jsonschema

import "strings"

// The characters of \s and \S in ECMA 262, as the contents of a class. Go's \s has only five.
const (
	spaces    = `\t-\r \xA0\x{1680}\x{2000}-\x{200A}\x{2028}\x{2029}\x{202F}\x{205F}\x{3000}\x{FEFF}-\x{FEFF}`
	nonSpaces = `\x00-\x08\x0E-\x1F!-\x9F\xA1-\x{167F}\x{1681}-\x{1FFF}\x{200B}-\x{2027}\x{202A}-\x{202E}\x{2030}-\x{205E}` +
		`\x{2060}-\x{2FFF}\x{3001}-\x{FEFE}\x{FF00}-\x{10FFFF}`
)

// withUnicodeSpaces rewrites \s and \S in a pattern that Go's engine accepts, so that they mean what JSON Schema says.
// Each list ends in a range, so that a hyphen after it stays a hyphen.
func withUnicodeSpaces(source string) string {
	var out strings.Builder
	inClass := false
	for rest := source; rest != ""; {
		size, class := 1, ""
		switch {
		case strings.HasPrefix(rest, `\s`):
			size, class = 2, spaces
		case strings.HasPrefix(rest, `\S`):
			size, class = 2, nonSpaces
		case rest[0] == '\\':
			size = min(2, len(rest))
		case inClass && strings.HasPrefix(rest, "[:") && strings.Contains(rest, ":]"):
			size = strings.Index(rest, ":]") + 2
		case rest[0] == '[' || rest[0] == ']':
			inClass = rest[0] == '['
		}
		switch {
		case class == "":
			out.WriteString(rest[:size])
		case inClass:
			out.WriteString(class)
		default:
			out.WriteString("[" + class + "]")
		}
		rest = rest[size:]
	}
	return out.String()
}
