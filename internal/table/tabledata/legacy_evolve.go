package tabledata

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
)

// evolution fits one source type into a layout by the legacy rules. They must not change: verification
// repeats the rows that were written below feature level 8.
type evolution struct {
	plan
	origins  map[int]origin
	base     [baseColumns]int
	schemaID int32
}

func planLegacy(l Layout, schemaID int32, source SourceType) (_ *plan, err error) {
	e := &evolution{plan: newPlan(l), schemaID: schemaID}
	if e.base, err = findBase(l.Schema); err != nil {
		return nil, err
	}
	if e.origins, err = parseOrigins(l.Columns); err != nil {
		return nil, err
	}
	wraps := source.Kind != iceberg.Struct
	if wraps {
		source = wrapped(wholeValueColumn, source)
	}
	free := e.free
	table := iceberg.Type{Kind: iceberg.Struct, Fields: e.layout.Schema.Fields}
	if e.root, err = e.fitStruct(&table, source, atTop); err != nil {
		return nil, err
	}
	e.root.wraps = wraps
	e.layout.Schema.Fields = table.Fields
	if e.free < min(free, 0) {
		return nil, fmt.Errorf("its %d new columns would take the table beyond the limit of %d", free-e.free, MaxColumns)
	}
	if e.outdated() {
		e.layout.Columns, err = encodeProperty(e.origins, maxColumnsBytes)
	}
	return &e.plan, err
}

// fit changes a column's type so that it holds the source's values.
func (e *evolution) fit(column *iceberg.Type, source SourceType, where place) (projection, error) {
	if column.Kind == 0 {
		e.setType(column, source)
	}
	switch {
	case source.Kind == 0:
		return projection{}, nil
	case source.Kind == iceberg.Struct && column.Kind == iceberg.Struct:
		return e.fitStruct(column, source, where)
	case source.Kind == column.Kind && len(source.Fields) > 0:
		return e.fitCollection(column, source)
	}
	p, widened, ok := fitPrimitive(column, source)
	if !ok {
		return p, fmt.Errorf("its type is %s, and the column's type %s cannot change to that", typeName(source.outline()), typeName(*column))
	}
	e.extended = e.extended || widened
	return p, nil
}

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
		part, err := e.fit(&target.Type, f.Type, placeIn(source.Kind))
		if err != nil {
			return p, err
		}
		p.parts = append(p.parts, part)
	}
	p.width, _ = measureFields(column.Fields)
	return p, nil
}

func (e *evolution) fitStruct(column *iceberg.Type, source SourceType, where place) (projection, error) {
	p := projection{step: stepStruct, parts: make([]projection, len(source.Fields))}
	if where != atTop && slices.ContainsFunc(column.Fields, isRequired) {
		return p, errRequired
	}
	inOrder := true
	for i, at := range e.match(column, source, where) {
		f := source.Fields[i]
		if at >= 0 {
			part, err := e.fit(&column.Fields[at].Type, f.Type, inStruct)
			if err != nil {
				return p, InField(f.Name, err)
			}
			p.parts[i] = part
		}
		p.parts[i].name, p.parts[i].position = f.Name, at
		inOrder = inOrder && at == i
	}
	e.addPlaceholder(column)
	p.width = len(column.Fields)
	p.inPlace = inOrder && p.width == len(p.parts)
	return p, nil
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
