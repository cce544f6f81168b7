package iceberg

import (
	"encoding/json"
	"fmt"
	"slices"
)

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

// Manifest is the input of WriteManifest.
type Manifest struct {
	// Path is the URL that the manifest will have.
	Path   string
	Schema Schema
	Spec   PartitionSpec
	// SnapshotID and SequenceNumber are those of the snapshot that adds the manifest.
	SnapshotID, SequenceNumber int64
	Entries                    []ManifestEntry
}

// content is that of all entries.
func (m Manifest) content() Content {
	if len(m.Entries) == 0 {
		return Data
	}
	return m.Entries[0].Content
}

// WriteManifest returns a manifest of data files or of position delete files, and its entry for the manifest list.
func WriteManifest(m Manifest) ([]byte, ManifestFile, error) {
	kinds, err := m.partitionKinds()
	if err != nil {
		return nil, ManifestFile{}, err
	}
	for _, e := range m.Entries {
		fits := e.File.SpecID == m.Spec.ID && len(e.File.PartitionValues()) >= len(kinds)
		if e.Opaque || e.Content != m.content() || !fits {
			return nil, ManifestFile{}, fmt.Errorf("%q is not a Parquet data file of partition spec %d", e.File.Path, m.Spec.ID)
		}
	}
	schema, err := Schema{ID: m.Schema.ID, Fields: withoutDocs(m.Schema.Fields)}.MarshalJSON()
	if err != nil {
		return nil, ManifestFile{}, err
	}
	spec, err := json.Marshal(m.Spec.Fields)
	if err != nil {
		return nil, ManifestFile{}, err
	}
	header := map[string][]byte{
		"format-version": []byte("2"), "content": []byte([...]string{Data: "data", Deletes: "deletes"}[m.content()]),
		"schema": schema, "schema-id": fmt.Append(nil, m.Schema.ID),
		"partition-spec": spec, "partition-spec-id": fmt.Append(nil, m.Spec.ID),
	}
	data, err := writeAvro(manifestSchema(partitionSchema(m.Spec, kinds)), header, len(m.Entries), func(i int) any {
		return newEntryRecord(m.Entries[i], m.SnapshotID, kinds)
	})
	return data, m.summary(len(data), kinds), err
}

// withoutDocs keeps the schema in a manifest's header small: the Avro library limits it to 1 MiB.
func withoutDocs(fields []Field) []Field {
	out := slices.Clone(fields)
	for i, f := range fields {
		out[i].Doc, out[i].Type.Fields = "", withoutDocs(f.Type.Fields)
	}
	return out
}

func (m Manifest) summary(size int, kinds []Kind) ManifestFile {
	f := ManifestFile{
		Path: m.Path, Bytes: int64(size), SpecID: m.Spec.ID, Content: m.content(), AddedSnapshotID: m.SnapshotID,
		SequenceNumber: m.SequenceNumber, MinSequenceNumber: m.SequenceNumber,
	}
	for _, e := range m.Entries {
		switch e.Status {
		case Added:
			f.AddedFiles++
			f.AddedRows += e.File.Rows
		case Existing:
			f.ExistingFiles++
			f.ExistingRows += e.File.Rows
		case Deleted:
			f.DeletedFiles++
			f.DeletedRows += e.File.Rows
		}
		if e.Status == Existing || (e.Status == Added && e.SequenceNumber != 0) {
			f.MinSequenceNumber = min(f.MinSequenceNumber, e.SequenceNumber)
		}
	}
	partitions := make([]PartitionSummary, len(kinds))
	for i, kind := range kinds {
		partitions[i] = summarize(m.Entries, i, kind)
	}
	f.Partitions = &partitions
	return f
}

// ReadManifest returns all entries, Deleted ones too, with the ids and sequence numbers that they inherit from file.
// It drops the optional column sizes, split offsets and sort order.
func ReadManifest(data []byte, file ManifestFile) ([]ManifestEntry, error) {
	var entries []ManifestEntry
	err := readAvro(data, func(r *entryRecord) error {
		if !slices.Contains([]Status{Existing, Added, Deleted}, r.Status) || r.File.Path == "" {
			return fmt.Errorf("entry %d has no path or an unknown status", len(entries))
		}
		entries = append(entries, r.entry(file))
		return nil
	})
	// An Avro file that is truncated between blocks is still valid.
	if want := file.AddedFiles + file.ExistingFiles + file.DeletedFiles; err == nil && len(entries) < want {
		err = fmt.Errorf("it has %d entries, and the manifest list counts %d", len(entries), want)
	}
	if err != nil {
		return nil, fmt.Errorf("invalid manifest %q: %w", file.Path, err)
	}
	return entries, nil
}
