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
