package tabledata

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"millrace/internal/iceberg"
)

const (
	// maxPropertyBytes limits ColumnsProperty, which every metadata file repeats.
	maxPropertyBytes = 256 << 10
	// wholeValueColumn holds a value that is not a record, message or object.
	wholeValueColumn = "value"
	// placeholderColumn is the only field of a struct that would have none, which Parquet cannot store. It is always null.
	placeholderColumn = "_empty"
)

// Evolve returns the layout with the columns for a schema. Possibly only Columns changes. Schema.ID stays for the caller to assign.
//
// After an error the layout is returned unchanged. The table continues: a Converter gives that schema's records error rows.
func (l Layout) Evolve(s Registered, message string) (_ Layout, changed bool, _ error) {
	if s.Source == nil {
		return l, false, s.parseError()
	}
	decoder, err := s.Source.RowDecoder(message)
	if err != nil {
		return l, false, err
	}
	e, err := evolve(l, s.ID, decoder.Type)
	if err != nil || !e.extended && !e.renamed {
		return l, false, err
	}
	return e.layout, true, nil
}

func (s Registered) parseError() error {
	return fmt.Errorf("it cannot be parsed: %w", cmp.Or(s.Invalid, errors.New("the parser provides no column types")))
}

// evolution fits one source type into a copy of a layout.
type evolution struct {
	layout   Layout
	origins  map[int]origin
	base     [baseColumns]int
	schemaID int32
	// extended is set if columns, keys or types changed. Otherwise root is valid for the original layout too.
	extended, renamed bool
	added             int
	root              projection
}

func evolve(l Layout, schemaID int32, source SourceType) (_ *evolution, err error) {
	e := &evolution{layout: l, schemaID: schemaID}
	if e.base, err = findBase(l.Schema); err != nil {
		return nil, err
	}
	if e.origins, err = parseOrigins(l.Columns); err != nil {
		return nil, err
	}
	count, maxID := measureFields(l.Schema.Fields)
	e.layout.LastColumnID = max(l.LastColumnID, maxID)
	if source.Kind != iceberg.Struct {
		source = SourceType{Kind: iceberg.Struct, Fields: []SourceField{{Name: wholeValueColumn, Type: source}}}
	}
	table := iceberg.Type{Kind: iceberg.Struct, Fields: cloneFields(l.Schema.Fields)}
	if e.root, err = e.fitStruct(&table, source, true); err != nil {
		return nil, err
	}
	e.layout.Schema.Fields = table.Fields
	if base, _ := measureFields(BaseSchema().Fields); e.added > 0 && count+e.added-base > MaxColumns {
		return nil, fmt.Errorf("its %d new columns would take the table beyond the limit of %d", e.added, MaxColumns)
	}
	if e.extended || e.renamed {
		property, err := json.Marshal(e.origins)
		if err != nil {
			return nil, err
		}
		if len(property) > maxPropertyBytes {
			return nil, fmt.Errorf("the names and aliases of the table's columns would exceed the limit of %d KiB", maxPropertyBytes>>10)
		}
		e.layout.Columns = string(property)
	}
	return e, nil
}

// newField returns a column whose type fit fills in.
func (e *evolution) newField(name string) iceberg.Field {
	e.layout.LastColumnID++
	e.added++
	e.extended = true
	return iceberg.Field{ID: e.layout.LastColumnID, Name: name}
}

// fit changes a column's type so that it holds the source's values.
func (e *evolution) fit(column *iceberg.Type, source SourceType) (projection, error) {
	if column.Kind == 0 {
		*column = iceberg.Type{Kind: cmp.Or(source.Kind, iceberg.String), Precision: source.Precision, Scale: source.Scale, Length: source.Length}
		if source.Kind != iceberg.Struct {
			for i, f := range source.Fields {
				column.Fields = append(column.Fields, e.newField(f.Name))
				column.Fields[i].Required = isMapKey(source, i)
			}
		}
	}
	switch {
	case source.Kind == 0:
		return projection{}, nil
	case source.Kind == iceberg.Struct && column.Kind == iceberg.Struct:
		return e.fitStruct(column, source, false)
	case source.Kind == column.Kind && len(source.Fields) > 0:
		return e.fitCollection(column, source)
	}
	return e.fitPrimitive(column, source)
}

func isMapKey(t SourceType, field int) bool { return t.Kind == iceberg.Map && field == 0 }

var errRequired = errors.New("the column has a required field: make it optional")

func (e *evolution) fitCollection(column *iceberg.Type, source SourceType) (projection, error) {
	p := projection{step: stepCollection}
	for i, f := range source.Fields {
		target := &column.Fields[i]
		if !isMapKey(source, i) && target.Required {
			return p, errRequired
		}
		if isMapKey(source, i) && target.Type.Kind == iceberg.Int && f.Type.Kind == iceberg.Long {
			return p, errors.New("the keys of a map cannot be promoted from int to long")
		}
		part, err := e.fit(&target.Type, f.Type)
		if err != nil {
			return p, err
		}
		p.parts = append(p.parts, part)
	}
	p.width, _ = measureFields(column.Fields)
	return p, nil
}

func (e *evolution) fitStruct(column *iceberg.Type, source SourceType, top bool) (projection, error) {
	p := projection{step: stepStruct, parts: make([]projection, len(source.Fields))}
	if !top && slices.ContainsFunc(column.Fields, func(f iceberg.Field) bool { return f.Required }) {
		return p, errRequired
	}
	inOrder := true
	for i, at := range e.match(column, source, top) {
		f := source.Fields[i]
		if at >= 0 {
			part, err := e.fit(&column.Fields[at].Type, f.Type)
			if err != nil {
				return p, InField(f.Name, err)
			}
			p.parts[i] = part
		}
		p.parts[i].name, p.parts[i].position = f.Name, at
		inOrder = inOrder && at == i
	}
	if len(column.Fields) == 0 {
		column.Fields = append(column.Fields, e.newField(placeholderColumn))
		column.Fields[0].Type.Kind = iceberg.Boolean
	}
	p.width = len(column.Fields)
	p.inPlace = inOrder && p.width == len(p.parts)
	return p, nil
}

func (e *evolution) fitPrimitive(column *iceberg.Type, source SourceType) (projection, error) {
	switch from, to := source.Kind, column.Kind; {
	case from == iceberg.Long && to == iceberg.Int, from == iceberg.Double && to == iceberg.Float:
		column.Kind, e.extended = from, true
		return projection{}, nil
	case from == iceberg.Decimal && to == from && source.Scale == column.Scale:
		if source.Precision > column.Precision {
			column.Precision, e.extended = source.Precision, true
		}
		return decimalProjection(source.Precision), nil
	case to == iceberg.Double && (from == iceberg.Int || from == iceberg.Long):
		return projection{step: stepToDouble}, nil
	case to == iceberg.String && (from == to || from == iceberg.Binary):
		return projection{step: stepString}, nil
	case from == to && source.Scale == column.Scale && source.Length == column.Length,
		from == iceberg.Int && to == iceberg.Long,
		from == iceberg.Float && to == iceberg.Double,
		to == iceberg.Binary && (from == iceberg.String || from == iceberg.Fixed):
		return projection{}, nil
	}
	have := iceberg.Type{Kind: source.Kind, Precision: source.Precision, Scale: source.Scale, Length: source.Length}
	return projection{}, fmt.Errorf("its type is %s, and the column's type %s cannot change to that", typeName(have), typeName(*column))
}

func typeName(t iceberg.Type) string {
	switch t.Kind {
	case iceberg.Struct:
		return "struct"
	case iceberg.List:
		return "list"
	case iceberg.Map:
		return "map"
	}
	return t.String()
}
