package formats

import (
	"testing"

	"millrace/internal/format/schema"
)

func parseFor(t *testing.T, format schema.Type, text string) schema.Schema {
	t.Helper()
	s, err := Parse(format, schema.Source{Text: text})
	if err != nil {
		t.Fatalf("parsing %s: got %v, want no error", text, err)
	}
	return s
}

func TestSchemasThatAcceptAnArray(t *testing.T) {
	for _, c := range []struct {
		format schema.Type
		text   string
		want   bool
	}{
		{schema.Avro, `{"type":"array","items":"int"}`, true},
		{schema.Avro, `["null",{"type":"array","items":"int"}]`, true},
		{schema.Avro, `{"type":"map","values":"int"}`, false},
		{schema.Protobuf, `syntax = "proto3"; message M { repeated int32 n = 1; }`, false},
		{schema.JSON, `{}`, true},
		{schema.JSON, `{"type":"object"}`, false},
		{schema.JSON, `{"$ref":"#/definitions/a","definitions":{"a":{"type":"object"}}}`, false},
		{schema.JSON, `{"oneOf":[{"type":"object"},{"enum":[1]}]}`, false},
		{schema.JSON, `{"oneOf":[{"type":"object"},{"enum":[[1]]}]}`, true},
		{schema.JSON, `{"if":{"required":["a"]},"then":{"type":"object"}}`, true},
	} {
		if got := schema.AcceptsArray(parseFor(t, c.format, c.text), schema.Options{}); got != c.want {
			t.Errorf("%s: got %v, want %v", c.text, got, c.want)
		}
	}
}

func TestJSONIsDecodedAlthoughItBreaksItsSchema(t *testing.T) {
	s := parseFor(t, schema.JSON, `{"properties":{"note":{"type":"string"}}}`)
	if got, err := s.Decode([]byte(`{"note": null}`), schema.Options{}); err != nil || string(got) != `{"note":null}` {
		t.Errorf("got %s, %v; want the JSON", got, err)
	}
	for _, malformed := range []string{`{"note":`, "\"\xff\"", ""} {
		if got, err := s.Decode([]byte(malformed), schema.Options{}); err == nil {
			t.Errorf("%q: got %s, want an error", malformed, got)
		}
	}
}

func TestProtobufRemarksOnAnotherOrderThanByNumber(t *testing.T) {
	s := parseFor(t, schema.Protobuf, `syntax = "proto3"; message K { string zone = 1;
		oneof who { string email = 2; int64 customer = 3; } string tenant = 4; K parent = 5; }`)
	for text, want := range map[string]string{
		`{"customer":7,"tenant":"eu"}`:           "the oneof K.who",
		`{"parent":{"email":"a","tenant":"eu"}}`: "the oneof K.who",
		`{"customer":7,"zone":"eu"}`:             "",
		`{"customer":7,"tenant":""}`:             "",
	} {
		var r schema.Remarks
		if _, err := s.Encode([]byte(text), schema.Options{Remarks: &r}); err != nil || r.Reordered != want {
			t.Errorf("%s: got %q, %v; want %q", text, r.Reordered, err, want)
		}
	}
}
