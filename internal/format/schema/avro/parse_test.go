package avro

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"millrace/internal/format/schema"
)

var canonicalTexts = []struct{ text, want string }{
	{`{"type":"string"}`, `"string"`},
	{"\ufeff// a\r\n{ /* b */ \"type\": \"int\", \"x\": \"//\" }\r\n// c", `{"type":"int","x":"//"}`},
	{`{"aliases":["a.O","b.O"],"z":1e3,"fields":[],"doc":"é\u001f","name":"a.R","type":"record"}`,
		`{"type":"record","name":"R","namespace":"a","doc":"é\u001F","fields":[],"z":1000.0,"aliases":["O","b.O"]}`},
	{record(`{"order":"IGNORE","default":"1e7","type":"double","name":"f"}`), record(`{"name":"f","type":"double","default":1.0E7,"order":"ignore"}`)},
	{`{"type":"record","name":"a.R","fields":[{"name":"f","type":"a.F"},{"name":"g","type":{"type":"fixed","name":"F","namespace":"a","size":1}}]}`,
		`{"type":"record","name":"R","namespace":"a","fields":[{"name":"f","type":{"type":"fixed","name":"F","size":1}},{"name":"g","type":"F"}]}`},
	{linkedList, linkedList},
	{record(`{"name":"f","type":["null",{"type":"R"}]}`), record(`{"name":"f","type":["null","R"]}`)},
	{
		record(`{"name":"f","type":{"type":"fixed","name":"F","size":1}}`, `{"name":"g","type":{"type":"F"}}`),
		record(`{"name":"f","type":{"type":"fixed","name":"F","size":1}}`, `{"name":"g","type":"F"}`),
	},
}

func TestCanonical(t *testing.T) {
	for _, c := range canonicalTexts {
		if got := mustParse(t, c.text).Canonical(); got != c.want {
			t.Errorf("%q:\n got %s\nwant %s", c.text, got, c.want)
		}
	}
}

func TestNormalized(t *testing.T) {
	s := mustParse(t, record(`{"name":"f","type":"int","z":{"b":1,"a":2},"y":0,"aliases":["h","g"]}`))
	if got, want := s.Normalized(), record(`{"name":"f","type":"int","aliases":["g","h"],"y":0,"z":{"a":2,"b":1}}`); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestReferences(t *testing.T) {
	inner := `{"type":"fixed","name":"F","namespace":"n","size":1}`
	outer := `{"type":"record","name":"O","namespace":"n","fields":[{"name":"f","type":"F"}]}`
	s := mustParse(t, `[ "n.O" ]`, schema.Import{Name: "n.F", Text: inner}, schema.Import{Name: "n.O", Text: outer})
	if got := s.Canonical(); got != `["n.O"]` {
		t.Errorf(`canonical: got %s, want ["n.O"]`, got)
	}
	want := "[" + strings.Replace(outer, `"F"`, `{"type":"fixed","name":"F","size":1}`, 1) + "]"
	if got, _ := s.Format("resolved"); got != want {
		t.Errorf("resolved: got %s, want %s", got, want)
	}
	if got, err := s.Decode([]byte("\x00A"), schema.Options{}); string(got) != `{"f":"A"}` {
		t.Errorf(`decoded %s, %v; want {"f":"A"}`, got, err)
	}
	_, err := Parse(schema.Source{Text: `"n.O"`, Imports: []schema.Import{{Name: "n.O", Text: outer}}})
	wantError(t, "a missing indirect reference", err, `reference "n.O": unknown type "n.F"`)
}

var refusals = []struct{ text, want string }{
	{" ", "the schema is empty"},
	{"{\n/* a */ \"type\":\"int\",}", "invalid JSON at line 2, column 22"},
	{`"int" /* a`, "has no closing */"},
	{"\"\xe9\"", "not UTF-8"},
	{`{"protocol":"P","types":[]}`, "an Avro protocol, not a schema"},
	{`{"type":"enum","name":"E"}`, `enum E needs "symbols"`},
	{`{"type":"record","name":"R","namespace":"my-db","fields":[]}`, `the namespace part "my-db" is not a valid Avro name because of '-'`},
	{record(`{"name":"a","type":"int","default":"0"}`), `field "a" of "R": the default, "0", is not a valid int`},
	{record(`{"name":"a","type":"string","default":null}`), `make the type a union with "null"`},
	{record(`{"name":"a","type":"R","default":{}}`), "a record that is being defined"},
	{record(`{"name":"a","type":{"type":"record","name":"I","fields":[{"name":"b","type":["R",{"type":"map","values":"int"}],"default":{}}]}}`),
		`field "b" of "I": the default could be a value of a record that is being defined`},
	{record(`{"name":"a","type":"array","items":"int"}`), `"array" is not a type by itself`},
	{record(`{"name":"a","type":"Address"}`), `unknown type "Address"`},
	{record(`{"name":"a","type":[null,"int"]}`), `write "null" in quotes`},
	{record(`{"name":"a","type":"int"}`, `{"name":"a","type":"int"}`), `two fields named "a"`},
	{record(`{"name":"a","type":` + record() + `}`), `"R" is defined twice`},
	{`["int","int"]`, `has "int" twice`},
}

func TestRefusals(t *testing.T) {
	for _, c := range refusals {
		_, err := Parse(schema.Source{Text: c.text})
		wantError(t, c.text, err, c.want)
	}
}

func TestStoredSchemasKeepInvalidNamesAndDefaults(t *testing.T) {
	text := `{"type":"record","name":"a-b","namespace":"c-d","fields":[{"name":"e-f","type":"int","default":"0"}]}`
	s, err := Parse(schema.Source{Text: text, Stored: true})
	if err != nil || s.Canonical() != text {
		t.Fatalf("got %v, %v; want the schema unchanged", s, err)
	}
	if got, err := s.Decode([]byte{2}, schema.Options{}); string(got) != `{"e-f":1}` {
		t.Errorf(`decoded %s, %v; want {"e-f":1}`, got, err)
	}
}

// repeat joins n copies of a format, in which the first argument is the copy's number and the second is the next number.
func repeat(n int, format string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(format, i, i+1)
	}
	return strings.Join(parts, ",")
}

func TestLimits(t *testing.T) {
	arrays := func(n int) string {
		return strings.Repeat(`{"type":"array","items":`, n) + `"int"` + strings.Repeat("}", n)
	}
	mustParse(t, arrays(schema.MaxNesting))
	mustParse(t, record(repeat(schema.MaxNames, `{"name":"f%[1]d","type":"int"}`)))
	fixeds := func(prefix string) string {
		return "[" + repeat(6000, `{"type":"fixed","name":"`+prefix+`%[1]d","size":1}`) + "]"
	}
	chain := "[" + repeat(200, `{"type":"record","name":"C%d","fields":[{"name":"f","type":"C%d"}]}`) + `,{"type":"fixed","name":"C200","size":1}]`
	ambiguous := `[` + repeat(2, `{"type":"record","name":"A%[1]d","fields":[{"name":"x","type":["A0","A1"]}]}`) + `]`
	for _, c := range []struct{ text, want string }{
		{arrays(schema.MaxNesting + 1), "nested more than 100 levels"},
		{strings.Repeat("[", 500_000), "nested too deeply"},
		{`{"type":"int","x":` + strings.Repeat("[", 101) + strings.Repeat("]", 101) + "}", "nested more than 100 levels"},
		{chain, "nested more than 100 levels"},
		{record(repeat(schema.MaxNames+1, `{"name":"f%[1]d","type":"int"}`)), "more than 10000 fields"},
		{record(`{"name":"a","type":`+fixeds("A")+`}`, `{"name":"b","type":`+fixeds("B")+`}`), "more than 10000 named types"},
		{record(`{"name":"` + strings.Repeat("n", 1001) + `","type":"int"}`), "longer than 1000 bytes"},
		{record(`{"name":"f","type":` + ambiguous + `,"default":` + strings.Repeat(`{"x":`, 60) + "1" + strings.Repeat("}", 61)), "too complex"},
	} {
		_, err := Parse(schema.Source{Text: c.text})
		wantError(t, c.text, err, c.want)
	}
	if _, err := Parse(schema.Source{Text: strings.Repeat(" ", schema.MaxBytes) + `"int"`}); !errors.Is(err, schema.ErrTooLarge) {
		t.Errorf("a text above the limit: got %v, want %v", err, schema.ErrTooLarge)
	}
}
