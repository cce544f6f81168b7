package jsonschema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	lib "github.com/santhosh-tekuri/jsonschema/v6"
	"pgregory.net/rapid"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// TestValidatorAgreesWithTheLibrary also checks that each refusal has a reason.
func TestValidatorAgreesWithTheLibrary(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		root := drawSchema(t, 3, true)
		if pick(t, false, true) {
			root["$schema"] = "https://json-schema.org/draft/2019-09/schema"
			root[pick(t, "unevaluatedProperties", "unevaluatedItems")] = pick[any](t, false, drawSchema(t, 0, true))
		}
		text := marshal(t, root)
		s := mustParse(t, text).(*parsed)
		for range 20 {
			record := marshal(t, drawValue(t, 2))
			value, _ := lib.UnmarshalJSON(strings.NewReader(record))
			got, want := s.Validate([]byte(record)), s.rule.source.Validate(value)
			if (got == nil) != (want == nil) || got == errNoCause {
				t.Fatalf("%s for %s: got %v, want %v", record, text, got, want)
			}
		}
	})
}

// TestPublicSuite runs the required tests of json-schema-org/JSON-Schema-Test-Suite, from the checkout that the
// variable JSON_SCHEMA_TEST_SUITE names.
func TestPublicSuite(t *testing.T) {
	dir := os.Getenv("JSON_SCHEMA_TEST_SUITE")
	if dir == "" {
		t.Skip("JSON_SCHEMA_TEST_SUITE is not set")
	}
	passed := 0
	for draft, metaschema := range map[string]string{
		"draft4": "draft-04", "draft6": "draft-06", "draft7": "draft-07",
		"draft2019-09": "2019-09", "draft2020-12": "2020-12",
	} {
		imports := remotes(t, os.DirFS(filepath.Join(dir, "remotes")), metaschema)
		files, _ := filepath.Glob(filepath.Join(dir, "tests", draft, "*.json"))
		for _, file := range files {
			if filepath.Base(file) != "vocabulary.json" { // a registry has no metaschemas of its own
				passed += runSuiteFile(t, file, metaschema, imports)
			}
		}
	}
	t.Logf("%d tests passed", passed)
	if passed == 0 {
		t.Errorf("got no tests in %s, want those of five drafts", dir)
	}
}

// withDraft names the draft in a schema that does not.
func withDraft(text []byte, metaschema string) string {
	var root map[string]json.RawMessage
	if json.Unmarshal(text, &root) != nil || root["$schema"] != nil {
		return string(text)
	}
	root["$schema"] = json.RawMessage(strconv.Quote(metaschema))
	text, _ = json.Marshal(root)
	return string(text)
}

func remotes(t *testing.T, dir fs.FS, metaschema string) (imports []schema.Import) {
	err := fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(dir, path)
		name := "http://localhost:1234/" + path // it is only a name
		imports = append(imports, schema.Import{Name: name, Text: withDraft(text, metaschema)})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return imports
}

func runSuiteFile(t *testing.T, file, metaschema string, imports []schema.Import) (passed int) {
	var groups []struct {
		Description string
		Schema      json.RawMessage
		Tests       []struct {
			Data  json.RawMessage
			Valid bool
		}
	}
	text, err := os.ReadFile(file)
	if err := errors.Join(err, json.Unmarshal(text, &groups)); err != nil {
		t.Fatal(err)
	}
	for _, g := range groups {
		s, err := Parse(schema.Source{Text: withDraft(g.Schema, metaschema), Imports: imports})
		if err != nil {
			t.Errorf("%s, %s: got %v, want a schema", file, g.Description, err)
			continue
		}
		for _, c := range g.Tests {
			if err := s.Validate(c.Data); (err == nil) != c.Valid || err == errNoCause {
				t.Errorf("%s, %s: got %v for %s, want valid to be %t", file, g.Description, err, c.Data, c.Valid)
			} else {
				passed++
			}
		}
	}
	return passed
}

func TestLastValueOfARepeatedNameCounts(t *testing.T) {
	s := mustParse(t, `{"properties":{"a":{"type":"integer"},"b":{"const":{"c":2}}},"maxProperties":2}`)
	if err := s.Validate([]byte(`{"a":"x","b":{"c":1,"c":2.0},"\u0061":1}`)); err != nil {
		t.Errorf("got %v, want no error", err)
	}
	wantError(t, s.Validate([]byte(`{"a":1,"a":"x"}`)), "$.a: got string, want integer")
}

func TestAlternativesOfATreeTakeLinearTime(t *testing.T) {
	branch := func(name string) string {
		return `{"properties":{"child":{"$ref":"#"},"kind":{"const":"` + name + `"}}}`
	}
	s := mustParse(t, `{"oneOf":[`+branch("a")+`,`+branch("b")+`]}`)
	tree := strings.Repeat(`{"child":`, 100) + `{"kind":"a"}` + strings.Repeat(`,"kind":"b"}`, 100)
	if err := s.Validate([]byte(tree)); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

func TestEncodeRefusesHalfASurrogatePair(t *testing.T) {
	_, err := mustParse(t, `{}`).Encode([]byte(`{"a":["\ud83d\ude00","\ud83d"]}`), schema.Options{})
	wantError(t, err, "$.a[1]: a string has half a surrogate pair")
}

// TestValidationsDoNotWaitForEachOther validates while another validation of the schema has begun and not ended.
func TestValidationsDoNotWaitForEachOther(t *testing.T) {
	s := mustParse(t, `{"items":{"pattern":"^a","enum":["a"]}}`).(*parsed)
	outer := newValidator()
	err := outer.run(100, timeLimit, func() {
		useValue([]any{"a"}, func(x document.Value) {
			var inner sync.WaitGroup
			inner.Go(func() { wantError(t, s.Validate([]byte(`["b"]`)), "$[0]") })
			inner.Wait()
			if !outer.check(s.rule, x, nil) {
				t.Error("got a mismatch after the other validation, want none")
			}
		})
	})
	if err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

const (
	orderSchema = `{"type":"object","required":["id","customer","total"],"additionalProperties":false,"properties":{
		"id":{"type":"integer"},"customer":{"type":"string"},"country":{"enum":["DE","FR","US","JP"]},
		"total":{"type":"number","minimum":0},"paid":{"type":"boolean"},
		"items":{"type":"array","items":{"type":"object","required":["sku"],"properties":{
			"sku":{"type":"string"},"quantity":{"type":"integer","minimum":1}}}}}}`
	order = `{"id":123456,"customer":"customer-12345","country":"JP","total":123.451,"paid":true,` +
		`"items":[{"sku":"sku-1234","quantity":3},{"sku":"sku-4321","quantity":7}]}`
)

// BenchmarkValidate compares the validator with the library.
func BenchmarkValidate(b *testing.B) {
	s, record := mustParse(b, orderSchema).(*parsed), []byte(order)
	for name, validate := range map[string]func() error{
		"own": func() error { return s.Validate(record) },
		"library": func() error {
			value, err := lib.UnmarshalJSON(bytes.NewReader(record))
			return cmp.Or(err, s.rule.source.Validate(value))
		},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if err := validate(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
