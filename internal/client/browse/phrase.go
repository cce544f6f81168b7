package browse

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/serde"
)

// Phrase is text to find in a record's key, value or headers, in any case. No character has a special meaning.
type Phrase struct {
	folded []byte
	// spansTokens means that the phrase may have been copied from compacted JSON, across white space that the record has.
	spansTokens bool
}

// ParsePhrase fails only for text that is too long, or not UTF-8.
func ParsePhrase(text string) (*Phrase, error) {
	if utf8.RuneCountInString(text) > maxFilterLength || !utf8.ValidString(text) {
		return nil, fmt.Errorf("the text must be UTF-8, of at most %d characters", maxFilterLength)
	}
	return &Phrase{folded: fold([]byte(text)), spansTokens: strings.ContainsAny(text, ":,{}[]")}, nil
}

var expressionSyntax = regexp.MustCompile(`[=<>&|()\[\]]|^\s*!|\b(key|value|keyText|valueText|headers)\.`)

// LooksLikeFilter reports whether text has an operator, a call or a variable's field, and so may be meant as an expression.
func LooksLikeFilter(text string) bool { return expressionSyntax.MatchString(text) }

func (p *Phrase) test(v *variables, r *kgo.Record) bool {
	inHeader := func(h kgo.RecordHeader) bool { return p.inText([]byte(h.Key)) || p.inPlain(h.Value) }
	return p.inPart(v, r, serde.Key) || p.inPart(v, r, serde.Value) || slices.ContainsFunc(r.Headers, inHeader)
}

// inPart ignores the bytes of what is certainly decoded: the number 97 does not contain "a".
func (p *Phrase) inPart(v *variables, r *kgo.Record, part serde.Part) bool {
	decoded, err := decode(v.ctx, v.decoder, r, part, v.formats.Of(part))
	if err != nil {
		return p.inPlain(part.Of(r))
	}
	return p.inJSON(decoded.JSON) || (decoded.Schema.Guessed && p.inPlain(part.Of(r)))
}

func (p *Phrase) inPlain(data []byte) bool {
	if structured(data) && p.inJSON(data) {
		return true
	}
	if guess := serde.Guess(data); guess.JSON != nil && !readable(data) && p.inText(guess.JSON) {
		return true
	}
	return !structured(data) && p.inText(data)
}

func (p *Phrase) inText(text []byte) bool { return bytes.Contains(fold(text), p.folded) }

// fold removes differences of case. Lower case alone keeps those between σ and ς, or ß and ss.
func fold(text []byte) []byte {
	if !slices.ContainsFunc(text, func(b byte) bool { return b >= utf8.RuneSelf }) {
		return bytes.ToLower(text)
	}
	folded := bytes.Map(func(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) }, text)
	return bytes.ReplaceAll(folded, []byte("ß"), []byte("ss"))
}

// inJSON also finds the phrase where the producer has escaped it, as many write "\u00fc" for "ü". The text may be malformed.
func (p *Phrase) inJSON(text []byte) bool {
	if p.inText(text) {
		return true
	}
	var compact bytes.Buffer
	if p.spansTokens && json.Compact(&compact, text) == nil && p.inText(compact.Bytes()) {
		return true
	}
	if bytes.IndexByte(text, '\\') < 0 {
		return false
	}
	for start := bytes.IndexByte(text, '"'); start >= 0; start = bytes.IndexByte(text, '"') {
		quoted := text[start : start+skipString(text[start:])]
		text = text[start+len(quoted):]
		var unescaped string
		if bytes.IndexByte(quoted, '\\') >= 0 && json.Unmarshal(quoted, &unescaped) == nil && p.inText([]byte(unescaped)) {
			return true
		}
	}
	return false
}
