package tables

import (
	"errors"
	"slices"
	"testing"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/schemas"
)

// A table of an earlier release has ids without subjects, by the present rules or the legacy ones.
func TestAdoptedSchemas(t *testing.T) {
	m := &iceberg.Metadata{Schemas: []iceberg.Schema{tabledata.BaseSchema()}, Properties: map[string]string{
		tabledata.ColumnsProperty: `{"11":{"name":"a","schema":1}}`,
		tabledata.FieldsProperty:  `{"types":[{"schema":2},{"schema":3},{"schema":0}]}`,
		subjectsProperty:          `{":.eu:orders-value":[3]}`,
	}}
	got, err := adoptedSchemas(m)
	if want := []adoptedSchema{{3, ":.eu:orders-value"}, {1, ""}, {2, ""}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	_, m.Properties = rebuiltColumns(m)
	got, err = adoptedSchemas(m)
	if want := []adoptedSchema{{1, ""}, {2, ""}, {3, ":.eu:orders-value"}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("after a rebuild: got %v, %v, want %v", got, err, want)
	}
}

// Any client may read all schemas of an empty image, so one that is only not loaded must not count.
func TestAnUnconfirmedRegistryShowsNoColumns(t *testing.T) {
	for _, want := range []error{nil, schemas.ErrNotLoaded, schemas.ErrTimeout} {
		g := &columnGuard{confirm: func(time.Duration) (*schemas.Image, error) { return &schemas.Image{}, want }}
		_, err := g.latestSchemas()
		if readsAll := g.readsAll(); !errors.Is(err, want) || readsAll != (want == nil) {
			t.Errorf("got %v, and access to all schemas: %t; want %v, and that only without an error", err, readsAll, want)
		}
	}
}
