package serde

import (
	"context"
	"strings"
	"testing"

	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

type largeSchema struct{ schema.Schema }

func (largeSchema) Canonical() string { return strings.Repeat(" ", 300<<10) }

func TestDecoderKeepsFewLargeSchemas(t *testing.T) {
	defer schema.AddBroker(256 << 20)()
	lookups := 0
	d := Decoder{Lookup: func(context.Context, string, schemas.Ref, bool) (Schema, error) {
		lookups++
		return Schema{Schema: largeSchema{}}, nil
	}}
	for _, id := range []int32{1, 2, 1, 2, 3, 4, 5, 6} {
		if _, err := d.Find(t.Context(), "t", Value, schemas.Ref{ID: id}); err != nil {
			t.Fatal(err)
		}
	}
	if len(d.found) > 2 || lookups != 6 {
		t.Errorf("got %d schemas in memory after %d lookups, want at most 2 after 6", len(d.found), lookups)
	}
}
