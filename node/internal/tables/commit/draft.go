package commit

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/avromanifest"
)

var errUsed = errors.New("this version of the table has been used for a commit: load it again")

// draft is a commit that adds a snapshot, while its files are written.
type draft struct {
	table *Table
	state *State

	snapshot       iceberg.Snapshot
	schema         iceberg.Schema
	position       Position
	manifests      []iceberg.ManifestFile
	added, deleted Totals
	// These count position delete files, and their positions as rows.
	addedDeletes, removedDeletes Totals
	properties                   iceberg.SetProperties
	commit                       iceberg.Commit
	// objects has the URL of everything uploaded for the commit.
	objects []string
}

// addSnapshot lets build fill in a draft, and commits it. The manifests start empty.
func (t *Table) addSnapshot(s *State, operation string, build func(*draft) error) error {
	if s.used {
		return errUsed
	}
	m := s.Metadata
	d := &draft{table: t, state: s, schema: m.CurrentSchema(), position: s.Position, properties: iceberg.SetProperties{}}
	d.snapshot = iceberg.Snapshot{ID: s.nextID, ParentID: m.CurrentSnapshotID, SequenceNumber: m.LastSequenceNumber + 1}
	err := build(d)
	if err == nil {
		err = d.finish(operation)
	}
	if err != nil {
		s.used = true // its names must not be used again
		t.remember(attempt{objects: d.objects})
		return err
	}
	if err := t.send(s, d.commit); err != nil {
		t.remember(attempt{objects: d.objects, uuid: m.UUID, snapshot: d.snapshot.ID, sequence: d.snapshot.SequenceNumber})
		return err
	}
	return nil
}

// send commits on the condition that the table, its head and its schema are still those of s.
func (t *Table) send(s *State, c iceberg.Commit) error {
	s.used = true
	c.Requirements = append(c.Requirements,
		iceberg.AssertUUID{UUID: s.Metadata.UUID},
		iceberg.AssertRef{Name: iceberg.Main, SnapshotID: s.Metadata.CurrentSnapshotID},
		iceberg.AssertSchemaID{ID: s.Metadata.CurrentSchemaID},
	)
	_, err := t.env.Catalog.Commit(t.id, c, t.env.Timeout)
	return err
}

// inherit starts from the files of the head.
func (d *draft) inherit() error {
	manifests, err := d.table.headManifests(d.state)
	d.manifests = slices.DeleteFunc(manifests, func(m iceberg.ManifestFile) bool { return liveFiles(m) == 0 && m.DeletedFiles > 0 })
	return err
}

func (d *draft) put(kind, suffix string, data []byte) (url string, err error) {
	name := fmt.Sprintf("%sc%d%s", d.state.prefix(kind), len(d.objects), suffix)
	url = d.table.url(name)
	d.objects = append(d.objects, url)
	return url, d.table.env.Bucket.Upload(name, data)
}

func (d *draft) putAvro(data []byte) (url string, err error) {
	return d.put("metadata", checksumSuffix(data), data)
}

func (d *draft) addFiles(spec iceberg.PartitionSpec, files []iceberg.DataFile) error {
	var entries []iceberg.ManifestEntry
	for _, f := range files {
		f.SpecID = spec.ID
		d.added.add(f)
		entries = append(entries, iceberg.ManifestEntry{Status: iceberg.Added, File: f})
	}
	return d.addManifests(spec, entries)
}

func (d *draft) addDeletes(spec iceberg.PartitionSpec, files []iceberg.DataFile) error {
	var entries []iceberg.ManifestEntry
	for _, f := range files {
		f.SpecID = spec.ID
		d.addedDeletes.add(f)
		entries = append(entries, iceberg.ManifestEntry{Status: iceberg.Added, Content: iceberg.Deletes, File: f})
	}
	return d.addManifests(spec, entries)
}

func (d *draft) update(updates ...iceberg.Update) {
	d.commit.Updates = append(d.commit.Updates, updates...)
}

// setColumns changes the schema, unless it is nil, and the properties that describe it.
func (d *draft) setColumns(schema *iceberg.Schema, properties map[string]string) {
	maps.Copy(d.properties, properties)
	if schema == nil || schema.SameFields(d.schema) {
		return
	}
	m := d.state.Metadata
	d.schema = iceberg.Schema{ID: m.SchemaIDFor(*schema), Fields: schema.Fields}
	d.commit.Requirements = append(d.commit.Requirements, iceberg.AssertLastColumnID{ID: m.LastColumnID})
	if _, exists := m.Schema(d.schema.ID); exists {
		d.update(iceberg.SetCurrentSchema{ID: d.schema.ID})
		return
	}
	d.update(iceberg.AddSchema{Schema: d.schema, LastColumnID: m.LastColumnID}, iceberg.SetCurrentSchema{ID: iceberg.LastAdded})
}

// setPartitioning makes a spec the default, and returns it.
func (d *draft) setPartitioning(partitioning string) (iceberg.PartitionSpec, error) {
	column, err := partitionColumn(d.schema, partitioning)
	if err != nil {
		return iceberg.PartitionSpec{}, err
	}
	spec := d.state.Metadata.TimeSpec(column, partitioning)
	d.setDefaultSpec(spec)
	return spec, nil
}

func (d *draft) setDefaultSpec(spec iceberg.PartitionSpec) {
	m := d.state.Metadata
	if spec.ID == m.DefaultSpecID {
		return
	}
	d.commit.Requirements = append(d.commit.Requirements, iceberg.AssertSpecID{ID: m.DefaultSpecID}, iceberg.AssertLastPartitionID{ID: m.LastPartitionID})
	if _, exists := m.Spec(spec.ID); exists {
		d.update(iceberg.SetDefaultSpec{ID: spec.ID})
	} else {
		d.update(iceberg.AddSpec{Spec: spec}, iceberg.SetDefaultSpec{ID: iceberg.LastAdded})
	}
}

// finish uploads the manifest list and completes the request.
func (d *draft) finish(operation string) error {
	list, err := avromanifest.WriteManifestList(d.snapshot, d.manifests)
	if err != nil {
		return err
	}
	if d.snapshot.ManifestList, err = d.putAvro(list); err != nil {
		return err
	}
	m := d.state.Metadata
	d.snapshot.SchemaID = d.schema.ID
	d.snapshot.Summary = d.summary(operation)
	d.date()
	position := d.position.encode(d.snapshot.ID, d.snapshot.SequenceNumber)
	d.snapshot.Summary[OffsetsKey], d.properties[OffsetsKey] = position, position
	if gaps := jsonText(d.position.Gaps); len(d.position.Gaps) > 0 && gaps != m.Properties[GapsKey] {
		d.properties[GapsKey] = gaps
	} else if len(d.position.Gaps) == 0 && m.Properties[GapsKey] != "" {
		d.update(iceberg.RemoveProperties{GapsKey})
	}
	d.update(iceberg.AddSnapshot{Snapshot: d.snapshot}, m.SetHead(d.snapshot.ID), d.properties)
	return nil
}
