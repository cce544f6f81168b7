package tabledata

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
)

// history is the content of FieldsProperty: the source types that the table has adopted, and the column of each of their fields.
type history struct {
	Types []adoptedType `json:"types,omitempty"`
	// Columns are by field id. Those that no type has used yet get their entry from lineageOf.
	Columns map[int]*lineage `json:"columns,omitempty"`
	// Metadata has the field ids of the metadata columns, or 0.
	Metadata [metadataColumns]int `json:"metadata"`

	legacy map[int]origin
}

// adoptedType is a record, message or object of a schema. Ids repeat between contexts, so Shape is part of its identity.
type adoptedType struct {
	Schema int32  `json:"schema"`
	Shape  string `json:"shape"`
	Label  string `json:"label,omitempty"`
	// Partial means that some fields got no column, because the table had reached MaxColumns.
	Partial bool `json:"partial,omitempty"`
	// Order has the ids of a record's columns, in the order of its fields. It is recorded only with a Layout.Envelope.
	Order []int `json:"order,omitempty"`
	// Defaulted is the part of Order whose fields have a default. It is recorded only with Layout.RecordsWarnings.
	Defaulted []int `json:"defaulted,omitempty"`
	// Ambiguous has the fields that may be in the column of another. It is recorded only with Layout.RecordsWarnings.
	Ambiguous []string `json:"ambiguous,omitempty"`
}

// lineage is what a column means.
type lineage struct {
	// Name is the field after which the column was last named, and Schema the id of its schema.
	Name   string `json:"name,omitempty"`
	Schema int32  `json:"schema,omitempty"`
	// Keys are all names, aliases and Protobuf numbers of its fields, as in origin.
	Keys  []string  `json:"keys,omitempty"`
	Holds []holding `json:"holds,omitempty"`
	// Label, Meaning and Union are those of the first SourceType in the column, once Typed is set.
	Typed   bool   `json:"typed,omitempty"`
	Label   string `json:"label,omitempty"`
	Meaning string `json:"meaning,omitempty"`
	Union   bool   `json:"union,omitempty"`
	// Inherited marks a column that is older than the history, or that a user has added.
	Inherited bool `json:"inherited,omitempty"`
	// OfKey marks a top-level column for the record's key.
	OfKey bool `json:"ofKey,omitempty"`
	// Beside is the id of an older column of the same field, which cannot hold this one's type.
	Beside int `json:"beside,omitempty"`
}

// holding records the types that have a field, or one branch of its union, in a column.
type holding struct {
	Field  string `json:"field"`
	Branch string `json:"branch,omitempty"`
	Types  bitSet `json:"types"`
}

// bitSet has positions in history.Types.
type bitSet []byte

func (s bitSet) has(i int) bool { return i/8 < len(s) && s[i/8]&(1<<(i%8)) != 0 }

func (s *bitSet) add(i int) {
	for len(*s) <= i/8 {
		*s = append(*s, 0)
	}
	(*s)[i/8] |= 1 << (i % 8)
}

func parseHistory(l Layout) (_ *history, err error) {
	h := &history{}
	if err := json.Unmarshal([]byte(cmp.Or(l.Fields, EmptyProperty)), h); err != nil {
		return nil, fmt.Errorf("the table property %s is corrupt: %w", FieldsProperty, err)
	}
	if h.Columns == nil {
		h.Columns = map[int]*lineage{}
	}
	h.legacy, err = parseOrigins(l.Columns)
	return h, err
}

func (h *history) lineageOf(column iceberg.Field) *lineage {
	if h.Columns[column.ID] == nil {
		o := originOf(h.legacy, column)
		h.Columns[column.ID] = &lineage{Name: o.Name, Schema: o.Schema, Keys: o.Keys, Inherited: true}
	}
	return h.Columns[column.ID]
}

// find returns the position of a type in Types, or -1.
func (h *history) find(t adoptedType) int {
	return slices.IndexFunc(h.Types, func(known adoptedType) bool { return known.Schema == t.Schema && known.Shape == t.Shape })
}

// metadataPositions has -1 for a column that the schema lacks.
func (h *history) metadataPositions(fields []iceberg.Field) (at [metadataColumns]int) {
	for i, id := range h.Metadata {
		at[i] = slices.IndexFunc(fields, func(f iceberg.Field) bool { return f.ID == id })
	}
	return at
}

// describeType must give the same Shape in later releases. role tells a key and a union's branch from a value.
func describeType(schemaID int32, role string, t SourceType) adoptedType {
	digest := sha256.New()
	fmt.Fprintf(digest, "%s %q", role, t.Name)
	writeShape(digest, t)
	return adoptedType{Schema: schemaID, Shape: shortDigest(digest.Sum(nil)), Label: truncate(t.Label, maxColumnNameBytes)}
}

func writeShape(w io.Writer, t SourceType) {
	fmt.Fprintf(w, "(%d %d %d %d", t.Kind, t.Precision, t.Scale, t.Length)
	for _, f := range t.Fields {
		fmt.Fprintf(w, " %q %d", f.Name, f.Number)
		writeShape(w, f.Type)
	}
	fmt.Fprint(w, ")")
}

func (l *lineage) knows(key string) bool { return slices.Contains(l.Keys, key) }

// numberedIn reports whether the column has held a field of a Protobuf message.
func (l *lineage) numberedIn(message string) bool {
	return slices.ContainsFunc(l.Keys, func(key string) bool { return strings.HasPrefix(key, numberKeyPrefix+message+":") })
}

// holding returns the entry of a field, or nil.
func (l *lineage) holding(field, branch string) *holding {
	for i := range l.Holds {
		if h := &l.Holds[i]; h.Field == field && h.Branch == branch {
			return h
		}
	}
	return nil
}

// usersOf returns the types that have a field of some name in a column.
func (h *history) usersOf(l *lineage, field string) (users []adoptedType) {
	for _, held := range l.Holds {
		if held.Field != field {
			continue
		}
		for i, t := range h.Types {
			if held.Types.has(i) {
				users = append(users, t)
			}
		}
	}
	return users
}

// SchemaIDs returns the sorted ids of the registered schemas from which the table has taken columns.
func (l Layout) SchemaIDs() (ids []int32, _ error) {
	h, err := parseHistory(l)
	if err != nil {
		return nil, err
	}
	for _, t := range h.Types {
		ids = append(ids, t.Schema)
	}
	for _, column := range slices.Sorted(maps.Keys(h.legacy)) {
		ids = append(ids, h.legacy[column].Schema)
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id int32) bool { return id <= 0 }), nil
}

// SplitColumn is a column that was added because an older one cannot hold its field's new type. The names are paths.
type SplitColumn struct{ Name, Beside string }

// SplitColumns returns them in the order of the schema.
func (l Layout) SplitColumns() ([]SplitColumn, error) {
	h, err := parseHistory(l)
	if err != nil {
		return nil, err
	}
	return h.splitColumns(l.Schema.Fields, ""), nil
}

func (h *history) splitColumns(fields []iceberg.Field, path string) (list []SplitColumn) {
	for _, f := range fields {
		if l := h.Columns[f.ID]; l != nil && l.Beside != 0 {
			if at := slices.IndexFunc(fields, func(older iceberg.Field) bool { return older.ID == l.Beside }); at >= 0 {
				list = append(list, SplitColumn{path + f.Name, path + fields[at].Name})
			}
		}
		list = append(list, h.splitColumns(f.Type.Fields, path+f.Name+".")...)
	}
	return list
}
