package icebergtest

import (
	"fmt"
	"maps"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/avromanifest"
	"millrace/node/host"
)

// User changes a table as Spark's procedures do. Each call is atomic, and does nothing to a table that is missing or has
// no snapshot. An error means that the table is corrupt.
type User struct {
	Reader
	Catalog *Catalog
	Table   iceberg.Identifier
}

// load returns the table and the ancestors of its head, newest first.
func (u User) load() (*iceberg.Metadata, []iceberg.Snapshot) {
	m := u.Catalog.tables[u.Table].Metadata
	if m == nil {
		return nil, nil
	}
	return m, m.Ancestors(m.CurrentSnapshotID)
}

// Update commits without requirements.
func (u User) Update(updates ...iceberg.Update) error {
	_, err := u.Catalog.Commit(u.Table, iceberg.Commit{Updates: updates}, 0)
	return err
}

// Rollback moves main back by at most n snapshots.
func (u User) Rollback(n int) error {
	m, ancestors := u.load()
	if len(ancestors) == 0 {
		return nil
	}
	return u.Update(m.SetHead(ancestors[min(n, len(ancestors)-1)].ID))
}

// Tag names the head.
func (u User) Tag(name string) error {
	_, ancestors := u.load()
	if len(ancestors) == 0 {
		return nil
	}
	return u.Update(iceberg.SetRef{Name: name, Ref: iceberg.Ref{SnapshotID: ancestors[0].ID, Type: iceberg.Tag}})
}

// Rewrite replaces all manifests of data files, and the first n data files with copies. As in Spark, the copies get the sequence
// number of the snapshot that was read, and the summary keeps nothing of the parent's. The copies lack deleted rows, and
// the delete files stay.
func (u User) Rewrite(n int) error {
	m, ancestors := u.load()
	if len(ancestors) == 0 {
		return nil
	}
	manifests, files, err := u.Scan(ancestors[0])
	if err != nil {
		return err
	}
	deleted, err := u.Deleted(files)
	if err != nil {
		return err
	}
	manifests = slices.DeleteFunc(manifests, func(m iceberg.ManifestFile) bool { return m.Content == iceberg.Data })
	files = slices.DeleteFunc(files, func(e iceberg.ManifestEntry) bool { return e.Content != iceberg.Data })
	next := m.LastSequenceNumber + 1
	bySpec := map[int][]iceberg.ManifestEntry{}
	for i, e := range files {
		e.Status = iceberg.Existing
		if i < n {
			data, file, err := u.copyFile(m.CurrentSchema(), e.File, deleted)
			if err != nil {
				return err
			}
			e.Status = iceberg.Deleted
			bySpec[e.File.SpecID] = append(bySpec[e.File.SpecID], e)
			e = iceberg.ManifestEntry{Status: iceberg.Added, SequenceNumber: ancestors[0].SequenceNumber, File: file}
			e.File.Path = fmt.Sprintf("%s/data/user-%d-%d.parquet", m.Location, next, i)
			if err := u.put(e.File.Path, data); err != nil {
				return err
			}
		}
		bySpec[e.File.SpecID] = append(bySpec[e.File.SpecID], e)
	}
	for _, id := range slices.Sorted(maps.Keys(bySpec)) {
		spec, _ := m.Spec(id)
		data, file, err := avromanifest.WriteManifest(avromanifest.Manifest{
			Path:   fmt.Sprintf("%s/metadata/user-%d-%d.avro", m.Location, next, id),
			Schema: m.CurrentSchema(), Spec: spec, SnapshotID: next, SequenceNumber: next, Entries: bySpec[id],
		})
		if err != nil {
			return err
		}
		if err := u.put(file.Path, data); err != nil {
			return err
		}
		manifests = append(manifests, file)
	}
	return u.AddSnapshot("replace", manifests)
}

// AddSnapshot commits a child of the head, whose id equals its sequence number.
func (u User) AddSnapshot(operation string, manifests []iceberg.ManifestFile) error {
	m, ancestors := u.load()
	if len(ancestors) == 0 {
		return nil
	}
	next := m.LastSequenceNumber + 1
	s := iceberg.Snapshot{
		ID: next, ParentID: m.CurrentSnapshotID, SequenceNumber: next, SchemaID: m.CurrentSchemaID, TimestampMs: u.Catalog.Wall().UnixMilli(),
		ManifestList: fmt.Sprintf("%s/metadata/user-%d.avro", m.Location, next), Summary: map[string]string{"operation": operation},
	}
	data, err := avromanifest.WriteManifestList(s, manifests)
	if err != nil {
		return err
	}
	if err := u.put(s.ManifestList, data); err != nil {
		return err
	}
	return u.Update(iceberg.AddSnapshot{Snapshot: s}, m.SetHead(s.ID))
}

// Expire keeps the last n snapshots of main and those of refs. It deletes what only the others refer to.
func (u User) Expire(n int) error {
	m, ancestors := u.load()
	if len(ancestors) == 0 {
		return nil
	}
	keep := map[int64]bool{}
	for _, s := range ancestors[:min(n, len(ancestors))] {
		keep[s.ID] = true
	}
	for _, name := range slices.Sorted(maps.Keys(m.Refs)) {
		keep[m.Refs[name].SnapshotID] = true
	}
	var kept, expired []iceberg.Snapshot
	var removal iceberg.RemoveSnapshots
	for _, s := range m.Snapshots {
		if keep[s.ID] {
			kept = append(kept, s)
		} else {
			expired, removal.IDs = append(expired, s), append(removal.IDs, s.ID)
		}
	}
	live, err := u.Reachable(kept)
	if err != nil {
		return err
	}
	old, err := u.Reachable(expired)
	if err != nil {
		return err
	}
	if err := u.Update(removal); err != nil {
		return err
	}
	for _, url := range old {
		if _, found := slices.BinarySearch(live, url); !found {
			if err := u.Bucket.Delete(u.name(url), host.Never); err != nil {
				return err
			}
		}
	}
	return nil
}

func (u User) put(url string, data []byte) error {
	return u.Bucket.Put(u.name(url), data, false, host.Never)
}
