package registry

import (
	"encoding/json"
	"strings"
	"testing"

	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

func TestCostLimitsSpareRegisteredSchemas(t *testing.T) {
	text := `{"pattern":"(?i)` + strings.Repeat(`[B-\\x{800}]`, 40) + `"}`
	value, err := json.Marshal(map[string]any{"id": 1, "schemaType": "JSON", "schema": text})
	if err != nil {
		t.Fatal(err)
	}
	key := []byte(`{"keytype":"SCHEMA","subject":"old","version":1}`)
	m := new(schemas.Image).Apply(0, schemas.Record{Key: key, Value: value})
	s, r := OnStore(nil, Options{}), Registration{Type: schema.JSON, Text: " " + text}
	if v, err := s.lookup(m, "old", r, false); err != nil || v.ID != 1 {
		t.Errorf("a lookup in another layout: got %v, %v; want id 1", v, err)
	}
	for _, lenient := range []bool{false, true} {
		_, _, err := s.candidate(m, "new", r, lenient)
		if e, ok := err.(*Error); !ok || e.Code != int(schemas.SchemaTooLarge) {
			t.Errorf("another subject, lenient %t: got %v, want the code %d", lenient, err, schemas.SchemaTooLarge)
		}
	}
}

func TestRepeatedDecisionParsesAndComparesOnce(t *testing.T) {
	s, m := OnStore(nil, Options{}), new(schemas.Image)
	r := Registration{Text: `"int"`, memo: &memo{comparisons: map[comparison][]string{}}}
	earlier, comparisons := &schemas.Version{Subject: "s"}, 0
	for range 2 {
		_, parsed, err := s.candidate(m, "s", r, false)
		if err != nil {
			t.Fatal(err)
		}
		r.memo.checker(m, parsed, func(schemas.Level, *schemas.Version) []string {
			comparisons++
			return nil
		})(schemas.None, earlier)
	}
	if len(r.memo.parses) != 1 || comparisons != 1 {
		t.Errorf("got %d parses and %d comparisons, want one of each", len(r.memo.parses), comparisons)
	}
}
