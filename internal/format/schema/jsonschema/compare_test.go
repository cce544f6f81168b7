package jsonschema

import (
	"fmt"
	"strings"
	"testing"

	"millrace/internal/format/schema"
)

const (
	str     = `{"type":"string"}`
	integer = `{"type":"integer"}`
	closed  = `"additionalProperties":false`
)

// changes are a writer, a reader and the kinds of their incompatibilities.
var changes = [][3]string{
	{integer, `{"type":"number"}`, ""},
	{`{"type":"number"}`, integer, "TYPE_NARROWED"},
	{str, integer, "TYPE_CHANGED"},
	{str, `{}`, ""},
	{str, `true`, "TYPE_CHANGED"},
	{`{"type":["string","null"]}`, `{"anyOf":[{"type":"null"},` + str + `]}`, ""},
	{str, `{"maxLength":1,"minLength":1,"pattern":"a"}`, "MAX_LENGTH_ADDED MIN_LENGTH_ADDED PATTERN_ADDED"},
	{`{"maxLength":2,"pattern":"a"}`, `{"maxLength":1,"pattern":"b"}`, "MAX_LENGTH_DECREASED PATTERN_CHANGED"},
	{`{"minimum":1,"multipleOf":2}`, `{"minimum":2,"multipleOf":4}`, "MINIMUM_INCREASED MULTIPLE_OF_EXPANDED"},
	{`{"exclusiveMaximum":1,"multipleOf":0.2}`, `{"maximum":1,"multipleOf":0.1}`, ""},
	{`{"maximum":1}`, `{"exclusiveMaximum":1}`, "EXCLUSIVE_MAXIMUM_ADDED"},
	{`{"const":"a"}`, `{"enum":["b","a"]}`, ""},
	{`{"enum":["a","b"]}`, `{"const":"a"}`, "ENUM_ARRAY_NARROWED"},
	{`{"enum":["a","b"]}`, `{"enum":["a","c"]}`, "ENUM_ARRAY_CHANGED"},
	{`{"type":"object"}`, `{"properties":{"a":` + str + `}}`, "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"},
	{`{"properties":{"b":{}}}`, `{"properties":{"a":{}}}`, ""},
	{`{` + closed + `}`, `{"properties":{"a":` + str + `},` + closed + `}`, ""},
	{`{` + closed + `}`, `{"properties":{"a":{}},"required":["a"]}`, "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"},
	{`{` + closed + `}`, `{"properties":{"a":{"default":1}},"required":["a"]}`, ""},
	{`{"properties":{"a":{}}}`, `{"required":["a"],` + closed + `}`,
		"PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL ADDITIONAL_PROPERTIES_REMOVED REQUIRED_ATTRIBUTE_ADDED"},
	{`{"additionalProperties":` + str + `}`, `{"properties":{"a":` + integer + `}}`, "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"},
	{`{"patternProperties":{"^a":` + str + `}}`, `{"properties":{"ab":` + str + `}}`, ""},
	{`{"properties":{"a":{}},` + closed + `}`, `{"additionalProperties":` + str + `}`, "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"},
	{`{"dependencies":{"a":["b"]}}`, `{"dependencies":{"a":["b","c"],"d":{"required":["e"]}}}`, "DEPENDENCY_ARRAY_EXTENDED DEPENDENCY_SCHEMA_ADDED"},
	{`{"properties":{"ab":{}}}`, `{"propertyNames":{"maxLength":1}}`, "PROPERTY_NAMES_NARROWED"},
	{`{"type":"array"}`, `{"uniqueItems":true,"contains":` + str + `}`, "UNIQUE_ITEMS_ADDED CONTAINS_CHANGED"},
	{`{"items":[{}]}`, `{"items":[{},` + str + `]}`, "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"},
	{`{"items":[{},{}]}`, `{"items":[{}],"additionalItems":false}`, "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL ADDITIONAL_ITEMS_REMOVED"},
	{`{"items":[{}],"additionalItems":false}`, `{"$schema":"https://json-schema.org/draft/2020-12/schema","prefixItems":[{},` + str + `],"items":false}`, ""},
	{`{"oneOf":[` + str + `,` + integer + `]}`, `{"oneOf":[` + integer + `,` + str + `,{"type":"null"}]}`, ""},
	{`{"anyOf":[` + str + `,` + integer + `,{"type":"null"}]}`, `{"anyOf":[` + str + `,` + integer + `]}`, "SUM_TYPE_NARROWED"},
	{`{"anyOf":[` + str + `,{"maxLength":1}]}`, `{"oneOf":[` + str + `,{"maxLength":1}]}`, "COMBINED_TYPE_CHANGED"},
	{`{"allOf":[` + str + `,{"minLength":1}]}`, `{"allOf":[` + str + `,{"minLength":1},{"maxLength":5}]}`, "PRODUCT_TYPE_EXTENDED"},
	{`{"not":` + integer + `}`, `{"not":{"type":"number"}}`, "NOT_TYPE_EXTENDED"},
	{`{"not":{"type":"number"}}`, `{"not":` + integer + `}`, ""},
	{str, `{"if":{"minLength":1},"then":{"minLength":2}}`, "CONDITION_CHANGED"},
	{`{"properties":{"next":{"$ref":"#"},"v":` + integer + `}}`, `{"properties":{"next":{"$ref":"#"},"v":{"type":"number"}}}`, ""},
	{`{"properties":{"next":{"$ref":"#"},"v":` + integer + `}}`, `{"properties":{"next":{"$ref":"#"},"v":` + str + `}}`, "TYPE_CHANGED"},
	{doubling("allOf", 60, integer), doubling("allOf", 60, `{"type":"number"}`), ""},
	{doubling("anyOf", 60, integer), str, "TYPE_CHANGED"},
}

func kinds(found []schema.Incompatibility) string {
	var names []string
	for _, one := range found {
		names = append(names, one.Kind)
	}
	return strings.Join(names, " ")
}

func TestChanges(t *testing.T) {
	for _, c := range changes {
		if found := mustParse(t, c[1]).CanRead(mustParse(t, c[0])); kinds(found) != c[2] {
			t.Errorf("from %.200s to %.200s: got %v, want %q", c[0], c[1], found, c[2])
		}
	}
}

// B is first compared while A is assumed to be compatible. A is not, but the union has another alternative, so only the second
// look at B, through y, finds the incompatibility.
func TestFailedAssumptionIsForgotten(t *testing.T) {
	version := func(leaf string) schema.Schema {
		return mustParse(t, `{"properties":{"x":{"anyOf":[{"$ref":"#/definitions/A"},{"type":"object"}]},"y":{"$ref":"#/definitions/B"}},"definitions":{
			"A":{"type":"object","properties":{"b":{"$ref":"#/definitions/B"},"v":`+leaf+`}},"B":{"properties":{"a":{"$ref":"#/definitions/A"}}}}}`)
	}
	if found := version(str).CanRead(version(integer)); len(found) != 1 || found[0].Path != "#/definitions/A/properties/v" {
		t.Errorf("got %v, want one incompatibility at #/definitions/A/properties/v", found)
	}
}

// Cycles of coprime lengths meet in every combination of their definitions.
func TestComparisonIsBounded(t *testing.T) {
	cycle := func(n int) schema.Schema {
		steps := repeat(n, `"d%d":{"items":{"$ref":"#/definitions/d%d"}}`)
		return mustParse(t, fmt.Sprintf(`{"$ref":"#/definitions/d0","definitions":{%s,"d%d":{"$ref":"#/definitions/d0"}}}`, steps, n))
	}
	if got := kinds(cycle(150).CanRead(cycle(151))); got != "SCHEMA_TOO_COMPLEX" {
		t.Errorf("got %q, want SCHEMA_TOO_COMPLEX", got)
	}
}

func FuzzCompare(f *testing.F) {
	for _, c := range changes {
		f.Add(c[0], c[1])
	}
	f.Fuzz(func(t *testing.T, writerText, readerText string) {
		writer, err1 := Parse(schema.Source{Text: writerText})
		reader, err2 := Parse(schema.Source{Text: readerText})
		if err1 != nil || err2 != nil {
			return
		}
		for _, one := range reader.CanRead(writer) {
			if one.Kind == "" || one.Path == "" || one.Message == "" {
				t.Errorf("got %+v, want a kind, a path and a message", one)
			}
		}
		if found := reader.CanRead(mustParse(t, readerText)); len(found) > 0 && kinds(found) != "SCHEMA_TOO_COMPLEX" {
			t.Errorf("got %v, want the schema to read itself", found)
		}
	})
}
