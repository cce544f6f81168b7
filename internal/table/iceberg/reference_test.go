package iceberg

import (
	"os"
	"testing"
)

// recorded returns a file that Apache Iceberg 1.12 for Java has written or accepted.
func recorded(t *testing.T, name string) []byte {
	data, err := os.ReadFile("testdata/" + name)
	noError(t, err)
	return data
}

// The reference REST catalog was sent sampleHistory. The recorded requests have a fixed UUID and time.
func TestApplyMatchesReferenceCatalog(t *testing.T) {
	got, requests := sampleMetadata(t)
	equal(t, "requests", requests, string(recorded(t, "commits.jsonl")))
	want, err := ParseMetadata(recorded(t, "metadata.json"))
	noError(t, err)
	want.UUID, want.LastUpdatedMs, want.MetadataLog = got.UUID, got.LastUpdatedMs, got.MetadataLog
	for i := range want.Snapshots {
		want.Snapshots[i].TimestampMs = got.LastUpdatedMs
	}
	for i := range want.SnapshotLog {
		want.SnapshotLog[i].TimestampMs = got.LastUpdatedMs
	}
	delete(want.Properties, "write.parquet.compression-codec")
	equal(t, "metadata", toJSON(t, got), toJSON(t, want))
}

// Java appended a Parquet and an ORC file, and then added a position delete file.
func TestReadJavaManifests(t *testing.T) {
	list, err := ReadManifestList(recorded(t, "list.avro"))
	noError(t, err)
	equal(t, "contents", []Content{list[0].Content, list[1].Content}, []Content{Data, Deletes})
	data, err := ReadManifest(recorded(t, "data.avro"), list[0])
	noError(t, err)
	equal(t, "the Parquet file", data[0], ManifestEntry{
		Status: Added, SnapshotID: list[0].AddedSnapshotID, SequenceNumber: 1, FileSequenceNumber: 1,
		File: DataFile{Path: "a.parquet", Partition: -2, Rows: 5, Bytes: 50,
			Columns: []ColumnStats{{FieldID: 2, Values: 5, Nulls: 1, NaNs: -1, Lower: []byte{}, Upper: []byte("z")}}},
	})
	equal(t, "the ORC file is opaque", data[1].Opaque, true)
	deletes, err := ReadManifest(recorded(t, "deletes.avro"), list[1])
	noError(t, err)
	equal(t, "deletes", deletes, []ManifestEntry{{
		Status: Added, SnapshotID: list[1].AddedSnapshotID, SequenceNumber: 2, FileSequenceNumber: 2, Content: Deletes,
		File: DataFile{Path: "d.parquet", Partition: -2, Rows: 1, Bytes: 10},
	}})
}
