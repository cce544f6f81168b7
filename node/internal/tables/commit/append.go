package commit

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// Change is what Append commits atomically.
type Change struct {
	// Batches continue the position, in order.
	Batches []Batch
	// RowCounts and KeyFormats are added to those of the position.
	RowCounts
	KeyFormats []tabledata.KeyFormat
	// Schema replaces the current one, unless it is nil. New fields need ids above Metadata.LastColumnID.
	Schema     *iceberg.Schema
	Properties map[string]string
	// Partitioning is the unit of the files' Partition: iceberg.Day, iceberg.Hour, iceberg.Identity for the
	// topic's partition, or empty for the table's current one.
	Partitioning string
	// Chosen, if not nil, takes the place of Partitioning.
	Chosen *Partitioning
	// Mode must be that of the position, unless the table has no records yet.
	Mode Mode
}

// Append adds a snapshot, unless the change is empty. It takes over the files whatever the outcome: the caller must
// neither delete them nor offer them again. After an error the commit may still take effect.
func (t *Table) Append(s *State, c Change) error {
	var files, deletes []iceberg.DataFile
	for _, b := range c.Batches {
		files, deletes = append(files, b.Files...), append(deletes, b.Deletes...)
	}
	all := slices.Concat(files, deletes)
	position, err := s.Position.Advance(c.Batches...)
	err = cmp.Or(err, s.CheckMode(c.Mode))
	if err != nil || s.used {
		t.Discard(s, all)
		return cmp.Or(err, errUsed)
	}
	if len(all) == 0 && c.Schema == nil && len(c.Properties)+len(c.KeyFormats) == 0 && slices.Equal(position.Offsets, s.Position.Offsets) {
		return nil
	}
	operation := "append"
	truncated := truncatedPartitions(c.Batches)
	if len(deletes)+len(truncated) > 0 {
		operation = "overwrite" // other engines' rewrites look for conflicting deletes only in such snapshots
	}
	return t.addSnapshot(s, operation, func(d *draft) error {
		d.objects = t.claim(s, all)
		if len(d.objects) != len(all) {
			return fmt.Errorf("a data file is offered twice, or its URL does not start with %s", t.url(s.DataPrefix()))
		}
		d.position = position
		d.position.Mode = c.Mode
		d.addCounts(c.RowCounts, len(truncated) > 0)
		d.addKeyFormats(c.KeyFormats)
		d.setColumns(c.Schema, c.Properties)
		spec, err := d.specFor(c)
		if err != nil {
			return err
		}
		if err := d.inherit(); err != nil {
			return err
		}
		if len(truncated) > 0 {
			err = d.emptyPartitions(truncated)
		} else {
			err = d.mergeManifests()
		}
		if err != nil {
			return err
		}
		if err := d.addDeletes(spec, deletes); err != nil {
			return err
		}
		return d.addFiles(spec, files)
	})
}

// addCounts starts again after a truncation. Only a table with one partition continues after one.
func (d *draft) addCounts(change RowCounts, truncated bool) {
	counts := &d.position.RowCounts
	if truncated {
		*counts = RowCounts{}
	}
	counts.Add(change)
	// Another engine may have added the error rows that were replaced.
	counts.ErrorRows, counts.IncompleteRows = max(counts.ErrorRows, 0), max(counts.IncompleteRows, 0)
}

func (d *draft) addKeyFormats(formats []tabledata.KeyFormat) {
	for _, f := range formats {
		if !slices.ContainsFunc(d.position.KeyFormats, f.Same) {
			d.position.KeyFormats = append(slices.Clip(d.position.KeyFormats), f)
			d.properties[keyFormatsKey] = jsonText(d.position.KeyFormats)
		}
	}
}

func truncatedPartitions(batches []Batch) (partitions []int32) {
	for _, b := range batches {
		for _, r := range b.Ranges {
			if r.Truncated > 0 {
				partitions = append(partitions, r.Partition)
			}
		}
	}
	return partitions
}

// emptyPartitions removes the inherited files of some partitions of an upsert table.
func (d *draft) emptyPartitions(partitions []int32) error {
	files, err := d.table.PartitionFiles(d.state)
	if err != nil {
		return err
	}
	var data, deletes []LiveFile
	for _, p := range partitions {
		data, deletes = append(data, files[p].Data...), append(deletes, files[p].Deletes...)
	}
	if err := d.removeLiveFiles(data); err != nil {
		return err
	}
	return d.removeLiveFiles(deletes)
}

// RebuildTagPrefix, with a sequence number, names the tag that keeps the rows from before a rebuild.
const RebuildTagPrefix = "millrace_before_rebuild_"

// Rebuild is a request to empty a table, so that it is filled from the log again.
type Rebuild struct {
	// ID makes the request idempotent: nothing happens if the table's last rebuild had it.
	ID string
	// TakeOver accepts a table of another cluster, which then pauses.
	TakeOver bool
	// Columns, if not nil, returns the schema to start again with, and properties to set.
	Columns func(*iceberg.Metadata) (iceberg.Schema, map[string]string)
	// Start is the position to start again at, usually zero. Its KeyFormats must be the table's present ones, or none.
	Start Position
}

// Rebuild commits an empty snapshot, and tags the old head so that it does not expire. It
// needs no position and reads no file, so it works on a paused table.
func (t *Table) Rebuild(r Rebuild) error {
	if r.ID == "" {
		return errors.New("a rebuild needs an id")
	}
	s, err := t.loadOwned(r.TakeOver)
	if err != nil {
		return err
	}
	m := s.Metadata
	if m.Properties[RebuildKey] == r.ID && m.Properties[OwnerKey] == t.source.Owner {
		return nil
	}
	t.merger = merger{}
	return t.addSnapshot(s, "delete", func(d *draft) error {
		if r.Columns != nil {
			schema, properties := r.Columns(m)
			d.setColumns(&schema, properties)
		}
		d.position = r.Start
		d.position.TopicID = t.source.TopicID
		d.properties[OwnerKey], d.properties[RebuildKey] = t.source.Owner, r.ID
		if m.Properties[rowsExpiredKey] != "" {
			d.update(iceberg.RemoveProperties{rowsExpiredKey})
		}
		if head, exists := m.Head(); exists {
			d.update(iceberg.SetRef{Name: fmt.Sprint(RebuildTagPrefix, d.snapshot.SequenceNumber), Ref: iceberg.Ref{SnapshotID: head.ID, Type: iceberg.Tag}})
		}
		return nil
	})
}
