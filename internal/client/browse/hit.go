package browse

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
)

// Hit is a phrase in a record, with the text around it. The texts are untrusted, and "…" stands for what is left out.
type Hit struct {
	// In is "key", "value" or "header".
	In     string `json:"in"`
	Before string `json:"before"`
	Text   string `json:"text"`
	After  string `json:"after"`
}

// A Hit has up to so many bytes before and after the phrase. The former fit into a narrow column together with a word.
const (
	hitBefore = 24
	hitAfter  = 200
)

// findHit returns the first of the highlights that a record has, or nil. The match has the beginnings of its parts.
func (s *Search) findHit(ctx context.Context, r *kgo.Record, m *Match) *Hit {
	whole := func(part serde.Part, shown Content) []byte {
		switch {
		case shown.Format == Hex:
			return part.Of(r)
		case shown.Truncated:
			shown = Decode(ctx, s.decoder, r, part, s.Formats.Of(part), math.MaxInt)
		}
		return []byte(shown.Text)
	}
	if hit := s.hitIn("value", whole(serde.Value, m.Value)); hit != nil {
		return hit
	}
	if hit := s.hitIn("key", whole(serde.Key, m.Key)); hit != nil {
		return hit
	}
	for _, h := range r.Headers {
		if hit := s.hitIn("header", slices.Concat([]byte(h.Key), []byte("="), h.Value)); hit != nil {
			return hit
		}
	}
	return nil
}

func (s *Search) hitIn(place string, text []byte) *Hit {
	texts := [][]byte{text}
	if bytes.IndexByte(text, '\\') >= 0 {
		texts = append(texts, withoutEscapes(text))
	}
	for _, text := range texts {
		folded := appendFolded(nil, text)
		for _, p := range s.Highlights {
			if from, to, found := p.locate(folded); found {
				return newHit(place, text, unfoldedIndex(text, from), unfoldedIndex(text, to))
			}
		}
	}
	return nil
}

// locate returns where folded text has the phrase, as it was given or in the layout of compact JSON.
func (p *Phrase) locate(folded []byte) (from, to int, found bool) {
	forms := [][]byte{p.folded}
	for _, e := range p.excerpts {
		forms = append(forms, e.text)
	}
	for _, form := range forms {
		if i := bytes.Index(folded, form); i >= 0 {
			return i, i + len(form), true
		}
	}
	return 0, 0, false
}

// unfoldedIndex converts an index in the result of appendFolded to one in its text: folding can change a rune's size.
func unfoldedIndex(text []byte, folded int) (i int) {
	var buffer [utf8.UTFMax]byte
	for folded > 0 && i < len(text) {
		_, size := utf8.DecodeRune(text[i:])
		folded -= len(appendFolded(buffer[:0], text[i:i+size]))
		i += size
	}
	return i
}

// withoutEscapes returns JSON with the characters of its strings in place of their escapes.
func withoutEscapes(text []byte) (plain []byte) {
	for start := bytes.IndexByte(text, '"'); start >= 0; start = bytes.IndexByte(text, '"') {
		end := min(schema.EndOfString(text, start)+1, len(text))
		plain = append(plain, text[:start+1]...)
		plain, _ = jsontext.AppendUnquote(plain, text[start:end]) // what precedes an error is kept
		plain, text = append(plain, '"'), text[end:]
	}
	return append(plain, text...)
}

func newHit(place string, text []byte, from, to int) *Hit {
	start, end := max(from-hitBefore, 0), min(to+hitAfter, len(text))
	// A rune that the limits have split is dropped.
	hit := &Hit{In: place, Text: string(text[from:to]),
		Before: strings.ToValidUTF8(string(text[start:from]), ""), After: strings.ToValidUTF8(string(text[to:end]), "")}
	if start > 0 {
		hit.Before = "…" + hit.Before
	}
	if end < len(text) {
		hit.After += "…"
	}
	return hit
}
