package jsonschema

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"millrace/internal/format/schema"
)

func mustParse(t interface{ Fatalf(string, ...any) }, text string, imports ...schema.Import) schema.Schema {
	s, err := Parse(schema.Source{Text: text, Imports: imports})
	if err != nil {
		t.Fatalf("Parse(%.300s): %v", text, err)
	}
	return s
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want one with %q", err, want)
	}
}

// repeat joins n copies of a format whose arguments are i and i+1.
func repeat(n int, format string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf(format, i, i+1)
	}
	return strings.Join(parts, ",")
}

// doubling is a schema in which each of n definitions applies the next one twice.
func doubling(combinator string, n int, last string) string {
	step := `"d%[1]d":{"` + combinator + `":[{"$ref":"#/definitions/d%[2]d"},{"$ref":"#/definitions/d%[2]d"}]}`
	return fmt.Sprintf(`{"$ref":"#/definitions/d0","definitions":{%s,"d%d":%s}}`, repeat(n, step), n, last)
}

func TestTexts(t *testing.T) {
	s := mustParse(t, "\uFEFF// an order\r\n{ \"type\": \"object\", /* \"x\" */\r\n \"title\": \"a//b \\u00e9<\\n\", \"maximum\": 1.50 }\r\n")
	if got, want := s.Canonical(), `{"type":"object","title":"a//b é<\n","maximum":1.50}`; got != want {
		t.Errorf("got the canonical text %s, want %s", got, want)
	}
	sorted := `{"maximum":1.50,"title":"a//b é<\n","type":"object"}`
	if s.Normalized() != sorted || s.Identity() != mustParse(t, sorted).Identity() {
		t.Errorf("got the normalized text %s and the identity %s, want those of %s", s.Normalized(), s.Identity(), sorted)
	}
	if got, want := s.RecordName(nil), "a//b é<\n"; got != want {
		t.Errorf("got the record name %q, want %q", got, want)
	}
	for _, convert := range []func([]byte, schema.Options) ([]byte, error){s.Encode, s.Decode} {
		if got, err := convert([]byte("{\n \"b\": 1.0, \"a\": 2}"), schema.Options{}); string(got) != `{"b":1.0,"a":2}` {
			t.Errorf("got %s, %v, want the compact record", got, err)
		}
	}
	_, err := s.Encode([]byte(`[]`), schema.Options{})
	wantError(t, err, "$: got array, want object")
}

// uploads are schemas in the style of common generators, each with a valid record, an invalid one and its error.
var uploads = []struct{ name, text, valid, invalid, want string }{
	{"Pydantic", `{"$defs":{"Item":{"properties":{"n":{"type":"integer","minimum":1}},"required":["n"],"type":"object"}},"properties":{"at":
		{"type":"string","format":"date-time"},"items":{"anyOf":[{"items":{"$ref":"#/$defs/Item"},"type":"array"},{"type":"null"}]}}}`,
		`{"at":"2026-01-01T00:00:00","items":[{"n":1}]}`, `{"items":[{"n":1},{"n":0}]}`, "$.items[1].n: got 0, but the minimum is 1"},
	{"Jackson", `{"type":"object","id":"urn:jsonschema:a:Order","properties":{"x":{"type":"any"},"from":{"type":"object","id":"urn:jsonschema:a:Place",
		"properties":{"zip":{"type":"string","required":true}}},"to":{"type":"object","$ref":"urn:jsonschema:a:Place"}}}`,
		`{"to":{"zip":"1"}}`, `{"to":{}}`, `$.to: missing required property "zip"`},
	{"TypeScript", `{"$schema":"http://json-schema.org/draft-07/schema#","$ref":"#/definitions/Map<string, Id[]>",
		"definitions":{"Map<string, Id[]>":{"additionalProperties":{"enum":["a",1]}}}}`,
		`{"k":1.0}`, `{"a b":"c"}`, `$["a b"]: got "c", but the allowed values are "a", 1`},
	{"identifiers", `{"$schema":"https://json.schema.org/draft/2020-12/schema","$id":"My Order","$defs":{"s":{"type":"string"}},
		"properties":{"a":{"$id":"T","items":{"$ref":"#/$defs/s"}},"b":{"$id":"T"},"c":{"$id":"#/properties/c","prefixItems":[false]}}}`,
		`{"a":["x"]}`, `{"a":[1],"c":[1]}`, "$.a[0]: got number, want string; $.c[0]: the schema allows no value here"},
	{"draft 4", `{"$schema":"http://json-schema.org/draft-04/schema","required":[],"description":null,"minimum":0,"exclusiveMinimum":true}`,
		`1`, `0`, "$: exclusiveMinimum"},
	{"look-ahead", `{"pattern":"^(?!0)\\d+$"}`, `"10"`, `"01"`, `$: "01" does not match the pattern`},
	{"OpenAPI", `{"$ref":"#/components/schemas/A","components":{"schemas":{"A":{"oneOf":[{"type":"string"},{"type":"null"}]}}}}`,
		`null`, `1`, "$: got number, want null or string"},
	{"dynamic", `{"$schema":"https://json-schema.org/draft/2020-12/schema","$ref":"list","$defs":{"s":{"$dynamicAnchor":"T","const":1},
		"l":{"$id":"list","items":{"$dynamicRef":"#T"},"$defs":{"any":{"$dynamicAnchor":"T"}}}}}`, `[1]`, `[2]`, "$[0]: got 2"},
}

func TestUploads(t *testing.T) {
	for _, u := range uploads {
		t.Run(u.name, func(t *testing.T) {
			s := mustParse(t, u.text)
			if err := s.Validate([]byte(u.valid)); err != nil {
				t.Errorf("%s: got %v, want no error", u.valid, err)
			}
			wantError(t, s.Validate([]byte(u.invalid)), u.want)
			if found := s.CanRead(mustParse(t, u.text)); len(found) > 0 {
				t.Errorf("got %v, want the schema to read itself", found)
			}
		})
	}
}

func TestReferences(t *testing.T) {
	for _, name := range []string{"zip.json", "common/zip code.json", "https://example.com/zip.json", "urn:example:zip", "com.example.Zip"} {
		for _, id := range []string{"", "urn:example:order", "https://example.org/a/order.json"} {
			text := fmt.Sprintf(`{"$id":%q,"items":{"$ref":"%s#/definitions/zip"}}`, id, name)
			with := func(leaf string) schema.Schema {
				return mustParse(t, text, schema.Import{Name: "leaf", Text: leaf}, schema.Import{Name: name, Text: `{"definitions":{"zip":{"$ref":"leaf"}}}`})
			}
			s := with(`{"type":"string"}`)
			wantError(t, s.Validate([]byte(`["1",2]`)), "$[1]: got number, want string")
			if found := s.CanRead(with(`{"type":"null"}`)); len(found) != 1 || found[0].Path != "leaf#" {
				t.Errorf("%s: got %v, want one incompatibility in leaf#", text, found)
			}
		}
	}
}

func TestNothingIsFetched(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("got a request for %s, want none", r.URL) }))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "a.json")
	if err := os.WriteFile(file, []byte(`{}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, target := range []string{server.URL + "/a.json", "file://" + filepath.ToSlash(file), filepath.ToSlash(file)} {
		_, err := Parse(schema.Source{Text: fmt.Sprintf(`{"$ref":%q}`, target)})
		wantError(t, err, "not among the schema's references")
		mustParse(t, fmt.Sprintf(`{"$schema":%q}`, target))
	}
}

func TestRefusedSchemas(t *testing.T) {
	for _, c := range [][2]string{
		{``, "invalid JSON"},
		{"{\n\"a\":1,}", "line 2, column 7"},
		{`{} /*`, "comment is not closed"},
		{`"string"`, "must be an object or a boolean"},
		{`{"$defs":{"a":{"type":"objekt"}}}`, `#/$defs/a/type: got "objekt"`},
		{`{"pattern":"("}`, "#/pattern"},
		{`{"$ref":"#/definitions/a"}`, `cannot resolve the $ref "#/definitions/a"`},
		{`{"maximum":1e999999999}`, "exponent"},
		{strings.Repeat(`{"not":`, 101) + "{}" + strings.Repeat("}", 101), "nested more than 100"},
		{`{"` + strings.Repeat("n", 1001) + `":1}`, "longer than 1000 bytes"},
		{`{"properties":{` + repeat(10_001, `"p%[2]d":{}`) + `}}`, "more than 10000 properties"},
		{`{"allOf":[` + strings.Repeat("{},", maxObjects) + `{}]}`, "more than 40000 subschemas"},
		{`{"pattern":"` + strings.Repeat("a{999}", 2000) + `"}`, "#/pattern"},
		{doubling("allOf", 150, "{}"), "chained more than"},
	} {
		_, err := Parse(schema.Source{Text: c[0]})
		wantError(t, err, c[1])
	}
	if _, err := Parse(schema.Source{Text: strings.Repeat(" ", schema.MaxBytes) + "{}"}); !errors.Is(err, schema.ErrTooLarge) {
		t.Errorf("got %v, want ErrTooLarge", err)
	}
}

func TestValidationIsBounded(t *testing.T) {
	for _, c := range [][3]string{
		{doubling("allOf", 60, `{"type":"null"}`), `null`, "too expensive"},
		{doubling("anyOf", 60, `{"type":"null"}`), `1`, "too expensive"},
		{`{"$ref":"#"}`, `1`, "refers to itself"},
		{`{"pattern":"^(?=a)(a|aa)+\\1$"}`, `"` + strings.Repeat("a", 80) + `b"`, "backtracks too much"},
		{`{}`, strings.Repeat("[", 300) + strings.Repeat("]", 300), "nested more than"},
		{`{"minimum":0}`, `1e999999999`, "exponent"},
		{`{}`, `1 2`, "invalid JSON"},
	} {
		wantError(t, mustParse(t, c[0]).Validate([]byte(c[1])), c[2])
	}
}

func FuzzParse(f *testing.F) {
	for _, u := range uploads {
		f.Add(u.text, u.invalid)
	}
	f.Fuzz(func(t *testing.T, text, record string) {
		s, err := Parse(schema.Source{Text: text})
		if err != nil {
			return
		}
		if again := mustParse(t, s.Canonical()); again.Canonical() != s.Canonical() {
			t.Errorf("got %s from the canonical text, want %s", again.Canonical(), s.Canonical())
		}
		if again := mustParse(t, s.Normalized()); again.Identity() != s.Identity() {
			t.Errorf("got the identity %s from the normalized text, want %s", again.Identity(), s.Identity())
		}
		if err := s.Validate([]byte(record)); err != nil && strings.HasPrefix(err.Error(), "the JSON Schema validator failed") {
			t.Errorf("got %v, want no panic", err)
		}
	})
}
