package avro

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"millrace/internal/format/schema"
)

// FuzzParse checks that the canonical and the normalized text of any accepted schema parse and do not change again.
func FuzzParse(f *testing.F) {
	for _, c := range append(canonicalTexts, refusals...) {
		f.Add(c.text, false)
		f.Add(c.text, true)
	}
	for _, c := range conversions {
		f.Add(c.schema, false)
	}
	f.Fuzz(func(t *testing.T, text string, stored bool) {
		s, err := Parse(schema.Source{Text: text, Stored: stored})
		if err != nil {
			return
		}
		for _, form := range []func(schema.Schema) string{schema.Schema.Canonical, schema.Schema.Normalized} {
			again, err := Parse(schema.Source{Text: form(s), Stored: stored})
			if err != nil {
				t.Fatalf("%s does not parse: %v", form(s), err)
			}
			if form(again) != form(s) {
				t.Fatalf("got %s, want %s", form(again), form(s))
			}
		}
	})
}

func FuzzCanRead(f *testing.F) {
	for _, c := range comparisons {
		f.Add(c.reader, c.writer)
	}
	f.Fuzz(func(t *testing.T, readerText, writerText string) {
		reader, err := Parse(schema.Source{Text: readerText, Stored: true})
		if err != nil {
			return
		}
		if got := reader.CanRead(reader); len(got) > 0 && got[0].Kind != ambiguousAlias && got[0].Kind != tooComplex {
			t.Fatalf("against itself: got %+v, want no incompatibility", got)
		}
		writer, err := Parse(schema.Source{Text: writerText, Stored: true})
		if err != nil {
			return
		}
		for _, found := range reader.CanRead(writer) {
			if found.Kind == "" || found.Path == "" || found.Message == "" {
				t.Fatalf("got %+v, want a kind, a path and a message", found)
			}
		}
	})
}

// FuzzDecode checks that a payload which decodes gives JSON, and that Avro's JSON encodes to the same value again.
func FuzzDecode(f *testing.F) {
	for _, c := range conversions {
		payload, _ := hex.DecodeString(c.payload)
		f.Add(c.schema, payload)
	}
	f.Fuzz(func(t *testing.T, text string, payload []byte) {
		s, err := Parse(schema.Source{Text: text, Stored: true})
		if err != nil || s.Validate(payload) != nil {
			return
		}
		if plain, err := s.Decode(payload, schema.Options{}); err != nil || !json.Valid(plain) {
			t.Fatalf("got %s, %v; want JSON", plain, err)
		}
		o := schema.Options{AvroJSON: true}
		first, _ := s.Decode(payload, o)
		encoded, err := s.Encode(first, o)
		if isFinal(err) || (err != nil && strings.Contains(err.Error(), "from 1 to 9999")) {
			return
		} else if err != nil {
			t.Fatalf("encoding %s: %v", first, err)
		}
		// Invalid UTF-8 in map keys is replaced, which can merge and reorder them.
		if second, err := s.Decode(encoded, o); err != nil || (string(second) != string(first) && !bytes.ContainsRune(first, utf8.RuneError)) {
			t.Fatalf("got %s, %v; want %s", second, err, first)
		}
	})
}

// FuzzEncode checks that whatever is encoded is a valid payload.
func FuzzEncode(f *testing.F) {
	for _, c := range conversions {
		f.Add(c.schema, c.plain, false)
		f.Add(c.schema, c.avroJSON, true)
	}
	f.Fuzz(func(t *testing.T, text, document string, avroJSON bool) {
		s, err := Parse(schema.Source{Text: text, Stored: true})
		if err != nil {
			return
		}
		payload, err := s.Encode([]byte(document), schema.Options{AvroJSON: avroJSON})
		if err != nil {
			return
		}
		if err := s.Validate(payload); err != nil && !isFinal(err) {
			t.Fatalf("%s was encoded as %x, which is invalid: %v", document, payload, err)
		}
	})
}
