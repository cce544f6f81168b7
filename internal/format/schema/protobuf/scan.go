package protobuf

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"millrace/internal/format/schema"
)

// Limits on the work of the parser, beside those of package schema.
const (
	maxTokens      = 400_000
	maxAssignments = 5 * schema.MaxNames // fields, enum values and options
	// The parser finds the column of every import and reserved name by reading its line from the start.
	maxColumnSum = 1 << 26
)

// scanner applies the limits to a text before the parser sees it. It knows tokens and statements but no grammar: syntax errors
// are left to the parser.
type scanner struct {
	text      string
	out       []byte
	pos       int // where the current token starts
	lineStart int

	scopes    []int  // for each open bracket, the length of the full name inside it
	value     int    // how many of the open brackets belong to a type, an option or its value
	statement string // the first token of the current statement
	declared  int    // the length of the last word before the statement's first "="
	assigned  bool
	previous  string
	dotted    int // the length of the dotted name that ends at the current token
	ranges    int // the commas of an extensions statement, whose options apply to each range
	// inDottedKey is set from the bracket that is added before an extension's name until its colon.
	inDottedKey bool

	tokens, names, assignments, columns int
}

// scan checks the limits and returns the text for the parser. Comments are replaced by spaces, since the parser's time grows with
// the square of their number on one line.
func scan(text string) ([]byte, error) {
	if err := checkSize(text); err != nil {
		return nil, err
	}
	s := scanner{text: text, out: make([]byte, 0, len(text))}
	for s.pos < len(text) {
		token := nextToken(text[s.pos:])
		switch {
		case strings.HasPrefix(token, "/*") && (len(token) < 4 || !strings.HasSuffix(token, "*/")):
			return nil, s.errorf("the comment is not closed")
		case strings.HasPrefix(token, "/*"), strings.HasPrefix(token, "//"):
			s.blank(token)
		case token[0] <= ' ':
			s.out = append(s.out, token...)
		default:
			if err := s.take(token); err != nil {
				return nil, err
			}
		}
		if i := strings.LastIndexByte(token, '\n'); i >= 0 {
			s.lineStart = s.pos + i + 1
		}
		s.pos += len(token)
	}
	return s.out, nil
}

func checkSize(text string) error {
	if len(text) > schema.MaxBytes {
		return fmt.Errorf("%w: %d bytes, and the limit is %d", schema.ErrTooLarge, len(text), schema.MaxBytes)
	}
	return nil
}

// nextToken returns the comment, string, word or single byte at the start of text.
func nextToken(text string) string {
	n := 1
	switch c := text[0]; {
	case strings.HasPrefix(text, "//"):
		line, _, _ := strings.Cut(text, "\n")
		return line
	case strings.HasPrefix(text, "/*"):
		if i := strings.Index(text[2:], "*/"); i >= 0 {
			return text[:i+4]
		}
		return text[:2]
	case isQuote(c):
		for ; n < len(text) && text[n] != c && text[n] != '\n'; n++ {
			if text[n] == '\\' {
				n++
			}
		}
		n = min(n+1, len(text))
	case isWord(c):
		for n < len(text) && isWord(text[n]) {
			n++
		}
	}
	return text[:n]
}

func isQuote(c byte) bool { return c == '"' || c == '\'' }

func isWord(c byte) bool {
	return c == '_' || ('0' <= c && c <= '9') || ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
}

func (s *scanner) blank(comment string) {
	for _, r := range comment {
		if r != '\n' && r != '\t' {
			r = ' '
		}
		s.out = append(s.out, byte(r))
	}
}

func (s *scanner) take(token string) error {
	if s.statement == "" {
		s.statement = token
	}
	s.count(token)
	switch {
	case token == "," && s.statement == "reserved" && s.mixesReserved():
		s.out = append(s.out, ";reserved "...)
	case s.beginsDottedKey():
		s.out, s.inDottedKey = append(s.out, "["+strings.TrimPrefix(token, ".")...), true
	case token == ":" && s.inDottedKey:
		s.out, s.inDottedKey = append(s.out, "]:"...), false
	default:
		s.out = append(s.out, token...)
	}
	s.nest(token)
	s.previous = token

	switch {
	case len(s.scopes) > schema.MaxNesting:
		return s.errorf("the schema is nested more than %d deep", schema.MaxNesting)
	case s.dotted > schema.MaxNameBytes, s.scope()+s.declared > schema.MaxNameBytes:
		return s.errorf("a full name has more than %d bytes", schema.MaxNameBytes)
	case s.names > schema.MaxNames:
		return s.errorf("the schema has more than %d types, fields and other names", schema.MaxNames)
	case s.assignments > maxAssignments:
		return s.errorf("the schema has more than %d fields and options", maxAssignments)
	case s.tokens > maxTokens:
		return s.errorf("the schema has more than %d tokens", maxTokens)
	case s.columns > maxColumnSum:
		return s.errorf("too many imports or reserved names on one line; break the line")
	}
	return nil
}

// mixesReserved reports whether the current comma stands between a number and a name. Karapace writes such statements.
func (s *scanner) mixesReserved() bool {
	rest := strings.TrimLeft(s.text[s.pos+1:], " \t\n")
	return s.value == 0 && rest != "" && isQuote(rest[0]) != isQuote(s.previous[0])
}

// beginsDottedKey reports whether the current token begins a name like "a.b:" in the value of an option. It is an extension that
// lacks its brackets.
func (s *scanner) beginsDottedKey() bool {
	if s.value == 0 || (s.previous != "{" && s.previous != ",") {
		return false
	}
	end := s.pos
	for end < len(s.text) && (isWord(s.text[end]) || s.text[end] == '.') {
		end++
	}
	return strings.Contains(s.text[s.pos:end], ".") && strings.HasPrefix(s.text[end:], ":")
}

func (s *scanner) count(token string) {
	s.tokens++
	if s.statement == "extensions" && s.value > 0 {
		s.tokens += s.ranges * len(token)
	}
	switch word := isWord(token[0]); {
	case token == ".", token == ")", s.previous == ".", s.previous == "(" && s.dotted > 0 && word:
		s.dotted += len(token)
	case word:
		s.dotted = len(token)
	default:
		s.dotted = 0
	}
	if token == "=" {
		s.assignments++
	}
	if s.value > 0 {
		return
	}
	switch {
	case s.statement == "option", s.statement == "syntax", s.statement == "edition":
	case token == "=", token == "{" && !s.assigned:
		s.names++
		s.assigned = true
	case token == ",":
		s.ranges++
	case s.statement == "reserved" && token != "reserved" && (isQuote(token[0]) || (isWord(token[0]) && token[0] > '9' && token != "to")),
		s.statement == "import" && isQuote(token[0]):
		s.names++
		s.columns += s.pos - s.lineStart
	case isWord(token[0]) && !s.assigned:
		s.declared = len(token)
	}
}

func (s *scanner) nest(token string) {
	switch token {
	case "{", "[", "(", "<":
		if token != "{" || s.value > 0 || s.previous == "=" {
			s.scopes = append(s.scopes, s.scope())
			s.value++
			return
		}
		s.scopes = append(s.scopes, s.scope()+s.declared+1)
	case "}", "]", ")", ">":
		s.scopes = s.scopes[:max(len(s.scopes)-1, 0)]
		if s.value > 0 {
			s.value--
			return
		}
	case ";":
		if s.value > 0 {
			return
		}
	default:
		return
	}
	s.statement, s.declared, s.assigned, s.ranges = "", 0, false, 0
}

func (s *scanner) scope() int {
	if len(s.scopes) == 0 {
		return 0
	}
	return s.scopes[len(s.scopes)-1]
}

func (s *scanner) errorf(format string, args ...any) error {
	line := 1 + strings.Count(s.text[:s.pos], "\n")
	column := 1 + utf8.RuneCountInString(s.text[s.lineStart:s.pos])
	return errorAt(line, column, fmt.Sprintf(format, args...))
}

func errorAt(line, column int, message string) error {
	return fmt.Errorf("line %d, column %d: %s", line, column, shorten(message))
}

// shorten keeps a message readable that quotes a long piece of input.
func shorten(message string) string {
	const limit = 600
	if len(message) <= limit {
		return message
	}
	return strings.ToValidUTF8(message[:limit], "") + "..."
}
