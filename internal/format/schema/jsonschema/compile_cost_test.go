package jsonschema

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"millrace/internal/format/schema"
)

// withMembers returns a schema whose keyword has so many members. Each # in a member stands for its number.
func withMembers(keyword string, count int, member string) string {
	members := make([]string, count)
	for i := range members {
		members[i] = fmt.Sprintf(`"field_%d":%s`, i, strings.ReplaceAll(member, "#", fmt.Sprint(i)))
	}
	return `{"` + keyword + `":{` + strings.Join(members, ",") + "}}"
}

const nullableField = `{"oneOf":[{"type":"null"},{"type":"string"}]}`

func TestCostlySchemasAreRefused(t *testing.T) {
	targets, references := withMembers("x", 1500, "{}"), withMembers("properties", 1500, `{"$ref":"\u0023/x/field_#"}`)
	for title, source := range map[string]schema.Source{
		"nullable fields": {Text: withMembers("properties", 5000, nullableField)},
		"a lookup":        {Text: withMembers("properties", 5000, nullableField), Stored: true, Offered: true},
		"an import": {Text: `{"$ref":"wide"}`,
			Imports: []schema.Import{{Name: "wide", Text: withMembers("properties", 5000, nullableField)}}},
		"foreign targets":  {Text: targets[:len(targets)-1] + "," + references[1:]},
		"empty subschemas": {Text: `{"allOf":[` + strings.Repeat("{},", 9000) + "{}]}"},
		"identifiers":      {Text: withMembers("properties", 7000, `{"$id":"f#"}`)},
		"folded ranges":    {Text: `{"pattern":"(?i)` + strings.Repeat(`[B-\\x{10ffff}]`, 1000) + `"}`},
		"folded spaces":    {Text: `{"pattern":"(?i)` + strings.Repeat(`\\S`, 1000) + `"}`},
		"many patterns":    {Text: withMembers("properties", 1000, `{"pattern":"(?i)#[B-\\x{10ffff}]"}`)},
	} {
		if _, err := Parse(source); !errors.Is(err, schema.ErrTooCostly) {
			t.Errorf("%s: got %.200v, want ErrTooCostly", title, err)
		}
	}
}

func TestOrdinarySchemasCompile(t *testing.T) {
	for title, text := range map[string]string{
		"a wide table": withMembers("properties", 1600, nullableField),
		// The largest schema of SchemaStore has fewer subschemas with its references, and as many bytes for each.
		"SchemaStore's largest": withMembers("definitions", 5500,
			`{"not":{"type":"null"},"description":"`+strings.Repeat("x", 120)+`"}`),
		"international names": withMembers("properties", 12,
			`{"pattern":"(?i)^[a-z0-9\u00a0-\ud7ff\uf900-\ufdcf]{1,1#}$"}`),
		"Unicode classes": withMembers("properties", 150, `{"pattern":"(?i)^#[\\p{L}\\p{N}à-ÿ]+$"}`),
	} {
		if _, err := Parse(schema.Source{Text: text}); err != nil {
			t.Errorf("%s: got %v, want it compiled", title, err)
		}
	}
}

func TestCostlyStoredSchemaStaysReadable(t *testing.T) {
	text := `{"pattern":"(?i)` + strings.Repeat(`[B-\\x{800}]`, 40) + `","allOf":[` + strings.Repeat("{},", 4200) + "{}]}"
	if _, err := Parse(schema.Source{Text: text}); !errors.Is(err, schema.ErrTooCostly) {
		t.Errorf("as a new schema: got %v, want ErrTooCostly", err)
	}
	if _, err := Parse(schema.Source{Text: text, Stored: true}); err != nil {
		t.Errorf("as a stored schema: got %v, want it compiled", err)
	}
}

func TestRecordsOfARequestShareABudget(t *testing.T) {
	var budget schema.RequestBudget
	costly, ordinary := budget.Limit(mustParse(t, doubling("allOf", 16, "{}"))), budget.Limit(mustParse(t, orderSchema))
	accepted := 0
	for range 1000 {
		if _, err := costly.Encode([]byte("1"), schema.Options{}); err == nil {
			accepted++
		}
	}
	if accepted < 5 || accepted > 40 {
		t.Errorf("got %d of 1,000 costly records accepted, want the first few", accepted)
	}
	if err := ordinary.Validate([]byte(order)); err != nil {
		t.Errorf("an ordinary record after them: got %v, want it valid", err)
	}
}

func TestCodeListsPassInAnyNumber(t *testing.T) {
	var branches, codes []string
	for i := range 500 {
		branches = append(branches, fmt.Sprintf(`{"const":%d,"title":"Code %d"}`, i, i))
	}
	for i := range 50 {
		codes = append(codes, fmt.Sprint(100+i))
	}
	s := new(schema.RequestBudget).Limit(mustParse(t, `{"items":{"oneOf":[`+strings.Join(branches, ",")+`]}}`))
	for i := range 700 {
		if err := s.Validate([]byte("[" + strings.Join(codes, ",") + "]")); err != nil {
			t.Fatalf("record %d: got %v, want it valid", i, err)
		}
	}
}
