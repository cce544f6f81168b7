package avromanifest

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/avro"

	"millrace/internal/table/iceberg"
)

// entryRecord is the Avro form of a ManifestEntry.
type entryRecord struct {
	Status             iceberg.Status `avro:"status"`
	SnapshotID         *int64         `avro:"snapshot_id"`
	SequenceNumber     *int64         `avro:"sequence_number"`
	FileSequenceNumber *int64         `avro:"file_sequence_number"`
	File               fileRecord     `avro:"data_file"`
}

type fileRecord struct {
	Content     iceberg.Content  `avro:"content"`
	Path        string           `avro:"file_path"`
	Format      string           `avro:"file_format"`
	Partition   avro.ArrayRecord `avro:"partition"`
	Rows        int64            `avro:"record_count"`
	Bytes       int64            `avro:"file_size_in_bytes"`
	Sizes       []metric[int64]  `avro:"column_sizes"`
	Values      []metric[int64]  `avro:"value_counts"`
	Nulls       []metric[int64]  `avro:"null_value_counts"`
	NaNs        []metric[int64]  `avro:"nan_value_counts"`
	Lower       []metric[[]byte] `avro:"lower_bounds"`
	Upper       []metric[[]byte] `avro:"upper_bounds"`
	KeyMetadata []byte           `avro:"key_metadata"`
}

type metric[T any] struct {
	FieldID int `avro:"key"`
	Value   T   `avro:"value"`
}

func appendMetric[T any](list []metric[T], known bool, fieldID int, value T) []metric[T] {
	if !known {
		return list
	}
	return append(list, metric[T]{fieldID, value})
}

func newEntryRecord(e iceberg.ManifestEntry, snapshotID int64, kinds []iceberg.Kind) *entryRecord {
	f := fileRecord{Content: e.Content, Path: e.File.Path, Format: "PARQUET", Partition: partitionRecord(e.File, kinds), Rows: e.File.Rows, Bytes: e.File.Bytes}
	// The sizes are unknown, but pyiceberg cannot list the entries of a table in which they are null.
	f.Sizes = []metric[int64]{}
	for _, c := range e.File.Columns {
		f.Values = appendMetric(f.Values, c.Values >= 0, c.FieldID, c.Values)
		f.Nulls = appendMetric(f.Nulls, c.Nulls >= 0, c.FieldID, c.Nulls)
		f.NaNs = appendMetric(f.NaNs, c.NaNs >= 0, c.FieldID, c.NaNs)
		f.Lower = appendMetric(f.Lower, c.Lower != nil, c.FieldID, c.Lower)
		f.Upper = appendMetric(f.Upper, c.Upper != nil, c.FieldID, c.Upper)
	}
	r := &entryRecord{e.Status, &snapshotID, &e.SequenceNumber, &e.FileSequenceNumber, f}
	switch e.Status {
	case iceberg.Existing:
		r.SnapshotID = &e.SnapshotID
	case iceberg.Added:
		r.SequenceNumber, r.FileSequenceNumber = nullIfZero(e.SequenceNumber), nil
	}
	return r
}

func (r entryRecord) entry(manifest iceberg.ManifestFile) iceberg.ManifestEntry {
	f := r.File
	e := iceberg.ManifestEntry{
		Status:             r.Status,
		SnapshotID:         valueOr(r.SnapshotID, manifest.AddedSnapshotID),
		SequenceNumber:     valueOr(r.SequenceNumber, manifest.SequenceNumber),
		FileSequenceNumber: valueOr(r.FileSequenceNumber, manifest.SequenceNumber),
		File: iceberg.DataFile{Path: f.Path, SpecID: manifest.SpecID,
			Rows: f.Rows, Bytes: f.Bytes, Columns: f.columns()},
		Opaque: !strings.EqualFold(f.Format, "PARQUET") || len(f.KeyMetadata) > 0,
	}
	if !setPartition(&e.File, f.Partition) {
		e.Opaque = true
	}
	if f.Content != iceberg.Data {
		e.Content = iceberg.Deletes
		e.Opaque = e.Opaque || f.Content != iceberg.Deletes // 2 stands for equality deletes
	}
	return e
}

// memory estimates the size of the ManifestEntry.
func (r entryRecord) memory() int {
	f := r.File
	n := 128 + len(f.Path) + 80*max(len(f.Values), len(f.Nulls), len(f.NaNs), len(f.Lower), len(f.Upper))
	for _, value := range f.Partition {
		text, _ := value.(string)
		n += 32 + len(text)
	}
	for _, bounds := range [][]metric[[]byte]{f.Lower, f.Upper} {
		for _, b := range bounds {
			n += len(b.Value)
		}
	}
	return n
}

func (f fileRecord) columns() []iceberg.ColumnStats {
	byID := map[int]*iceberg.ColumnStats{}
	column := func(id int) *iceberg.ColumnStats {
		if byID[id] == nil {
			byID[id] = &iceberg.ColumnStats{FieldID: id, Values: -1, Nulls: -1, NaNs: -1}
		}
		return byID[id]
	}
	for _, m := range f.Values {
		column(m.FieldID).Values = m.Value
	}
	for _, m := range f.Nulls {
		column(m.FieldID).Nulls = m.Value
	}
	for _, m := range f.NaNs {
		column(m.FieldID).NaNs = m.Value
	}
	for _, m := range f.Lower {
		column(m.FieldID).Lower = m.Value
	}
	for _, m := range f.Upper {
		column(m.FieldID).Upper = m.Value
	}
	columns := slices.Grow([]iceberg.ColumnStats(nil), len(byID))
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		columns = append(columns, *byID[id])
	}
	return columns
}
