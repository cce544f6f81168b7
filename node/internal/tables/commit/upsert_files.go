package commit

import (
	"bytes"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// ForeignFiles means that an upsert table has files to which its position deletes cannot apply. A rebuild ends it.
const ForeignFiles Reason = "foreign-files"

// LiveFile is a data file or a position delete file of an upsert table.
type LiveFile struct {
	Path                  string
	Rows, Bytes, Sequence int64
	// Target is the only data file that a delete file refers to, or "" if its manifest does not name one.
	Target string `json:",omitempty"`

	partition int32
	manifest  *iceberg.ManifestFile
	hasErrors bool
	// offsets and timestamps are the bounds of kafka_offset and kafka_timestamp.
	offsets, timestamps bounds
}

// mayDelete reports whether a delete file can have positions in a data file.
func (f LiveFile) mayDelete(data LiveFile) bool {
	return f.Sequence >= data.Sequence && (f.Target == "" || f.Target == data.Path)
}

// PartitionFiles are the files with the rows of one partition of the topic.
type PartitionFiles struct {
	Data, Deletes []LiveFile
	// WithErrors has the paths of the data files whose manifests count a kafka_error.
	WithErrors []string `json:",omitempty"`
}

// deletesOf returns the delete files that can have positions in some data files.
func (p PartitionFiles) deletesOf(data []LiveFile) []LiveFile {
	return slices.DeleteFunc(slices.Clone(p.Deletes), func(f LiveFile) bool { return !slices.ContainsFunc(data, f.mayDelete) })
}

func sumRows(files []LiveFile) (rows int64) {
	for _, f := range files {
		rows += f.Rows
	}
	return rows
}

// PartitionFiles lists the head of an upsert table. It reads only the manifests that the last call did not have.
func (t *Table) PartitionFiles(s *State) (map[int32]PartitionFiles, error) {
	manifests, err := t.headManifests(s)
	if err != nil {
		return nil, err
	}
	if t.listed == nil {
		t.listed = map[string][]LiveFile{}
	}
	current, partitions := map[string][]LiveFile{}, map[int32]PartitionFiles{}
	for _, m := range manifests {
		files, known := t.listed[m.Path]
		if !known {
			if files, err = t.listManifest(s, m); err != nil {
				return nil, err
			}
		}
		t.listed[m.Path], current[m.Path] = files, files
		for _, f := range files {
			p := partitions[f.partition]
			if m.Content == iceberg.Data {
				p.Data = append(p.Data, f)
			} else {
				p.Deletes = append(p.Deletes, f)
			}
			if f.hasErrors {
				p.WithErrors = append(p.WithErrors, f.Path)
			}
			partitions[f.partition] = p
		}
	}
	t.listed = current
	return partitions, nil
}

func (t *Table) listManifest(s *State, m iceberg.ManifestFile) (files []LiveFile, _ error) {
	spec, err := s.upsertSpec()
	if err != nil {
		return nil, err
	}
	entries, err := t.liveEntries(s, m)
	if err != nil {
		return nil, err
	}
	errorColumn, _ := s.Metadata.CurrentSchema().Column(tabledata.ErrorColumn)
	offsetColumn, _ := s.Metadata.CurrentSchema().Column(tabledata.OffsetColumn)
	timestampColumn, _ := s.Metadata.CurrentSchema().Column(tabledata.TimestampColumn)
	hasErrors := func(c iceberg.ColumnStats) bool {
		return c.FieldID == errorColumn.ID && c.Nulls >= 0 && c.Values > c.Nulls
	}
	for _, e := range entries {
		if e.Opaque || m.SpecID != spec.ID {
			return nil, paused(ForeignFiles, "another engine has added %q, but an upsert table can have only Parquet files of rows or "+
				"position deletes that are partitioned by %s: roll that change back", e.File.Path, spec.Fields[0].Name)
		}
		f := liveFileOf(e.File, e.SequenceNumber)
		f.manifest, f.hasErrors = &m, slices.ContainsFunc(e.File.Columns, hasErrors)
		f.offsets, f.timestamps = boundsOf(e.File, offsetColumn), boundsOf(e.File, timestampColumn)
		files = append(files, f)
	}
	return files, nil
}

func liveFileOf(file iceberg.DataFile, sequence int64) LiveFile {
	f := LiveFile{Path: file.Path, Rows: file.Rows, Bytes: file.Bytes, Sequence: sequence, partition: file.Partition}
	for _, c := range file.Columns {
		if c.FieldID == deletePathID && bytes.Equal(c.Lower, c.Upper) {
			f.Target = string(c.Lower)
		}
	}
	return f
}

// upsertSpec returns the spec of all files. A position delete applies only within its spec and partition.
func (s *State) upsertSpec() (iceberg.PartitionSpec, error) {
	column, err := partitionColumn(s.Metadata.CurrentSchema(), iceberg.Identity)
	return s.Metadata.TimeSpec(column, iceberg.Identity), err
}
