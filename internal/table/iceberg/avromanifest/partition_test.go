package avromanifest

import (
	"testing"

	"millrace/internal/table/iceberg"
)

func TestManifestKeepsTuples(t *testing.T) {
	var m Manifest
	for i, kind := range []iceberg.Kind{iceberg.Boolean, iceberg.Int, iceberg.Long, iceberg.Date, iceberg.String} {
		m.Schema.Fields = append(m.Schema.Fields, iceberg.Field{ID: i + 1, Name: string(rune('a' + i)), Type: iceberg.Type{Kind: kind}})
		m.Spec.Fields = append(m.Spec.Fields, iceberg.PartitionField{SourceID: i + 1, FieldID: iceberg.FirstPartitionFieldID + i, Name: "same", Transform: iceberg.Identity})
	}
	var full []iceberg.PartitionValue
	for _, n := range []int64{1, -2, 1 << 40, -3, 0} {
		full = append(full, iceberg.PartitionValue{Valid: true, Int: n})
	}
	for _, tuple := range [][]iceberg.PartitionValue{full, make([]iceberg.PartitionValue, len(full))} {
		m.Entries = append(m.Entries, iceberg.ManifestEntry{Status: iceberg.Added, File: iceberg.DataFile{Path: "f", Tuple: tuple}})
	}
	data, file, err := WriteManifest(m)
	noError(t, err)
	entries, err := ReadManifest(data, file)
	noError(t, err)
	for i, e := range entries {
		equal(t, "tuple", e.File.Tuple, m.Entries[i].File.Tuple)
	}
	long := []byte{0, 0, 0, 0, 0, 1, 0, 0}
	equal(t, "summary", (*file.Partitions)[2], iceberg.PartitionSummary{ContainsNull: true, ContainsNaN: new(false), Lower: &long, Upper: &long})
}
