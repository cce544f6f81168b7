package jsonschema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"millrace/internal/format/schema"
)

func infer(t *testing.T, sample ...string) (string, schema.Schema) {
	t.Helper()
	var in Inference
	for _, value := range sample {
		if err := in.Add([]byte(value)); err != nil {
			t.Fatal(err)
		}
	}
	text, err := in.Schema()
	if err != nil {
		t.Fatal(err)
	}
	s, err := Parse(schema.Source{Text: string(text)})
	if err != nil {
		t.Fatalf("got %v for %s, want a valid schema", err, text)
	}
	for _, value := range sample {
		if err := s.Validate([]byte(value)); err != nil {
			t.Errorf("got %v for %s, want %s to accept it", err, value, text)
		}
	}
	if _, err := s.(*parsed).RowDecoder(""); err != nil {
		t.Errorf("got %v for %s, want columns", err, text)
	}
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		t.Fatal(err)
	}
	return compact.String(), s
}

func TestInference(t *testing.T) {
	var wide []string
	for i := range maxInferredProperties + 1 {
		wide = append(wide, fmt.Sprintf(`{"a":{"k%d":1}}`, i))
	}
	for want, sample := range map[string][]string{
		`"a":{"type":"integer"},"b":{"type":["boolean","null"]}`: {`{"a":1,"b":null}`, `{"b":true}`},
		`"a":{"type":"number"}`:                                  {`{"a":1}`, `{"a":1.0}`},
		`"a":{"type":["integer","string"]}`:                      {`{"a":1}`, `{"a":"x"}`},
		`"a":{"format":"date-time","type":"string"}`:             {`{"a":"2024-02-29T10:00:00.5+01:00"}`},
		`"a":{"type":"string"}`:                                  {`{"a":"2024-02-29"}`, `{"a":"2024-02-29T10:00:00Z"}`},
		`"a":{"items":{"format":"date","type":"string"},`:        {`{"a":[]}`, `{"a":["2024-02-29"]}`},
		`"a":{"type":"null"},"b":{"type":"array"}`:               {`{"a":null,"b":[]}`},
		`"a":{"type":"object"}`:                                  wide,
		`"items":{"type":"array"}`:                               {strings.Repeat("[", 40) + strings.Repeat("]", 40)},
	} {
		if got, _ := infer(t, sample...); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s in it", got, want)
		}
	}
}

func TestLargerSampleGivesCompatibleSchema(t *testing.T) {
	_, first := infer(t, `{"a":1,"c":null,"d":null}`)
	_, second := infer(t, `{"a":1,"c":null,"d":null}`, `{"a":1.5,"b":"x","c":"x","d":{"e":1}}`)
	if got := second.CanRead(first); len(got) > 0 {
		t.Errorf("got %v, want a compatible change", got)
	}
}

func TestInferenceNotes(t *testing.T) {
	var in Inference
	for i := range maxInferredProperties + 1 {
		if err := in.Add(fmt.Appendf(nil, `{"op":"c","before":null,"after":{"k%d":1},"tags":[{"k%[1]d":1}]}`, i)); err != nil {
			t.Fatal(err)
		}
	}
	if got := in.Notes(); len(got) != 2 || !strings.HasSuffix(got[0], `: "before"`) || !strings.HasSuffix(got[1], `: "tags[]"`) {
		t.Errorf("got %q, want that before is always null, and that only tags[] is too wide", got)
	}
}

func TestInferenceRefusesBadSamples(t *testing.T) {
	var in Inference
	if err := in.Add([]byte(`{"a":`)); err == nil {
		t.Error("got no error for truncated JSON, want one")
	}
	if text, err := in.Schema(); err == nil {
		t.Errorf("got %s for an empty sample, want an error", text)
	}
}
