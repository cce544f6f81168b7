package avromanifest

import (
	"encoding/json"
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
)

// Manifest is the input of WriteManifest.
type Manifest struct {
	// Path is the URL that the manifest will have.
	Path   string
	Schema iceberg.Schema
	Spec   iceberg.PartitionSpec
	// SnapshotID and SequenceNumber are those of the snapshot that adds the manifest.
	SnapshotID, SequenceNumber int64
	Entries                    []iceberg.ManifestEntry
}

// content is that of all entries.
func (m Manifest) content() iceberg.Content {
	if len(m.Entries) == 0 {
		return iceberg.Data
	}
	return m.Entries[0].Content
}

// WriteManifest returns a manifest of data files or of position delete files, and its entry for the manifest list.
func WriteManifest(m Manifest) ([]byte, iceberg.ManifestFile, error) {
	kinds, err := m.partitionKinds()
	if err != nil {
		return nil, iceberg.ManifestFile{}, err
	}
	for _, e := range m.Entries {
		fits := e.File.SpecID == m.Spec.ID && len(e.File.PartitionValues()) >= len(kinds)
		if e.Opaque || e.Content != m.content() || !fits {
			return nil, iceberg.ManifestFile{}, fmt.Errorf("%q is not a Parquet data file of partition spec %d",
				e.File.Path, m.Spec.ID)
		}
	}
	schema, err := iceberg.Schema{ID: m.Schema.ID, Fields: withoutDocs(m.Schema.Fields)}.MarshalJSON()
	if err != nil {
		return nil, iceberg.ManifestFile{}, err
	}
	spec, err := json.Marshal(m.Spec.Fields)
	if err != nil {
		return nil, iceberg.ManifestFile{}, err
	}
	header := map[string][]byte{
		"format-version": []byte("2"),
		"content":        []byte([...]string{iceberg.Data: "data", iceberg.Deletes: "deletes"}[m.content()]),
		"schema":         schema, "schema-id": fmt.Append(nil, m.Schema.ID),
		"partition-spec": spec, "partition-spec-id": fmt.Append(nil, m.Spec.ID),
	}
	data, err := writeAvro(manifestSchema(partitionSchema(m.Spec, kinds)), header, len(m.Entries), func(i int) any {
		return newEntryRecord(m.Entries[i], m.SnapshotID, kinds)
	})
	return data, m.summary(len(data), kinds), err
}

// withoutDocs keeps the schema in a manifest's header small: the Avro library limits it to 1 MiB.
func withoutDocs(fields []iceberg.Field) []iceberg.Field {
	out := slices.Clone(fields)
	for i, f := range fields {
		out[i].Doc, out[i].Type.Fields = "", withoutDocs(f.Type.Fields)
	}
	return out
}

func (m Manifest) summary(size int, kinds []iceberg.Kind) iceberg.ManifestFile {
	f := iceberg.ManifestFile{
		Path: m.Path, Bytes: int64(size), SpecID: m.Spec.ID, Content: m.content(), AddedSnapshotID: m.SnapshotID,
		SequenceNumber: m.SequenceNumber, MinSequenceNumber: m.SequenceNumber,
	}
	for _, e := range m.Entries {
		switch e.Status {
		case iceberg.Added:
			f.AddedFiles++
			f.AddedRows += e.File.Rows
		case iceberg.Existing:
			f.ExistingFiles++
			f.ExistingRows += e.File.Rows
		case iceberg.Deleted:
			f.DeletedFiles++
			f.DeletedRows += e.File.Rows
		}
		if e.Status == iceberg.Existing || (e.Status == iceberg.Added && e.SequenceNumber != 0) {
			f.MinSequenceNumber = min(f.MinSequenceNumber, e.SequenceNumber)
		}
	}
	partitions := make([]iceberg.PartitionSummary, len(kinds))
	for i, kind := range kinds {
		partitions[i] = summarize(m.Entries, i, kind)
	}
	f.Partitions = &partitions
	return f
}

// ReadManifest returns all entries, Deleted ones too, with the ids and sequence numbers that they inherit from file.
// It drops the optional column sizes, split offsets and sort order.
func ReadManifest(data []byte, file iceberg.ManifestFile) ([]iceberg.ManifestEntry, error) {
	var entries []iceberg.ManifestEntry
	err := readAvro(data, func(r *entryRecord) error {
		known := slices.Contains([]iceberg.Status{iceberg.Existing, iceberg.Added, iceberg.Deleted}, r.Status)
		if !known || r.File.Path == "" {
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
