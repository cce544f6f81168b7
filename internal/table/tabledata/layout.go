package tabledata

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"millrace/internal/table/iceberg"
)

const (
	// ColumnsProperty is the table property that holds Layout.Columns.
	ColumnsProperty = "millrace.columns"
	// FieldsProperty is the one that holds Layout.Fields.
	FieldsProperty = "millrace.fields"
	// EmptyProperty is their value for a table without typed columns.
	EmptyProperty = "{}"
)

// Layout is what conversion needs of a table's metadata.
type Layout struct {
	Schema iceberg.Schema
	// LastColumnID is the highest field id that the table ever had. Only Evolve needs it.
	LastColumnID int
	// Columns is what the legacy rules have recorded, or "".
	Columns string
	// Fields is the history of the columns. If it is "", the legacy rules apply.
	Fields string `json:",omitempty"`
	// PartitionNames are those of the fields of all partition specs. Iceberg's Java library refuses a table in which
	// another column has one. Only Evolve needs them.
	PartitionNames []string `json:"-"`
	// Upsert is set for an upsert table, which unwraps change events.
	Upsert bool `json:",omitempty"`
	// Envelope is empty unless an upsert table follows the rules of feature level 9, which know Connect and Debezium.
	Envelope Envelope `json:",omitempty"`
	// RecordsWarnings keeps the evidence for AddedDefaults and AmbiguousFields. Only Evolve needs it.
	RecordsWarnings bool `json:"-"`
}

func (l Layout) legacy() bool { return l.Fields == "" }

// Properties returns the table property that Evolve changes. It must be committed together with the schema.
func (l Layout) Properties() map[string]string {
	if l.legacy() {
		return map[string]string{ColumnsProperty: l.Columns}
	}
	return map[string]string{FieldsProperty: l.Fields}
}

// The metadata columns, in the order of history.Metadata.
const (
	metaSchemaID = iota
	metaTypeName
	metaGuessed
	metaKeySchemaID
	metadataColumns
)

var metadataFields = [metadataColumns]iceberg.Field{
	{Name: SchemaIDColumn, Type: iceberg.Type{Kind: iceberg.Int}},
	{Name: TypeNameColumn, Type: iceberg.Type{Kind: iceberg.String}},
	{Name: GuessedColumn, Type: iceberg.Type{Kind: iceberg.Boolean}},
	{Name: KeySchemaIDColumn, Type: iceberg.Type{Kind: iceberg.Int}},
}

// The positions of the columns in BaseSchema.
const (
	basePartition = iota
	baseOffset
	baseTimestamp
	baseKey
	baseHeaders
	baseValue
	baseError
	baseColumns
)

// BaseSchema returns the schema of a new table. A catalog may assign other field ids.
func BaseSchema() iceberg.Schema {
	field := func(id int, name string, required bool, kind iceberg.Kind, fields ...iceberg.Field) iceberg.Field {
		return iceberg.Field{ID: id, Name: name, Required: required, Type: iceberg.Type{Kind: kind, Fields: fields}}
	}
	header := field(8, "element", true, iceberg.Struct, field(9, "key", true, iceberg.String), field(10, "value", false, iceberg.Binary))
	return iceberg.Schema{Fields: []iceberg.Field{
		field(1, PartitionColumn, true, iceberg.Int),
		field(2, OffsetColumn, true, iceberg.Long),
		field(3, TimestampColumn, true, iceberg.TimestampTZ),
		field(4, KeyColumn, false, iceberg.Binary),
		field(5, HeadersColumn, false, iceberg.List, header),
		field(6, ValueColumn, false, iceberg.Binary),
		field(7, ErrorColumn, false, iceberg.String),
	}}
}

// ColumnIndex returns the position of a top-level column in a Row, or -1.
func ColumnIndex(s iceberg.Schema, name string) int {
	return slices.IndexFunc(s.Fields, func(f iceberg.Field) bool { return f.Name == name })
}

// findBase returns the positions of the base columns. It fails if a user has altered the table so that some record has no row.
func findBase(s iceberg.Schema) (at [baseColumns]int, _ error) {
	for i, want := range BaseSchema().Fields {
		at[i] = ColumnIndex(s, want.Name)
		if at[i] < 0 {
			return at, fmt.Errorf("the table's column %s was dropped or renamed", want.Name)
		}
		if !holdsBase(s.Fields[at[i]], want) {
			return at, fmt.Errorf("the type of the table's column %s was changed", want.Name)
		}
	}
	for i, f := range s.Fields {
		if f.Required && !slices.Contains(at[:], i) {
			return at, fmt.Errorf("the table's column %q is required: make it optional", f.Name)
		}
	}
	return at, nil
}

func holdsBase(got, want iceberg.Field) bool {
	sameKind := got.Type.Kind == want.Type.Kind || (got.Type.Kind == iceberg.Long && want.Type.Kind == iceberg.Int)
	return sameKind && (want.Required || !got.Required) && slices.EqualFunc(got.Type.Fields, want.Type.Fields, holdsBase)
}

// origin records which fields of registered schemas a column holds. ColumnsProperty is a JSON object of them, by field id.
type origin struct {
	// Keys are "name:" with a field's name, or "number:" with a Protobuf message and field number. Later ones take precedence.
	Keys []string `json:"keys"`
	// Name is the field after which the column was last named, and Schema the id of its schema.
	Name   string `json:"name"`
	Schema int32  `json:"schema"`
}

// originOf treats a column that a user added as holding the field of its name.
func originOf(origins map[int]origin, column iceberg.Field) origin {
	if o, ok := origins[column.ID]; ok {
		return o
	}
	return origin{Keys: []string{nameKey(column.Name)}, Name: column.Name}
}

const numberKeyPrefix = "number:"

func nameKey(name string) string { return "name:" + name }

// keyOf returns what identifies a field across the versions of its schema.
func keyOf(parent SourceType, f SourceField) string {
	if f.Number == 0 {
		return nameKey(f.Name)
	}
	return numberKeyPrefix + parent.Message + ":" + strconv.Itoa(f.Number)
}

func parseOrigins(property string) (map[int]origin, error) {
	var origins map[int]origin
	if property != "" {
		if err := json.Unmarshal([]byte(property), &origins); err != nil {
			return nil, fmt.Errorf("the table property %s is corrupt: %w", ColumnsProperty, err)
		}
	}
	if origins == nil {
		origins = map[int]origin{}
	}
	return origins, nil
}

func cloneFields(fields []iceberg.Field) []iceberg.Field {
	fields = slices.Clone(fields)
	for i := range fields {
		fields[i].Type.Fields = cloneFields(fields[i].Type.Fields)
	}
	return fields
}

// measureFields includes nested fields.
func measureFields(fields []iceberg.Field) (count, maxID int) {
	for _, f := range fields {
		n, id := measureFields(f.Type.Fields)
		count, maxID = count+1+n, max(maxID, f.ID, id)
	}
	return count, maxID
}
