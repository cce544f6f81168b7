package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Main is the branch that readers see by default.
const Main = "main"

// The types of a Ref.
const (
	Branch = "branch"
	Tag    = "tag"
)

// Metadata is the content of a table's metadata file. In this package the snapshot id 0 means no snapshot.
type Metadata struct {
	FormatVersion      int                `json:"format-version"`
	UUID               string             `json:"table-uuid"`
	Location           string             `json:"location"`
	LastSequenceNumber int64              `json:"last-sequence-number"`
	LastUpdatedMs      int64              `json:"last-updated-ms"`
	LastColumnID       int                `json:"last-column-id"`
	Schemas            []Schema           `json:"schemas"`
	CurrentSchemaID    int                `json:"current-schema-id"`
	Specs              []PartitionSpec    `json:"partition-specs"`
	DefaultSpecID      int                `json:"default-spec-id"`
	LastPartitionID    int                `json:"last-partition-id"`
	SortOrders         json.RawMessage    `json:"sort-orders"`
	DefaultSortOrderID int                `json:"default-sort-order-id"`
	Properties         map[string]string  `json:"properties"`
	CurrentSnapshotID  int64              `json:"current-snapshot-id,omitempty"`
	Refs               map[string]Ref     `json:"refs"`
	Snapshots          []Snapshot         `json:"snapshots"`
	SnapshotLog        []SnapshotLogEntry `json:"snapshot-log"`
	MetadataLog        []MetadataLogEntry `json:"metadata-log"`
}

// Snapshot is the set of files after one commit.
type Snapshot struct {
	ID             int64  `json:"snapshot-id"`
	ParentID       int64  `json:"parent-snapshot-id,omitempty"`
	SequenceNumber int64  `json:"sequence-number"`
	TimestampMs    int64  `json:"timestamp-ms"`
	ManifestList   string `json:"manifest-list"`
	// Summary must have "operation": append, replace, overwrite or delete.
	Summary  map[string]string `json:"summary"`
	SchemaID int               `json:"schema-id"`
}

// Ref is a branch or a tag, with its retention settings.
type Ref struct {
	SnapshotID         int64  `json:"snapshot-id"`
	Type               string `json:"type"`
	MinSnapshotsToKeep int    `json:"min-snapshots-to-keep,omitempty"`
	MaxSnapshotAgeMs   int64  `json:"max-snapshot-age-ms,omitempty"`
	MaxRefAgeMs        int64  `json:"max-ref-age-ms,omitempty"`
}

// SnapshotLogEntry records when a snapshot became the head of Main.
type SnapshotLogEntry struct {
	SnapshotID  int64 `json:"snapshot-id"`
	TimestampMs int64 `json:"timestamp-ms"`
}

// MetadataLogEntry names an earlier metadata file.
type MetadataLogEntry struct {
	File        string `json:"metadata-file"`
	TimestampMs int64  `json:"timestamp-ms"`
}

// NewMetadata returns an empty table. Like other catalogs, it renumbers the fields.
func NewMetadata(def Definition, uuid string, nowMs int64) (*Metadata, error) {
	if err := checkUnique(def.Schema.Fields, map[int]bool{}); err != nil {
		return nil, err
	}
	ids := map[int]int{}
	schema := Schema{Fields: renumber(def.Schema.Fields, ids)}
	spec := PartitionSpec{Fields: []PartitionField{}}
	for i, f := range def.Spec.Fields {
		if f.SourceID, f.FieldID = ids[f.SourceID], FirstPartitionFieldID+i; f.SourceID == 0 {
			return nil, fmt.Errorf("partition field %q has no source column", f.Name)
		}
		spec.Fields = append(spec.Fields, f)
	}
	m := (&Metadata{
		FormatVersion: 2, UUID: uuid, Location: def.Location, LastUpdatedMs: nowMs, Properties: def.Properties,
		Schemas: []Schema{schema}, LastColumnID: len(ids),
		Specs: []PartitionSpec{spec}, LastPartitionID: FirstPartitionFieldID + len(spec.Fields) - 1,
		SortOrders: json.RawMessage(`[{"order-id":0,"fields":[]}]`),
	}).clone()
	delete(m.Properties, "format-version")
	return m, m.check()
}

// ParseMetadata reads a metadata file, which json.Marshal writes.
func ParseMetadata(data []byte) (*Metadata, error) {
	m := new(Metadata)
	if err := m.UnmarshalJSON(data); err != nil {
		return nil, err
	}
	return m, nil
}

// UnmarshalJSON refuses other format versions, and metadata that lacks its current schema, spec or snapshot.
func (m *Metadata) UnmarshalJSON(data []byte) error {
	type plain Metadata
	var read Metadata
	if err := json.Unmarshal(data, (*plain)(&read)); err != nil {
		return fmt.Errorf("invalid table metadata: %w", err)
	}
	*m = *read.clone()
	// Java writes -1 for no snapshot, and refs are optional.
	if m.CurrentSnapshotID == -1 {
		m.CurrentSnapshotID = 0
	}
	if _, ok := m.Refs[Main]; !ok && m.CurrentSnapshotID != 0 {
		m.Refs[Main] = Ref{SnapshotID: m.CurrentSnapshotID, Type: Branch}
	}
	return m.check()
}

func (m *Metadata) check() error {
	_, hasSchema := m.Schema(m.CurrentSchemaID)
	_, hasSpec := m.Spec(m.DefaultSpecID)
	switch {
	case m.FormatVersion != 2:
		return fmt.Errorf("the table has format version %d, and only version 2 is supported", m.FormatVersion)
	case m.UUID == "" || m.Location == "":
		return errors.New("the table has no UUID or no location")
	case !hasSchema:
		return fmt.Errorf("the table's current schema %d does not exist", m.CurrentSchemaID)
	case !hasSpec:
		return fmt.Errorf("the table's default partition spec %d does not exist", m.DefaultSpecID)
	case m.Refs[Main].SnapshotID != m.CurrentSnapshotID:
		return fmt.Errorf("the table's current snapshot is %d, but main is at %d", m.CurrentSnapshotID, m.Refs[Main].SnapshotID)
	}
	if _, ok := m.Head(); !ok && m.CurrentSnapshotID != 0 {
		return fmt.Errorf("the table's current snapshot %d does not exist", m.CurrentSnapshotID)
	}
	return nil
}

// clone copies the collections, but not their elements. None is nil afterwards, since readers refuse null.
func (m *Metadata) clone() *Metadata {
	c := *m
	c.Schemas, c.Specs = slices.Clone(m.Schemas), slices.Clone(m.Specs)
	c.Snapshots = append([]Snapshot{}, m.Snapshots...)
	c.SnapshotLog = append([]SnapshotLogEntry{}, m.SnapshotLog...)
	c.MetadataLog = append([]MetadataLogEntry{}, m.MetadataLog...)
	c.Properties, c.Refs = map[string]string{}, map[string]Ref{}
	maps.Copy(c.Properties, m.Properties)
	maps.Copy(c.Refs, m.Refs)
	return &c
}

// Schema returns the schema with this id.
func (m *Metadata) Schema(id int) (Schema, bool) {
	return find(m.Schemas, func(s Schema) bool { return s.ID == id })
}

// CurrentSchema returns the schema for new rows.
func (m *Metadata) CurrentSchema() Schema {
	s, _ := m.Schema(m.CurrentSchemaID)
	return s
}

// SchemaIDFor returns the id that AddSchema assigns: that of an equal schema, or else the next one.
func (m *Metadata) SchemaIDFor(schema Schema) int {
	next := 0
	for _, s := range m.Schemas {
		if s.SameFields(schema) {
			return s.ID
		}
		next = max(next, s.ID+1)
	}
	return next
}

// Spec returns the partition spec with this id.
func (m *Metadata) Spec(id int) (PartitionSpec, bool) {
	return find(m.Specs, func(s PartitionSpec) bool { return s.ID == id })
}

// DefaultSpec returns the partition spec for new files.
func (m *Metadata) DefaultSpec() PartitionSpec {
	s, _ := m.Spec(m.DefaultSpecID)
	return s
}

// TimeSpec returns the spec that partitions this table by the Day or Hour of a column: an existing one, or else a new
// one with the ids that AddSpec needs.
func (m *Metadata) TimeSpec(source Field, transform string) PartitionSpec {
	spec := TimeSpec(source, transform)
	spec.Fields[0].FieldID = m.LastPartitionID + 1
	for _, s := range m.Specs {
		for _, f := range s.Fields {
			if f.SourceID == source.ID && f.Transform == transform {
				spec.Fields[0] = f
			}
		}
	}
	spec.ID = m.specIDFor(spec)
	return spec
}

func (m *Metadata) specIDFor(spec PartitionSpec) int {
	next := 0
	for _, s := range m.Specs {
		if slices.Equal(s.Fields, spec.Fields) {
			return s.ID
		}
		next = max(next, s.ID+1)
	}
	return next
}

// SourceIDs returns the fields that the default sort order or any partition spec refers to. A catalog refuses to drop them.
func (m *Metadata) SourceIDs() (ids []int) {
	var orders []struct {
		ID     int `json:"order-id"`
		Fields []PartitionField
	}
	_ = json.Unmarshal(m.SortOrders, &orders) // the catalog has checked them
	specs := slices.Clone(m.Specs)
	for _, order := range orders {
		if order.ID == m.DefaultSortOrderID {
			specs = append(specs, PartitionSpec{Fields: order.Fields})
		}
	}
	for _, spec := range specs {
		for _, f := range spec.Fields {
			ids = append(ids, f.SourceID)
		}
	}
	return ids
}

// Snapshot returns the snapshot with this id, unless it has expired.
func (m *Metadata) Snapshot(id int64) (Snapshot, bool) {
	return find(m.Snapshots, func(s Snapshot) bool { return s.ID == id })
}

// Head returns the current snapshot of Main.
func (m *Metadata) Head() (Snapshot, bool) { return m.Snapshot(m.CurrentSnapshotID) }

// Ancestors returns a snapshot and its ancestors, newest first, up to the first that has expired.
func (m *Metadata) Ancestors(id int64) []Snapshot {
	byID := make(map[int64]Snapshot, len(m.Snapshots))
	for _, s := range m.Snapshots {
		byID[s.ID] = s
	}
	var chain []Snapshot
	for s, ok := byID[id]; ok; s, ok = byID[s.ParentID] {
		chain = append(chain, s)
		delete(byID, s.ID) // corrupt metadata may have a cycle
	}
	return chain
}
