package tables

import (
	"slices"
	"testing"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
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
