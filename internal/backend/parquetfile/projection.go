package parquetfile

import (
	"errors"
	"fmt"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"millrace/internal/table/iceberg"
)

// projection locates a field of the table's schema in a file.
type projection struct {
	kind iceberg.Kind
	// definition is the level from which the field is not null. repetition is that of its children.
	definition, repetition int
	children               []projection
	// cursors are the columns at or below the field. There are none if the file lacks it.
	cursors []*cursor
	// levelsOnly is set if the file has none of the children. Another column then shows which values are null.
	levelsOnly bool
}

func (r *reader) projectFields(fields []iceberg.Field, parent *parquet.Column) ([]projection, error) {
	byID := make(map[int]*parquet.Column, len(parent.Columns()))
	for _, c := range parent.Columns() {
		if c.ID() == 0 || byID[c.ID()] != nil {
			return nil, fmt.Errorf("the file's column %q has no unique field id", c.Name())
		}
		byID[c.ID()] = c
	}
	out := make([]projection, len(fields))
	for i, f := range fields {
		if c := byID[f.ID]; c != nil {
			if err := r.project(&out[i], f.Type, c); err != nil {
				return nil, fmt.Errorf("field %q: %w", f.Name, err)
			}
		}
	}
	return out, nil
}

func (r *reader) project(p *projection, t iceberg.Type, c *parquet.Column) (err error) {
	if c.Repeated() || c.Leaf() == nested(t.Kind) || (c.Leaf() && !readable(c.Type(), t)) {
		return fmt.Errorf("the file's type %v cannot be read as %v", c.Type(), t)
	}
	p.kind, p.definition = t.Kind, c.MaxDefinitionLevel()
	if t.Kind == iceberg.List || t.Kind == iceberg.Map {
		if len(c.Columns()) != 1 || !c.Columns()[0].Repeated() || len(c.Columns()[0].Columns()) != len(t.Fields) {
			return errors.New("the file's column is not a three-level list or map")
		}
		c = c.Columns()[0]
	}
	p.repetition = c.MaxRepetitionLevel()
	first := len(r.cursors)
	if nested(t.Kind) {
		if p.children, err = r.projectFields(t.Fields, c); err != nil {
			return err
		}
		p.levelsOnly = len(r.cursors) == first
	}
	if len(r.cursors) == first {
		for len(c.Columns()) > 0 {
			c = c.Columns()[0]
		}
		if !c.Leaf() {
			return errors.New("the file has a group without columns")
		}
		r.cursors = append(r.cursors, &cursor{column: c.Index()})
	}
	p.cursors = r.cursors[first:]
	return nil
}

// readable reports whether the stored values mean the same as values of t, possibly after a type promotion.
func readable(stored parquet.Type, t iceberg.Type) bool {
	node := primitiveNode(t)
	if node == nil {
		return false
	}
	if logical := stored.LogicalType(); logical != nil {
		switch l := logical.Value.(type) {
		case *format.DecimalType:
			return t.Kind == iceberg.Decimal && int(l.Scale) == t.Scale && int(l.Precision) <= t.Precision
		case *format.TimestampType:
			_, micros := l.Unit.Value.(*format.MicroSeconds)
			return micros && (t.Kind == iceberg.Timestamp || t.Kind == iceberg.TimestampTZ)
		case *format.TimeType:
			_, micros := l.Unit.Value.(*format.MicroSeconds)
			return micros && t.Kind == iceberg.Time
		case *format.IntType:
			if !l.IsSigned && l.BitWidth >= 32 {
				return false
			}
		}
	}
	if (t.Kind == iceberg.Long && stored.Kind() == parquet.Int32) || (t.Kind == iceberg.Double && stored.Kind() == parquet.Float) {
		return true
	}
	want := node.Type()
	return t.Kind != iceberg.Decimal && stored.Kind() == want.Kind() && (want.Kind() != parquet.FixedLenByteArray || stored.Length() == want.Length())
}
