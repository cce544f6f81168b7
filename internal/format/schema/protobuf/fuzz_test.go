package protobuf

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"millrace/internal/format/schema"
)

// checkTexts checks what must hold for every schema that parses.
func checkTexts(t *testing.T, text string) {
	s, err := Parse(schema.Source{Text: text})
	if err != nil {
		if strings.Contains(err.Error(), "cannot process this schema") {
			t.Fatalf("got a panic: %v", err)
		}
		return
	}
	again := mustParse(t, s.Canonical())
	if again.Canonical() != s.Canonical() || again.Identity() != s.Identity() {
		t.Fatalf("the canonical text is another schema: got\n%s\nwant\n%s", again.Normalized(), s.Normalized())
	}
	normalized := mustParse(t, s.Normalized())
	if normalized.Normalized() != s.Normalized() {
		t.Fatalf("normalized again: got\n%s\nwant\n%s", normalized.Normalized(), s.Normalized())
	}
	if got := reasons(normalized, s); got != "" {
		t.Fatalf("got %s, want the normalized schema to read the original's data", got)
	}
}

func FuzzText(f *testing.F) {
	for _, text := range samples(f) {
		f.Add(text)
	}
	f.Add(`import "a"; option (a).b = { c: [1, -2.5e3, <d: 'x' "y">] [e.f] {} }; message A { reserved 1, "a"; /* c */ }`)
	f.Fuzz(checkTexts)
}

func FuzzDescriptor(f *testing.F) {
	for _, text := range samples(f) {
		raw, err := proto.Marshal(descriptorOf(f, mustParse(f, text)))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) { checkTexts(t, base64.StdEncoding.EncodeToString(raw)) })
}

func FuzzPayload(f *testing.F) {
	schemas := []schema.Schema{mustParse(f, eventSchema)}
	for _, text := range samples(f) {
		schemas = append(schemas, mustParse(f, text))
	}
	f.Add([]byte("\x00\x0a\x01a\x12\x02\x01\x02\x2a\x0c\x0a\x0at/p.Second"))
	f.Add([]byte("\x00\x0a\x01q\x33\x0a\x01u\x34\xa0\x06\x02"))
	f.Add([]byte("\x00\x08\x01\x13\x08\x02\x14"))
	f.Fuzz(func(t *testing.T, payload []byte) {
		for _, s := range schemas {
			invalid := s.Validate(payload)
			text, err := s.Decode(payload, schema.Options{})
			if err == nil && (invalid != nil || !json.Valid(text)) {
				t.Fatalf("got the JSON %s and the validation error %v, want valid JSON of a valid payload", text, invalid)
			}
			if err != nil && strings.Contains(err.Error(), "cannot process this schema") {
				t.Fatalf("got a panic: %v", err)
			}
		}
	})
}
