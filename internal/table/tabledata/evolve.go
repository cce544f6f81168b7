package tabledata

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"millrace/internal/table/iceberg"
)

// The limits of ColumnsProperty and FieldsProperty, which every metadata file repeats.
const (
	maxColumnsBytes = 256 << 10
	maxFieldsBytes  = 1 << 20
)

// Evolve returns the layout with the columns that a Need asks for. Possibly only its properties change. Schema.ID stays for the
// caller to assign.
//
// After an error the layout is returned unchanged. The table continues: a Converter gives that schema's records error rows.
func (l Layout) Evolve(s Registered, need Need) (_ Layout, changed bool, _ error) {
	if s.Source == nil {
		return l, false, s.parseError()
	}
	decoder, err := l.rowDecoder(s.Source, need.Message, need.Key)
	if err != nil {
		return l, false, err
	}
	p, err := l.plan(s.ID, s.versionOrder(), decoder.Type, need.Key)
	if err != nil || !p.outdated() {
		return l, false, err
	}
	return p.layout, true, nil
}

func (s Registered) parseError() error {
	return fmt.Errorf("it cannot be parsed: %w", cmp.Or(s.Invalid, errors.New("the parser provides no column types")))
}

// plan is a copy of a layout that holds one more source type.
type plan struct {
	layout Layout
	// root places a value's fields in a row. Unless extended is set, it is valid for the original layout too.
	root projection
	// metadata has the positions of the metadata columns. It is nil in a legacy plan.
	metadata *[metadataColumns]int
	// extended is set if columns, types or their records have changed.
	extended, renamed bool
	// free is the number of columns that can still be added.
	free int
}

func (l Layout) plan(schemaID int32, order versionOrder, source SourceType, key bool) (*plan, error) {
	if l.legacy() {
		return planLegacy(l, schemaID, source)
	}
	return adopt(l, schemaID, order, source, key)
}

func newPlan(l Layout) plan {
	count, maxID := measureFields(l.Schema.Fields)
	base, _ := measureFields(BaseSchema().Fields)
	l.LastColumnID = max(l.LastColumnID, maxID)
	l.Schema.Fields = cloneFields(l.Schema.Fields)
	return plan{layout: l, free: MaxColumns + base - count}
}

func (p *plan) outdated() bool { return p.extended || p.renamed }

// newField returns a column without a type.
func (p *plan) newField(name string) iceberg.Field {
	p.layout.LastColumnID++
	p.free--
	p.extended = true
	return iceberg.Field{ID: p.layout.LastColumnID, Name: name}
}

// setType gives a new column the source's type, except for the fields of structs.
func (p *plan) setType(column *iceberg.Type, source SourceType) {
	*column = source.outline()
	column.Kind = cmp.Or(column.Kind, iceberg.String)
	if source.Kind == iceberg.Struct {
		return
	}
	for i, f := range source.Fields {
		column.Fields = append(column.Fields, p.newField(f.Name))
		column.Fields[i].Required = isMapKey(source, i)
	}
}

func (p *plan) addPlaceholder(column *iceberg.Type) {
	if len(column.Fields) == 0 {
		column.Fields = append(column.Fields, p.newField(placeholderColumn))
		column.Fields[0].Type.Kind = iceberg.Boolean
	}
}

func isMapKey(t SourceType, field int) bool { return t.Kind == iceberg.Map && field == 0 }

func isRequired(f iceberg.Field) bool { return f.Required }

// wrapped returns a struct with one field.
func wrapped(name string, t SourceType) SourceType {
	return SourceType{Kind: iceberg.Struct, Label: t.Label, Fields: []SourceField{{Name: name, Type: t}}}
}

// fitPrimitive widens a column if the source needs that. If the column cannot hold the source, ok is false.
func fitPrimitive(column *iceberg.Type, source SourceType) (_ projection, widened, ok bool) {
	from, to := source.Kind, column.Kind
	switch {
	case from == iceberg.Long && to == iceberg.Int, from == iceberg.Double && to == iceberg.Float:
		column.Kind = from
		return projection{}, true, true
	case from == iceberg.Decimal && to == from && source.Scale == column.Scale:
		widened = source.Precision > column.Precision
		column.Precision = max(column.Precision, source.Precision)
		return decimalProjection(source.Precision), widened, true
	case to == iceberg.Double && (from == iceberg.Int || from == iceberg.Long):
		return projection{step: stepToDouble}, false, true
	case to == iceberg.String && (from == to || from == iceberg.Binary):
		return projection{step: stepString}, false, true
	case from == to && source.Scale == column.Scale && source.Length == column.Length,
		from == iceberg.Int && to == iceberg.Long,
		from == iceberg.Float && to == iceberg.Double,
		to == iceberg.Binary && (from == iceberg.String || from == iceberg.Fixed):
		return projection{}, false, true
	}
	return projection{}, false, false
}

func encodeProperty(content any, limit int) (string, error) {
	property, err := json.Marshal(content)
	if len(property) > limit {
		return "", fmt.Errorf("the record of the table's schemas, names and aliases would exceed the limit of %d KiB", limit>>10)
	}
	return string(property), err
}
