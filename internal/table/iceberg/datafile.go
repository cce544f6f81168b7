package iceberg

// DataFile describes a Parquet file of rows.
type DataFile struct {
	// Path is an absolute URL.
	Path string
	// SpecID is the partition spec, and Partition the days or hours since 1970, or the int value, that all rows share.
	SpecID    int
	Partition int32
	// Tuple takes the place of Partition if the spec has other fields than one int or date, or that is null.
	Tuple       []PartitionValue `json:",omitempty"`
	Rows, Bytes int64
	// Columns are sorted by field id.
	Columns []ColumnStats
}

// ColumnStats are the metrics of a primitive field in one file. Readers skip files by them.
type ColumnStats struct {
	FieldID int
	// Values includes nulls and NaNs. A count is -1 if it is unknown or does not apply.
	Values, Nulls, NaNs int64
	// Lower and Upper are in Iceberg's single-value serialization, or nil if unknown.
	Lower, Upper []byte
}
