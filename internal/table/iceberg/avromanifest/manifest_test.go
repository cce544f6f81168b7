package avromanifest

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"millrace/internal/table/iceberg"
)

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %v, want one with %q", err, text)
	}
}

func sampleManifest(transform string) Manifest {
	column := iceberg.Field{ID: 1, Name: "event time", Type: iceberg.Type{Kind: iceberg.TimestampTZ}}
	columns := []iceberg.ColumnStats{
		{FieldID: 1, Values: 5, NaNs: -1, Lower: []byte{}, Upper: []byte("z")},
		{FieldID: 7, Values: -1, Nulls: -1, NaNs: 2},
	}
	return Manifest{
		Path: "s3://b/m.avro", Schema: iceberg.Schema{Fields: []iceberg.Field{column}}, Spec: iceberg.TimeSpec(column, transform), SnapshotID: 90, SequenceNumber: 9,
		Entries: []iceberg.ManifestEntry{
			{Status: iceberg.Added, File: iceberg.DataFile{Path: "a", Partition: -1, Rows: 5, Bytes: 50, Columns: columns}},
			{Status: iceberg.Added, SequenceNumber: 8, File: iceberg.DataFile{Path: "b", Partition: 1 << 26, Rows: 6}},
			{Status: iceberg.Existing, SnapshotID: 40, SequenceNumber: 3, FileSequenceNumber: 4, File: iceberg.DataFile{Path: "c", Rows: 7}},
			{Status: iceberg.Deleted, SnapshotID: 10, SequenceNumber: 1, FileSequenceNumber: 1, File: iceberg.DataFile{Path: "d", Rows: 8}},
		},
	}
}

func TestManifestRoundTrip(t *testing.T) {
	for _, transform := range []string{iceberg.Day, iceberg.Hour} {
		m := sampleManifest(transform)
		data, file, err := WriteManifest(m)
		noError(t, err)
		equal(t, "summary", file, iceberg.ManifestFile{
			Path: m.Path, Bytes: int64(len(data)), SequenceNumber: 9, MinSequenceNumber: 3, AddedSnapshotID: 90,
			AddedFiles: 2, ExistingFiles: 1, DeletedFiles: 1, AddedRows: 11, ExistingRows: 7, DeletedRows: 8,
			Partitions: &[]iceberg.PartitionSummary{{ContainsNaN: new(false), Lower: &[]byte{255, 255, 255, 255}, Upper: &[]byte{0, 0, 0, 4}}},
		})
		want := m.Entries
		want[0].SnapshotID, want[0].SequenceNumber, want[0].FileSequenceNumber = 90, 9, 9
		want[1].SnapshotID, want[1].FileSequenceNumber = 90, 9
		want[3].SnapshotID = 90
		got, err := ReadManifest(data, file)
		noError(t, err)
		equal(t, "entries", got, want)

		for _, files := range [][]iceberg.ManifestFile{nil, {file, {Path: "deletes", Content: iceberg.Deletes, KeyMetadata: &[]byte{1}}}} {
			list, err := WriteManifestList(iceberg.Snapshot{ID: 90, SequenceNumber: 9}, files)
			noError(t, err)
			read, err := ReadManifestList(list)
			noError(t, err)
			equal(t, "manifest list", read, files)
		}
	}
}

func TestManifestIsDeterministic(t *testing.T) {
	first, _, err := WriteManifest(sampleManifest(iceberg.Day))
	noError(t, err)
	for i := range 10 {
		other := sampleManifest(iceberg.Hour)
		other.Entries[0].File.Path = strings.Repeat("other", i*5000)
		_, _, err := WriteManifest(other)
		noError(t, err)
		if again, _, _ := WriteManifest(sampleManifest(iceberg.Day)); !bytes.Equal(again, first) {
			t.Fatalf("got %x, want %x", again, first)
		}
	}
}

func TestInvalidManifests(t *testing.T) {
	m := sampleManifest(iceberg.Day)
	data, file, err := WriteManifest(m)
	noError(t, err)
	for n := bytes.Index(data, []byte(syncMarker)); n < len(data); n++ {
		_, err := ReadManifest(data[:n], file)
		wantError(t, err, "invalid manifest")
	}
	_, err = ReadManifestList(data)
	wantError(t, err, "has no path")
	m.Entries[0].Opaque = true
	_, _, err = WriteManifest(m)
	wantError(t, err, "not a Parquet data file")
	_, _, err = WriteManifest(sampleManifest("void"))
	wantError(t, err, "is not supported")
}

func BenchmarkManifestRoundTrip(b *testing.B) {
	m := sampleManifest(iceberg.Day)
	b.ReportAllocs()
	for b.Loop() {
		data, file, err := WriteManifest(m)
		noError(b, err)
		_, err = ReadManifest(data, file)
		noError(b, err)
	}
}

func TestColumnSizesAreNotNull(t *testing.T) {
	data, _, err := WriteManifest(sampleManifest(iceberg.Day))
	noError(t, err)
	noError(t, readAvro(data, func(r *entryRecord) error {
		equal(t, "column sizes are null", r.File.Sizes == nil, false)
		return nil
	}))
}
