package iceberg

import (
	"fmt"
	"strconv"
)

// ManifestFile is an entry of a manifest list. One that another engine wrote can be written to a new list unchanged.
type ManifestFile struct {
	Path   string `avro:"manifest_path"`
	Bytes  int64  `avro:"manifest_length"`
	SpecID int    `avro:"partition_spec_id"`
	// Content is Data, or Deletes for a manifest of delete files.
	Content           Content `avro:"content"`
	SequenceNumber    int64   `avro:"sequence_number"`
	MinSequenceNumber int64   `avro:"min_sequence_number"`
	AddedSnapshotID   int64   `avro:"added_snapshot_id"`
	AddedFiles        int     `avro:"added_files_count"`
	ExistingFiles     int     `avro:"existing_files_count"`
	DeletedFiles      int     `avro:"deleted_files_count"`
	AddedRows         int64   `avro:"added_rows_count"`
	ExistingRows      int64   `avro:"existing_rows_count"`
	DeletedRows       int64   `avro:"deleted_rows_count"`
	// Partitions has a summary for each partition field, or is nil.
	Partitions  *[]PartitionSummary `avro:"partitions"`
	KeyMetadata *[]byte             `avro:"key_metadata"`
}

// PartitionSummary is the range of a partition field in one manifest. Readers skip manifests by it.
type PartitionSummary struct {
	ContainsNull bool    `avro:"contains_null"`
	ContainsNaN  *bool   `avro:"contains_nan"`
	Lower        *[]byte `avro:"lower_bound"`
	Upper        *[]byte `avro:"upper_bound"`
}

// WriteManifestList returns the manifest list of a snapshot, of which it uses ID, ParentID and SequenceNumber.
func WriteManifestList(snapshot Snapshot, manifests []ManifestFile) ([]byte, error) {
	parent := "null"
	if snapshot.ParentID != 0 {
		parent = strconv.FormatInt(snapshot.ParentID, 10)
	}
	header := map[string][]byte{
		"format-version":     []byte("2"),
		"snapshot-id":        fmt.Append(nil, snapshot.ID),
		"parent-snapshot-id": []byte(parent),
		"sequence-number":    fmt.Append(nil, snapshot.SequenceNumber),
	}
	return writeAvro(manifestListSchema(), header, len(manifests), func(i int) any { return &manifests[i] })
}

// ReadManifestList reads a manifest list of format version 2.
func ReadManifestList(data []byte) ([]ManifestFile, error) {
	var manifests []ManifestFile
	err := readAvro(data, func(r *listRecord) error {
		if r.Path == "" {
			return fmt.Errorf("entry %d has no path", len(manifests))
		}
		r.AddedFiles += r.Added
		r.ExistingFiles += r.Existing
		r.DeletedFiles += r.Deleted
		manifests = append(manifests, r.ManifestFile)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("invalid manifest list: %w", err)
	}
	return manifests, nil
}

// listRecord adds the names that older Java releases give to the counts of files.
type listRecord struct {
	ManifestFile
	Added    int `avro:"added_data_files_count"`
	Existing int `avro:"existing_data_files_count"`
	Deleted  int `avro:"deleted_data_files_count"`
}

// memory estimates the size of the ManifestFile.
func (r listRecord) memory() int {
	n := 128 + len(r.Path) + len(valueOr(r.KeyMetadata, nil))
	for _, p := range valueOr(r.Partitions, nil) {
		n += 80 + len(valueOr(p.Lower, nil)) + len(valueOr(p.Upper, nil))
	}
	return n
}
