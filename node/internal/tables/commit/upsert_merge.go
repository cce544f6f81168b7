package commit

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/host"
)

// maxMergeInputs ends the search for further partitions that share a merge's commit.
const maxMergeInputs = 4 * maxMergeFiles

// firstRetry is the shortest pause before an unreadable file is tried again. A store can miss an object for a moment.
const firstRetry = 10 * time.Second

// mergeUpserts is merge for an upsert table. It drops deleted rows, and takes several partitions in one commit.
func (t *Table) mergeUpserts(s *State, memory int64, work *Work) error {
	if now := t.env.Host.Clock.Now(); now >= t.merger.fullSearch {
		last := t.merger
		t.merger = merger{fullSearch: now.Add(fullSearchInterval)}
		if last.damage != nil {
			t.merger.retryAfter = last.retryAfter
		}
	}
	if t.merger.settled == s.Metadata.CurrentSnapshotID {
		return nil
	}
	merges, err := t.planUpsertMerges(s, memory)
	if err == nil && len(merges) == 0 {
		t.merger.settled = s.Metadata.CurrentSnapshotID
		return nil
	}
	if err == nil {
		err = t.addSnapshot(s, "replace", func(d *draft) error { return d.mergePartitions(merges, memory) })
	}
	if err != nil {
		t.skipUnreadable(err)
		return err
	}
	for _, m := range merges {
		work.Merged += len(m.data) + len(m.deletes)
	}
	return nil
}

// skipUnreadable keeps one bad file from stopping all other merges. A bad delete file still stops those of its
// partition, so the file is tried again after pauses that double.
func (t *Table) skipUnreadable(err error) {
	bad, found := errors.AsType[*unreadableError](err)
	if !found {
		return
	}
	if t.merger.skipped == nil {
		t.merger.skipped = map[string]bool{}
	}
	t.merger.skipped[bad.path] = true
	if !errors.Is(err, errMergeMemory) {
		t.merger.damage = fmt.Errorf("a merge could not read a file, so queries may fail or be wrong: %w", err)
		t.merger.retryAfter = min(max(2*t.merger.retryAfter, firstRetry), fullSearchInterval)
		t.merger.fullSearch = t.env.Host.Clock.Now().Add(t.merger.retryAfter)
	}
}

func (t *Table) planUpsertMerges(s *State, memory int64) (merges []partitionMerge, _ error) {
	partitions, err := t.PartitionFiles(s)
	if err != nil {
		return nil, err
	}
	// Those with the most files go first, so that none starves.
	count := func(p int32) int { return len(partitions[p].Data) + len(partitions[p].Deletes) }
	order := slices.Sorted(maps.Keys(partitions))
	slices.SortStableFunc(order, func(a, b int32) int { return cmp.Compare(count(b), count(a)) })
	var inputs int
	var bytes int64
	for _, partition := range order {
		p := mergePlanner{table: t, state: s, files: partitions[partition], rows: map[string]int64{}, memory: memory}
		for _, f := range p.files.Data {
			p.rows[f.Path] = f.Rows
		}
		data, deletes, err := p.plan()
		if err != nil {
			return nil, err
		}
		if len(data)+len(deletes) > 0 {
			merges = append(merges, partitionMerge{partition, data, deletes, p.rows})
		}
		for _, f := range slices.Concat(data, deletes) {
			inputs++
			bytes += f.Bytes
		}
		if inputs >= maxMergeInputs || bytes >= memory/2 {
			break
		}
	}
	return merges, nil
}

// upsertMerge is the work on the files of one commit.
type upsertMerge struct {
	*draft
	memory              int64
	newData, newDeletes []iceberg.DataFile
}

func (d *draft) mergePartitions(merges []partitionMerge, memory int64) error {
	spec, err := d.state.upsertSpec()
	if err != nil {
		return err
	}
	if err := d.inherit(); err != nil {
		return err
	}
	work := &upsertMerge{draft: d, memory: memory}
	var data, deletes []LiveFile
	for _, m := range merges {
		if err := work.mergePartition(m); err != nil {
			return err
		}
		data, deletes = append(data, m.data...), append(deletes, m.deletes...)
	}
	for _, files := range [][]LiveFile{data, deletes} {
		if err := d.removeLiveFiles(files); err != nil {
			return err
		}
	}
	if err := d.addDeletes(spec, work.newDeletes); err != nil {
		return err
	}
	return d.addFiles(spec, work.newData)
}

// removeLiveFiles removes files from the draft. They must be all data files, or all delete files.
func (d *draft) removeLiveFiles(files []LiveFile) error {
	if len(files) == 0 {
		return nil
	}
	var manifests []iceberg.ManifestFile
	removed, listed := map[string]bool{}, map[string]bool{}
	for _, f := range files {
		if !listed[f.manifest.Path] {
			manifests = append(manifests, *f.manifest)
		}
		removed[f.Path], listed[f.manifest.Path] = true, true
	}
	return d.rewriteManifests(manifests, removed)
}

func (u *upsertMerge) mergePartition(m partitionMerge) error {
	deleted := Positions{}
	for _, f := range m.deletes {
		positions, err := u.table.readDeletes(f, u.memory/2)
		if err != nil {
			return unreadableIfMissing(f, err)
		}
		for _, path := range positions.paths() {
			if _, live := m.rows[path]; live {
				deleted[path] = append(deleted[path], positions[path]...)
			}
		}
	}
	u.table.env.Host.Tasks.Compute("table merge", len(m.deletes), deleted.normalize)
	if err := u.copyLiveRows(m, deleted); err != nil {
		return err
	}
	for _, f := range m.data {
		delete(deleted, f.Path)
	}
	for _, path := range deleted.paths() {
		if int64(len(deleted[path])) < ownDeletes(m.rows[path]) {
			continue
		}
		if err := u.putDeletes(m.partition, Positions{path: deleted[path]}); err != nil {
			return err
		}
		delete(deleted, path)
	}
	return u.putDeletes(m.partition, deleted)
}

func unreadableIfMissing(f LiveFile, err error) error {
	if errors.Is(err, host.ErrNotExist) || errors.Is(err, host.ErrArchived) {
		return &unreadableError{f.Path, err}
	}
	return err
}

func (u *upsertMerge) putDeletes(partition int32, positions Positions) error {
	if len(positions) == 0 {
		return nil
	}
	data, file, err := u.table.encodeDeletes(positions)
	if err != nil {
		return err
	}
	file.Partition = partition
	file.Path, err = u.put("data", "-deletes.parquet", data)
	u.newDeletes = append(u.newDeletes, file)
	return err
}

// copyLiveRows writes one data file with an index, unless no row is left.
func (u *upsertMerge) copyLiveRows(m partitionMerge, deleted Positions) error {
	w, err := u.table.env.Files.NewWriter(u.schema)
	if err != nil {
		return err
	}
	keyAt, identity := tabledata.ColumnIndex(u.schema, tabledata.KeyColumn), u.position.KeyIdentity()
	memory := u.memory + w.Memory()
	var keys []tabledata.KeyRow
	var rows uint32
	for _, f := range m.data {
		gone := deleted[f.Path]
		err := u.table.scan(f, u.schema, f.Bytes, func(position uint32, row tabledata.Row) error {
			if len(gone) > 0 && gone[0] == position {
				gone = gone[1:]
				return nil
			}
			if row[keyAt].Valid {
				keys = append(keys, identity.Hash(row[keyAt].Bytes).At(rows))
			}
			rows++
			if rows%64 == 0 && w.Memory() > memory-f.Bytes {
				return fmt.Errorf("%w than %d bytes", errMergeMemory, memory)
			}
			return w.Write(row)
		})
		if err != nil {
			return unreadableIfMissing(f, err)
		}
	}
	if rows == 0 {
		return nil
	}
	var data []byte
	var file iceberg.DataFile
	u.table.env.Host.Tasks.Compute("table merge", int(w.Memory()), func() {
		if data, file, err = w.Finish(); err == nil {
			tabledata.SortKeyRows(keys)
			data = tabledata.WithKeyIndex(data, keys)
		}
	})
	if err != nil {
		return err
	}
	file.Partition, file.Bytes = m.partition, int64(len(data))
	file.Path, err = u.put("data", "-merged.parquet", data)
	u.newData = append(u.newData, file)
	return err
}
