package formats

import (
	"strings"
	"testing"

	"millrace/internal/format/schema"
)

func TestDefaultAndUnknownType(t *testing.T) {
	if s, err := Parse("", schema.Source{Text: `"int"`}); err != nil || s.Type() != schema.Avro {
		t.Errorf("no type: got %v, %v; want an Avro schema", s, err)
	}
	if _, err := Parse("XML", schema.Source{}); err == nil || !strings.Contains(err.Error(), `unknown schema type "XML"`) {
		t.Errorf("got %v, want an error that names the type", err)
	}
}

func TestPanicBecomesAnErrorAndFreesItsToken(t *testing.T) {
	held := 0
	_, err := guarded(func(schema.Source) (schema.Schema, error) {
		held = len(running)
		panic("index out of range")
	}, schema.Source{})
	if err == nil || !strings.Contains(err.Error(), "index out of range") {
		t.Errorf("got %v, want an error with the panic's text", err)
	}
	if held != 1 || len(running) != 0 {
		t.Errorf("got %d tokens during the parse and %d after it, want 1 and 0", held, len(running))
	}
}
