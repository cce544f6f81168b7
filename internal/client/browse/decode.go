package browse

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
)

// Format is how a key or value is shown.
type Format string

// Auto, Text, Hex and each serde.Format can be asked for. Content has any of these but Auto, or the schema.Type that decoded it.
const (
	Auto Format = ""
	Null Format = "null"
	JSON Format = "json"
	Text Format = "text"
	Hex  Format = "hex"
)

// Formats are those of keys and of values. Text and Hex only affect how a match is shown.
type Formats struct{ Key, Value Format }

// Of returns the format of a part.
func (f Formats) Of(part serde.Part) Format {
	if part == serde.Key {
		return f.Key
	}
	return f.Value
}

// Content is a decoded key or value. Text is untrusted, and may have control characters.
type Content struct {
	Format Format `json:"format"`
	Text   string `json:"text"`
	// Truncated means that Text is only the beginning.
	Truncated bool  `json:"truncated,omitempty"`
	Bytes     int   `json:"bytes"`
	SchemaID  int32 `json:"schemaId,omitempty"`
	// Guessed means that no subject ties the schema to the topic. Hex then has the beginning of the bytes.
	Guessed bool   `json:"guessed,omitempty"`
	Hex     string `json:"hex,omitempty"`
	// Violation says how the data breaks its JSON Schema.
	Violation string `json:"violation,omitempty"`
	// Problem says why data that begins like Confluent's wire format was not decoded, or data that is not in the Chosen format.
	Problem string `json:"problem,omitempty"`
	// Chosen is the serde.Format that was asked for. If it has decoded the data, Hex has the beginning of the bytes.
	Chosen serde.Format `json:"chosenFormat,omitempty"`
	// Guess is the number or UUID that binary data would be in the GuessFormat. Text remains its hex.
	Guess       string       `json:"guess,omitempty"`
	GuessFormat serde.Format `json:"guessFormat,omitempty"`
}

// Match is a record in a list, with the beginnings of its key and value.
type Match struct {
	Partition int32           `json:"partition"`
	Offset    int64           `json:"offset"`
	Timestamp serde.Timestamp `json:"timestamp"`
	Key       Content         `json:"key"`
	Value     Content         `json:"value"`
	Headers   int             `json:"headers"`
	Hidden    Hidden          `json:"hidden,omitempty"`
	// Hit is where the record has one of the query's Highlights, or nil.
	Hit *Hit `json:"hit,omitempty"`
	// Letter is set for a dead letter.
	Letter *admin.Letter `json:"deadLetter,omitempty"`

	// after counts the records that its window had before it, in the direction of the search.
	after Counts
}

const (
	keyPreview   = 120
	valuePreview = 400
)

// Decode returns a key or value with at most limit bytes of text.
func Decode(ctx context.Context, d *serde.Decoder, r *kgo.Record, part serde.Part, as Format, limit int) Content {
	data := part.Of(r)
	if chosen := serde.Format(as); chosen.Known() && data != nil {
		return decodeChosen(r, part, chosen, limit)
	}
	if as != Auto {
		return Plain(data, as, limit)
	}
	decoded, err := d.Decode(ctx, r, part, schema.Options{})
	if err != nil {
		c := Plain(data, Auto, limit)
		if frame := decoded.Frame; frame.InHeader {
			c.Problem = fmt.Sprintf("its header names schema %v, but it was not decoded: %v", frame.Ref, err)
		} else if !errors.Is(err, serde.ErrNoSchema) {
			c.Problem = fmt.Sprintf("it begins with schema id %v, but was not decoded: %v", frame.Ref, err)
		}
		return c
	}
	c := Plain(decoded.JSON, Text, limit)
	c.Format, c.Bytes, c.SchemaID = Format(decoded.Schema.Type()), len(data), decoded.Schema.ID
	c.Violation = decoded.Violation()
	if decoded.Schema.Guessed {
		c.Guessed, c.Hex = true, Plain(data, Hex, limit).Text
	}
	return c
}

func decodeChosen(r *kgo.Record, part serde.Part, chosen serde.Format, limit int) Content {
	data := part.Of(r)
	decoded, err := chosen.Decode(r, part)
	if err != nil {
		c := Plain(data, Auto, limit)
		c.Chosen, c.Problem = chosen, err.Error()
		return c
	}
	c := Plain(decoded.Text(), Text, limit)
	c.Format, c.Chosen, c.Bytes, c.Hex = Format(chosen), chosen, len(data), Plain(data, Hex, limit).Text
	if len(data) > limit/3 {
		c.Hex += "…"
	}
	return c
}

// Plain is Decode without the registry, for Auto, Text and Hex.
func Plain(data []byte, as Format, limit int) Content {
	c := Content{Format: as, Bytes: len(data)}
	switch {
	case data == nil:
		c.Format = Null
	case as != Auto:
	case serde.Structured(data) && utf8.Valid(data) && json.Valid(data):
		var compact bytes.Buffer
		json.Compact(&compact, data) // it is valid
		c.Format, data = JSON, compact.Bytes()
	case readable(data):
		c.Format = Text
	default:
		guess := serde.Guess(data)
		c.Format, c.Guess, c.GuessFormat = Hex, string(guess.Text()), guess.Format
	}
	if c.Format == Hex {
		c.Text, c.Truncated = fmt.Sprintf("% x", data[:min(len(data), limit/3)]), len(data) > limit/3
		return c
	}
	if c.Truncated = len(data) > limit; c.Truncated {
		for least := max(limit-utf8.UTFMax, 0); limit > least && !utf8.RuneStart(data[limit]); {
			limit--
		}
		data = data[:limit]
	}
	c.Text = string(data)
	return c
}

// readable tells text from binary data. Binary integers are often valid UTF-8, but begin with 0 or are mostly control characters.
func readable(data []byte) bool {
	controls := 0
	for _, b := range data {
		if b < ' ' && b != '\t' && b != '\n' && b != '\r' {
			controls++
		}
	}
	return len(data) == 0 || (data[0] != 0 && controls <= len(data)/2 && utf8.Valid(data))
}

// maxIndentDepth keeps the indented form from growing with the square of the nesting.
const maxIndentDepth = 32

// Indented returns the text, with JSON on several lines.
func (c Content) Indented() string {
	if c.Format != JSON && c.Format != Format(serde.ConsumerOffsets) && c.SchemaID == 0 {
		return c.Text
	}
	if nesting([]byte(c.Text)) > maxIndentDepth {
		return c.Text
	}
	var out bytes.Buffer
	if json.Indent(&out, []byte(c.Text), "", "  ") != nil {
		return c.Text
	}
	return out.String()
}

// nesting returns how deeply the arrays and objects of a JSON text are nested.
func nesting(text []byte) (deepest int) {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = schema.EndOfString(text, i)
		case '{', '[':
			depth++
			deepest = max(deepest, depth)
		case '}', ']':
			depth--
		}
	}
	return deepest
}

func (s *Search) newMatch(ctx context.Context, r Record) Match {
	m := Match{Partition: r.Partition, Offset: r.Offset, Headers: len(r.Headers), Hidden: r.Hidden,
		Timestamp: serde.Timestamp{Time: r.Timestamp.UTC()},
		Key:       Decode(ctx, s.decoder, r.Record, serde.Key, s.Formats.Key, keyPreview),
		Value:     Decode(ctx, s.decoder, r.Record, serde.Value, s.Formats.Value, valuePreview)}
	m.Letter = admin.LetterOf(r.Record)
	if len(s.Highlights) > 0 {
		m.Hit = s.findHit(ctx, r.Record, &m)
	}
	return m
}
