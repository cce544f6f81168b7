package avromanifest

import (
	"fmt"
	"strconv"

	"millrace/internal/table/iceberg"
)

// WriteManifestList returns the manifest list of a snapshot, of which it uses ID, ParentID and SequenceNumber.
func WriteManifestList(snapshot iceberg.Snapshot, manifests []iceberg.ManifestFile) ([]byte, error) {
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
func ReadManifestList(data []byte) ([]iceberg.ManifestFile, error) {
	var manifests []iceberg.ManifestFile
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
	iceberg.ManifestFile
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
