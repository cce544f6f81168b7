package jsonschema

import (
	"encoding/json"
	"maps"
	"testing"

	"pgregory.net/rapid"
)

type object = map[string]any

func pick[T any](t *rapid.T, choices ...T) T { return rapid.SampledFrom(choices).Draw(t, "choice") }

// drawSchema draws a subschema. Unless all is set, it avoids the cases in which the package comment says that the rules are unsound.
func drawSchema(t *rapid.T, depth int, all bool) object {
	s := object{"type": pick[any](t, "object", "array", "string", "integer", "number", []any{"null", "string", "integer"}, []any{"object", "array"})}
	if all && pick(t, false, true) {
		delete(s, "type")
	}
	for range pick(t, 0, 1, 2, 3) {
		addKeyword(t, s, depth, all)
	}
	return s
}

func addKeyword(t *rapid.T, s object, depth int, all bool) {
	keywords := []string{"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minLength", "maxLength", "minItems",
		"maxItems", "minProperties", "maxProperties", "pattern", "uniqueItems", "required", "enum", "dependencies"}
	if depth > 0 {
		keywords = append([]string{"properties", "items", "additionalProperties", "anyOf", "allOf", "not", "additionalItems",
			"patternProperties", "contains", "if"}, keywords...)
		if all {
			keywords = append([]string{"oneOf", "propertyNames"}, keywords...)
		}
	}
	sub := func() any { return drawSchema(t, depth-1, all) }
	child := func() any { return pick[any](t, sub(), sub(), false, true, object{"$ref": "#"}) }
	switch k := pick(t, keywords...); k {
	case "properties":
		s[k] = object{pick(t, "a", "b"): child(), pick(t, "a", "c"): child()}
	case "patternProperties":
		s[k] = object{"^a": child()}
	case "items":
		s[k] = pick[any](t, child(), []any{child()}, []any{child(), child()})
	case "additionalProperties", "additionalItems", "contains", "propertyNames":
		s[k] = child()
	case "anyOf", "allOf", "oneOf":
		s[k] = []any{sub(), sub()}
	case "not":
		s[k] = sub()
	case "if":
		s[k], s[pick(t, "then", "else")] = sub(), sub()
	case "pattern":
		s[k] = pick(t, "^a", "b")
	case "uniqueItems":
		s[k] = true
	case "required":
		s[k] = []any{pick(t, "a", "b")}
	case "dependencies":
		s[k] = object{"a": []any{pick(t, "b", "c")}}
	case "enum":
		s[k] = []any{drawValue(t, 1), drawValue(t, 0)}
	default:
		s[k] = pick(t, 1, 2, 3)
	}
}

func drawValue(t *rapid.T, depth int) any {
	if depth == 0 || pick(t, false, false, true) {
		return pick[any](t, nil, true, 0, 1, 2, 3, 4, 1.5, "", "a", "ab", "bbbb")
	}
	items, members := []any{}, object{}
	for range pick(t, 0, 1, 2, 3) {
		value := drawValue(t, depth-1)
		items, members[pick(t, "a", "b", "c", "d")] = append(items, value), value
	}
	return pick[any](t, items, members)
}

func marshal(t *rapid.T, value any) string {
	data, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestEverySchemaReadsItself(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := marshal(t, drawSchema(t, 2, true))
		if found := mustParse(t, text).CanRead(mustParse(t, text)); len(found) > 0 {
			t.Fatalf("%s: got %v, want no incompatibility", text, found)
		}
	})
}

func TestCompatibleReaderValidatesWritersRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		before := drawSchema(t, 2, false)
		after := maps.Clone(before)
		for range pick(t, 1, 2) {
			addKeyword(t, after, 2, false)
		}
		texts := [2]string{marshal(t, before), marshal(t, after)}
		for i := range texts {
			writer, reader := mustParse(t, texts[i]), mustParse(t, texts[1-i])
			if len(reader.CanRead(writer)) > 0 {
				continue
			}
			for range 30 {
				record := []byte(marshal(t, drawValue(t, 2)))
				if err := reader.Validate(record); err != nil && writer.Validate(record) == nil {
					t.Fatalf("from %s to %s is compatible, but %s got %v, want no error", texts[i], texts[1-i], record, err)
				}
			}
		}
	})
}
