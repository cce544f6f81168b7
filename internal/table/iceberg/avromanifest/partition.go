package avromanifest

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/avro"

	"millrace/internal/table/iceberg"
)

const secondsPerDay = 24 * 3600

// partitionKinds returns the type of each partition field.
func (m Manifest) partitionKinds() (kinds []iceberg.Kind, _ error) {
	switch m.Spec.Transform() {
	case iceberg.Day:
		return []iceberg.Kind{iceberg.Date}, nil
	case iceberg.Hour:
		return []iceberg.Kind{iceberg.Int}, nil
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

func partitionSchema(spec iceberg.PartitionSpec, kinds []iceberg.Kind) string {
	types := map[iceberg.Kind]string{iceberg.Boolean: avroBoolean, iceberg.Int: avroInt, iceberg.Long: avroLong,
		iceberg.String: avroString, iceberg.Date: `{"type":"int","logicalType":"date"}`}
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

func partitionRecord(f iceberg.DataFile, kinds []iceberg.Kind) avro.ArrayRecord {
	record, values := make(avro.ArrayRecord, len(kinds)), f.PartitionValues()
	for i, kind := range kinds {
		switch v := values[i]; {
		case !v.Valid:
		case kind == iceberg.String:
			record[i] = v.Text
		case kind == iceberg.Boolean:
			record[i] = v.Int != 0
		case kind == iceberg.Long:
			record[i] = v.Int
		default:
			record[i] = int32(v.Int)
		}
	}
	return record
}

// setPartition reports false for a value of a type that no Transform has as its result.
func setPartition(f *iceberg.DataFile, record avro.ArrayRecord) bool {
	tuple, narrow := make([]iceberg.PartitionValue, len(record)), false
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
func summarize(entries []iceberg.ManifestEntry, i int, kind iceberg.Kind) iceberg.PartitionSummary {
	summary := iceberg.PartitionSummary{ContainsNaN: new(false)}
	var values []iceberg.PartitionValue
	for _, e := range entries {
		if v := e.File.PartitionValues()[i]; v.Valid {
			values = append(values, v)
		} else {
			summary.ContainsNull = true
		}
	}
	if len(values) > 0 {
		summary.Lower = new(boundOf(slices.MinFunc(values, iceberg.PartitionValue.Compare), kind))
		summary.Upper = new(boundOf(slices.MaxFunc(values, iceberg.PartitionValue.Compare), kind))
	}
	return summary
}

// boundOf returns Iceberg's single-value serialization.
func boundOf(v iceberg.PartitionValue, kind iceberg.Kind) []byte {
	switch kind {
	case iceberg.String:
		return []byte(v.Text)
	case iceberg.Boolean:
		return []byte{byte(v.Int)}
	case iceberg.Long:
		return binary.LittleEndian.AppendUint64(nil, uint64(v.Int))
	}
	return binary.LittleEndian.AppendUint32(nil, uint32(v.Int))
}
