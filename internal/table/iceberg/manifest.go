package iceberg

// Content distinguishes rows from row-level deletes.
type Content int

// The contents of a manifest or a file. Deletes covers position and equality deletes.
const (
	Data Content = iota
	Deletes
)

// Status is what the snapshot that wrote a manifest did with a file.
type Status int

// A Deleted file is not part of the table.
const (
	Existing Status = iota
	Added
	Deleted
)

// ManifestEntry is a file in a manifest.
type ManifestEntry struct {
	Status Status
	// SnapshotID added or deleted the file. WriteManifest sets it, except for Existing entries.
	SnapshotID int64
	// SequenceNumber decides which deletes apply to the rows, and FileSequenceNumber is that of the commit that added
	// the file. In an Added entry, 0 stands for the snapshot's.
	SequenceNumber, FileSequenceNumber int64
	Content                            Content
	File                               DataFile
	// Opaque marks what File cannot describe, and WriteManifest refuses: equality deletes, formats other than Parquet,
	// encryption, and a partition value of an unsupported type.
	Opaque bool
}
