package avromanifest

import (
	"os"
	"testing"

	"millrace/internal/table/iceberg"
)

// recorded returns a file that Apache Iceberg 1.12 for Java has written or accepted.
func recorded(t *testing.T, name string) []byte {
	data, err := os.ReadFile("testdata/" + name)
	noError(t, err)
	return data
}

// Java appended a Parquet and an ORC file, and then added a position delete file.
func TestReadJavaManifests(t *testing.T) {
	list, err := ReadManifestList(recorded(t, "list.avro"))
	noError(t, err)
	equal(t, "contents", []iceberg.Content{list[0].Content, list[1].Content}, []iceberg.Content{iceberg.Data, iceberg.Deletes})
	data, err := ReadManifest(recorded(t, "data.avro"), list[0])
	noError(t, err)
	equal(t, "the Parquet file", data[0], iceberg.ManifestEntry{
		Status: iceberg.Added, SnapshotID: list[0].AddedSnapshotID, SequenceNumber: 1, FileSequenceNumber: 1,
		File: iceberg.DataFile{Path: "a.parquet", Partition: -2, Rows: 5, Bytes: 50,
			Columns: []iceberg.ColumnStats{{FieldID: 2, Values: 5, Nulls: 1, NaNs: -1, Lower: []byte{}, Upper: []byte("z")}}},
	})
	equal(t, "the ORC file is opaque", data[1].Opaque, true)
	deletes, err := ReadManifest(recorded(t, "deletes.avro"), list[1])
	noError(t, err)
	equal(t, "deletes", deletes, []iceberg.ManifestEntry{{
		Status: iceberg.Added, SnapshotID: list[1].AddedSnapshotID, SequenceNumber: 2, FileSequenceNumber: 2, Content: iceberg.Deletes,
		File: iceberg.DataFile{Path: "d.parquet", Partition: -2, Rows: 1, Bytes: 10},
	}})
}
