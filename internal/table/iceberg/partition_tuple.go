package iceberg

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// PartitionValue is the value of a partition field: Text for a String, and otherwise Int. The zero value is null.
type PartitionValue struct {
	Valid bool   `json:",omitempty"`
	Int   int64  `json:",omitempty"`
	Text  string `json:",omitempty"`
}

// Compare orders values, with null first.
func (v PartitionValue) Compare(other PartitionValue) int {
	switch {
	case v.Valid == other.Valid:
		return cmp.Or(cmp.Compare(v.Int, other.Int), strings.Compare(v.Text, other.Text))
	case v.Valid:
		return 1
	}
	return -1
}

// PartitionValues returns Tuple, or else Partition as a tuple.
func (f DataFile) PartitionValues() []PartitionValue {
	if f.Tuple != nil {
		return f.Tuple
	}
	return []PartitionValue{{Valid: true, Int: int64(f.Partition)}}
}

// ComparePartitions orders files by their spec and partition.
func ComparePartitions(a, b DataFile) int {
	return cmp.Or(cmp.Compare(a.SpecID, b.SpecID), slices.CompareFunc(a.PartitionValues(), b.PartitionValues(), PartitionValue.Compare))
}

// BoundField is a partition field whose source is the top-level column at a position of a schema.
type BoundField struct {
	Column int
	Transform
}

// Bind fails unless Millrace can write files with the spec.
func (s PartitionSpec) Bind(schema Schema) ([]BoundField, error) {
	var bound []BoundField
	for _, f := range s.Fields {
		at := slices.IndexFunc(schema.Fields, func(column Field) bool { return column.ID == f.SourceID })
		if at < 0 {
			return nil, fmt.Errorf("the source of the partition field %q is not a top-level column", f.Name)
		}
		column := schema.Fields[at]
		t, supported := NewTransform(f.Transform, column.Type.Kind)
		if !supported {
			return nil, fmt.Errorf("partitioning by %s is not supported for the column %q of type %s", f.Transform, column.Name, column.Type)
		}
		bound = append(bound, BoundField{at, t})
	}
	return bound, nil
}

// SpecOf returns the spec with the sources and transforms of some fields: an existing one, or else a new one with the
// ids and names that AddSpec needs.
func (m *Metadata) SpecOf(fields []PartitionField) PartitionSpec {
	var earlier []PartitionField
	for _, s := range m.Specs {
		earlier = append(earlier, s.Fields...)
	}
	spec, lastID := PartitionSpec{}, m.LastPartitionID
	for _, f := range fields {
		if same, exists := find(earlier, f.SameValues); exists {
			spec.Fields = append(spec.Fields, same)
			continue
		}
		lastID++
		f.FieldID = lastID
		_, isColumn := m.CurrentSchema().Column(f.Name)
		if isColumn || slices.ContainsFunc(earlier, func(other PartitionField) bool { return other.Name == f.Name }) {
			f.Name = fmt.Sprint(f.Name, "_", f.FieldID)
		}
		spec.Fields = append(spec.Fields, f)
	}
	spec.ID = m.specIDFor(spec)
	return spec
}

// SameValues reports whether two fields have the same source and transform.
func (f PartitionField) SameValues(other PartitionField) bool {
	return f.SourceID == other.SourceID && f.Transform == other.Transform
}
