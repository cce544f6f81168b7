package iceberg

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/avro"
)

const secondsPerDay = 24 * 3600

// PartitionValue is the value of a partition field: Text for a String, and otherwise Int. The zero value is null.
type PartitionValue struct {
	Valid bool   `json:",omitempty"`
	Int   int64  `json:",omitempty"`
	Text  string `json:",omitempty"`
}

func (v PartitionValue) compare(other PartitionValue) int {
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
	return cmp.Or(cmp.Compare(a.SpecID, b.SpecID), slices.CompareFunc(a.PartitionValues(), b.PartitionValues(), PartitionValue.compare))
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

// partitionKinds returns the type of each partition field.
func (m Manifest) partitionKinds() (kinds []Kind, _ error) {
	switch m.Spec.Transform() {
	case Day:
		return []Kind{Date}, nil
	case Hour:
		return []Kind{Int}, nil
	}
	bound, err := m.Spec.Bind(m.Schema)
	if err != nil {
		return nil, fmt.Errorf("partition spec %d: %w", m.Spec.ID, err)
	}
	for _, f := range bound {
		kinds = append(kinds, f.Result)
	}
	return kinds, nil
}

func partitionSchema(spec PartitionSpec, kinds []Kind) string {
	types := map[Kind]string{Boolean: avroBoolean, Int: avroInt, Long: avroLong, String: avroString, Date: `{"type":"int","logicalType":"date"}`}
	var names, fields []string
	for i, f := range spec.Fields {
		name := avroName(f.Name)
		if slices.Contains(names, name) {
			name = fmt.Sprint(name, f.FieldID)
		}
		names, fields = append(names, name), append(fields, avroOptional(f.FieldID, name, types[kinds[i]]))
	}
	return avroRecord("r102", fields...)
}

func partitionRecord(f DataFile, kinds []Kind) avro.ArrayRecord {
	record, values := make(avro.ArrayRecord, len(kinds)), f.PartitionValues()
	for i, kind := range kinds {
		switch v := values[i]; {
		case !v.Valid:
		case kind == String:
			record[i] = v.Text
		case kind == Boolean:
			record[i] = v.Int != 0
		case kind == Long:
			record[i] = v.Int
		default:
			record[i] = int32(v.Int)
		}
	}
	return record
}

// setPartition reports false for a value of a type that no Transform has as its result.
func (f *DataFile) setPartition(record avro.ArrayRecord) bool {
	tuple, narrow := make([]PartitionValue, len(record)), false
	for i, value := range record {
		v := &tuple[i]
		v.Valid = value != nil
		switch value := value.(type) {
		case nil:
		case string:
			v.Text = value
		case bool:
			if value {
				v.Int = 1
			}
		case int64:
			v.Int = value
		case int32:
			v.Int, narrow = int64(value), true
		case time.Time:
			if value.Unix()%secondsPerDay != 0 {
				return false
			}
			v.Int, narrow = value.Unix()/secondsPerDay, true
		default:
			return false
		}
	}
	if len(tuple) == 1 && narrow {
		f.Partition = int32(tuple[0].Int)
	} else {
		f.Tuple = tuple
	}
	return true
}

// summarize returns the range of the i-th partition field.
func summarize(entries []ManifestEntry, i int, kind Kind) PartitionSummary {
	summary := PartitionSummary{ContainsNaN: new(false)}
	var values []PartitionValue
	for _, e := range entries {
		if v := e.File.PartitionValues()[i]; v.Valid {
			values = append(values, v)
		} else {
			summary.ContainsNull = true
		}
	}
	if len(values) > 0 {
		summary.Lower = new(slices.MinFunc(values, PartitionValue.compare).bound(kind))
		summary.Upper = new(slices.MaxFunc(values, PartitionValue.compare).bound(kind))
	}
	return summary
}

// bound returns Iceberg's single-value serialization.
func (v PartitionValue) bound(kind Kind) []byte {
	switch kind {
	case String:
		return []byte(v.Text)
	case Boolean:
		return []byte{byte(v.Int)}
	case Long:
		return binary.LittleEndian.AppendUint64(nil, uint64(v.Int))
	}
	return binary.LittleEndian.AppendUint32(nil, uint32(v.Int))
}
