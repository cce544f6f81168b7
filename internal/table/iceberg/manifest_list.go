package iceberg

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
