package browse

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/filter"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
)

// Phrase is text to find in a record's key, value or headers, in any case. No character has a special meaning.
type Phrase struct {
	folded []byte
	// excerpts has what the phrase is in compact JSON, if it may have been copied from JSON in any layout.
	excerpts []excerpt
}

// excerpt is a piece of JSON without the white space between its tokens.
type excerpt struct {
	text []byte
	// inString means that it begins inside a string. The phrase does not tell, so both are tried.
	inString bool
}

// ParsePhrase fails only for text that is too long, or not UTF-8.
func ParsePhrase(text string) (*Phrase, error) {
	if utf8.RuneCountInString(text) > filter.MaxLength || !utf8.ValidString(text) {
		return nil, fmt.Errorf("the text must be UTF-8, of at most %d characters", filter.MaxLength)
	}
	p := &Phrase{folded: appendFolded(nil, []byte(text))}
	if strings.ContainsAny(text, ":,{}[]") {
		p.excerpts = []excerpt{newExcerpt(p.folded, false), newExcerpt(p.folded, true)}
	}
	return p, nil
}

// layout matches punctuation with the white space around it.
var layout = regexp.MustCompile(`\s*([:,{}\[\]])\s*`)

func newExcerpt(phrase []byte, inString bool) excerpt {
	e := excerpt{inString: inString}
	if inString {
		phrase = slices.Concat([]byte(`"`), phrase)
	}
	for len(phrase) > 0 {
		end := bytes.IndexByte(phrase, '"')
		if end < 0 {
			end = len(phrase)
		}
		e.text, phrase = append(e.text, layout.ReplaceAll(phrase[:end], []byte("$1"))...), phrase[end:]
		end = min(schema.EndOfString(phrase, 0)+1, len(phrase))
		e.text, phrase = append(e.text, phrase[:end]...), phrase[end:]
	}
	if inString {
		e.text = e.text[1:]
	}
	return e
}

// in reports whether compact JSON has the excerpt, in a string or outside as that assumes.
func (e excerpt) in(text []byte) bool {
	// Each search covers the starts in one stretch: a string after its opening quote, or up to that quote.
	inString := false
	for from, next := 0, -1; from < len(text); inString = !inString {
		last := len(text) - 1
		if inString {
			last = schema.EndOfString(text, from-1)
		} else if quote := bytes.IndexByte(text[from:], '"'); quote >= 0 {
			last = from + quote
		}
		if inString == e.inString && next < from {
			i := bytes.Index(text[from:], e.text)
			if i < 0 {
				return false
			}
			next = from + i
		}
		if inString == e.inString && next <= last {
			return true
		}
		from = last + 1
	}
	return false
}

var expressionSyntax = regexp.MustCompile(`[=<>&|()\[\]]|^\s*!|\b(key|value|keyText|valueText|headers)\.`)

// LooksLikeFilter reports whether text has an operator, a call or a variable's field, and so may be meant as an expression.
func LooksLikeFilter(text string) bool { return expressionSyntax.MatchString(text) }

func (m *matcher) testPhrase(r *kgo.Record) (v verdict, _ error) {
	if m.query.Phrase == nil {
		return verdict{matched: true}, nil
	}
	for _, part := range []serde.Part{serde.Key, serde.Value} {
		found, doubt := m.inPart(r, part)
		if found {
			return verdict{matched: true}, nil
		}
		if doubt != nil {
			v.doubt = doubt
		}
	}
	for _, h := range r.Headers {
		if m.inText([]byte(h.Key)) || m.inPlain(h.Value) {
			return verdict{matched: true}, nil
		}
	}
	return v, nil
}

// inPart ignores the bytes of what is certainly decoded: the number 97 does not contain "a".
func (m *matcher) inPart(r *kgo.Record, part serde.Part) (found bool, doubt error) {
	if chosen := serde.Format(m.query.Formats.Of(part)); chosen != "" && chosen.Known() {
		if decoded, err := chosen.Decode(r, part); err == nil {
			return m.inJSON(decoded.JSON), nil
		}
		return m.inPlain(part.Of(r)), nil
	}
	read, doubt := m.read(r, part)
	if read == nil {
		return m.inPlain(part.Of(r)), doubt
	}
	if shown := m.otherwiseShown(r, part); shown != nil && m.inJSON(shown) {
		return true, nil
	}
	return m.inJSON(read.JSON) || (read.Schema.Guessed && m.inPlain(part.Of(r))), nil
}

func (m *matcher) inPlain(data []byte) bool {
	structured := serde.Structured(data)
	if structured && m.inJSON(data) {
		return true
	}
	if guess := serde.Guess(data); guess.JSON != nil && !readable(data) && m.inText(guess.JSON) {
		return true
	}
	return !structured && m.inText(data)
}

// inText leaves the folded text in the first scratch buffer.
func (m *matcher) inText(text []byte) bool {
	m.scratch[0] = appendFolded(m.scratch[0][:0], text)
	return bytes.Contains(m.scratch[0], m.query.Phrase.folded)
}

// appendFolded removes differences of case. Lower case alone keeps those between σ and ς, or ß and ss.
func appendFolded(b, text []byte) []byte {
	b = slices.Grow(b, len(text))
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c < utf8.RuneSelf {
			if c-'A' <= 'Z'-'A' {
				c += 'a' - 'A'
			}
			b = append(b, c)
			continue
		}
		r, size := utf8.DecodeRune(text[i:])
		i += size - 1
		if r = unicode.ToLower(unicode.ToUpper(r)); r == 'ß' {
			b = append(b, "ss"...)
		} else {
			b = utf8.AppendRune(b, r)
		}
	}
	return b
}

// inJSON also finds the phrase in another layout, and where the producer has escaped it, as many write "\u00fc" for
// "ü". The text may be malformed.
func (m *matcher) inJSON(text []byte) bool {
	if m.inText(text) {
		return true
	}
	if excerpts := m.query.Phrase.excerpts; excerpts != nil {
		compact := m.scratch[0]
		valid, isCompact := document.Check(compact)
		if valid && !isCompact {
			m.scratch[1] = document.AppendCompact(m.scratch[1][:0], compact)
			compact = m.scratch[1]
		}
		if valid && (excerpts[0].in(compact) || excerpts[1].in(compact)) {
			return true
		}
	}
	if bytes.IndexByte(text, '\\') < 0 {
		return false
	}
	for start := bytes.IndexByte(text, '"'); start >= 0; start = bytes.IndexByte(text, '"') {
		quoted := text[start:min(schema.EndOfString(text, start)+1, len(text))]
		text = text[start+len(quoted):]
		if bytes.IndexByte(quoted, '\\') < 0 {
			continue
		}
		m.scratch[1], _ = jsontext.AppendUnquote(m.scratch[1][:0], quoted) // what precedes an error is searched
		if m.inText(m.scratch[1]) {
			return true
		}
	}
	return false
}
