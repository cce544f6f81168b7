package tabledata

import (
	"encoding/json"
	"slices"

	"millrace/internal/table/iceberg"
)

// Keep returns the columns besides those of BaseSchema that contain one of some fields, and the properties of a table
// that starts again with only these. They keep their meaning, but no type is adopted any more.
func (l Layout) Keep(ids []int) (kept []iceberg.Field, properties map[string]string) {
	base, inside := BaseSchema(), []int{}
	for _, f := range l.Schema.Fields {
		own := fieldIDs(f)
		if ColumnIndex(base, f.Name) < 0 && slices.ContainsFunc(own, func(id int) bool { return slices.Contains(ids, id) }) {
			f.Required = false
			kept, inside = append(kept, f), append(inside, own...)
		}
	}
	properties = map[string]string{ColumnsProperty: EmptyProperty}
	if !l.legacy() {
		properties[FieldsProperty] = EmptyProperty
	}
	old, err := parseHistory(l)
	if err != nil || len(kept) == 0 { // a corrupt property may be the reason to start again
		return kept, properties
	}
	if l.Columns != "" {
		properties[ColumnsProperty] = l.Columns
	}
	if !l.legacy() {
		text, _ := json.Marshal(old.only(inside)) // it has only strings and numbers
		properties[FieldsProperty] = string(text)
	}
	return kept, properties
}

func (h *history) only(ids []int) history {
	rest := history{Columns: map[int]*lineage{}}
	for _, id := range ids {
		if column := h.Columns[id]; column != nil {
			column.Holds, column.Beside = nil, 0
			rest.Columns[id] = column
		}
		if i := slices.Index(h.Metadata[:], id); i >= 0 {
			rest.Metadata[i] = id
		}
	}
	return rest
}

func fieldIDs(f iceberg.Field) []int {
	ids := []int{f.ID}
	for _, child := range f.Type.Fields {
		ids = append(ids, fieldIDs(child)...)
	}
	return ids
}
