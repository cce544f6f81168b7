package commit

import (
	"cmp"
	"slices"

	"millrace/internal/table/tabledata"
)

const (
	// A partition is purged once one in purgeShare of its rows is deleted, by minPurgeRows positions or minPurgeFiles files.
	purgeShare                  = 3
	minPurgeRows, minPurgeFiles = 4096, fanIn / 2
	// A merge gives a data file its own delete file for one in ownDeleteShare of its rows, and at least minOwnDeletes.
	// A later purge of that data file then rewrites few positions of others.
	ownDeleteShare, minOwnDeletes = 16, 256
	// mergedPositionBytes allows for the copies of a position during a merge.
	mergedPositionBytes = 16
)

// partitionMerge replaces files of one partition. deletes has every file with positions in data, so that none is left to
// refer to a file outside the table.
type partitionMerge struct {
	partition     int32
	data, deletes []LiveFile
	// rows has those of each data file of the partition.
	rows map[string]int64
}

// mergePlanner chooses the next merge of one partition. Each reduces its files or its deleted rows, so merging ends.
type mergePlanner struct {
	table  *Table
	state  *State
	files  PartitionFiles
	rows   map[string]int64
	memory int64
}

// mergeBytes is the size of a file with its index, which another engine's lacks.
func mergeBytes(f LiveFile) int64 { return max(f.Bytes, f.Rows*tabledata.KeyRowBytes) }

func ownDeletes(dataRows int64) int64 { return max(dataRows/ownDeleteShare, minOwnDeletes) }

func (p *mergePlanner) skipped(f LiveFile) bool { return p.table.merger.skipped[f.Path] }

func (p *mergePlanner) plan() (data, deletes []LiveFile, _ error) {
	if slices.ContainsFunc(p.files.Deletes, p.skipped) {
		return nil, nil, nil
	}
	maxPositions, target := p.memory/mergedPositionBytes, p.memory/4
	rowsOf := func(f LiveFile) int64 { return f.Rows }
	if deletes = takeFiles(p.beforeForeignRewrite(), maxPositions, rowsOf); len(deletes) > 0 {
		return nil, deletes, nil
	}
	small := slices.DeleteFunc(slices.Clone(p.files.Data), func(f LiveFile) bool { return mergeBytes(f) > target/2 || p.skipped(f) })
	data = takeFiles(fullTier(small), target, mergeBytes)
	if len(data) == 0 {
		purgeable, err := p.purgeable()
		if err != nil {
			return nil, nil, err
		}
		data = takeFiles(purgeable, target, mergeBytes)
	}
	shared := slices.DeleteFunc(slices.Clone(p.files.Deletes), func(f LiveFile) bool {
		rows, live := p.rows[f.Target]
		return live && f.Rows >= ownDeletes(rows)
	})
	if len(data) == 0 {
		shared = fullTier(shared)
	} else if deletes = p.files.deletesOf(data); sumRows(deletes) <= maxPositions {
		return data, deletes, nil
	}
	if deletes = takeFiles(shared, maxPositions, rowsOf); len(deletes) > 1 {
		return nil, deletes, nil
	}
	return nil, nil, nil
}

// beforeForeignRewrite returns the delete files that may refer to data files which another engine has replaced.
func (p *mergePlanner) beforeForeignRewrite() []LiveFile {
	var rewritten int64
	for _, f := range p.files.Data {
		if !p.table.owns(p.state, f.Path) {
			rewritten = max(rewritten, f.Sequence)
		}
	}
	return slices.DeleteFunc(slices.Clone(p.files.Deletes), func(f LiveFile) bool {
		_, live := p.rows[f.Target]
		return live || f.Sequence > rewritten
	})
}

// purgeable returns the data files with many deleted rows, the most deleted first, if the partition has many.
func (p *mergePlanner) purgeable() ([]LiveFile, error) {
	total := sumRows(p.files.Deletes)
	few := total < minPurgeRows && len(p.files.Deletes) < minPurgeFiles
	if few || total*purgeShare < sumRows(p.files.Data) {
		return nil, nil
	}
	deleted := map[string]int64{}
	for _, f := range p.files.Deletes {
		if f.Target != "" {
			deleted[f.Target] += f.Rows
			continue
		}
		positions, err := p.table.readDeletes(f, p.memory/2)
		if err != nil {
			return nil, err
		}
		for _, path := range positions.paths() {
			deleted[path] += int64(len(positions[path]))
		}
	}
	files := slices.DeleteFunc(slices.Clone(p.files.Data), func(f LiveFile) bool {
		return deleted[f.Path]*purgeShare < f.Rows || mergeBytes(f) > p.memory/2 || p.skipped(f)
	})
	slices.SortStableFunc(files, func(a, b LiveFile) int { return cmp.Compare(deleted[b.Path]*a.Rows, deleted[a.Path]*b.Rows) })
	return files, nil
}

// fullTier returns the smallest files of which fanIn have a similar number of rows. It reorders its argument.
func fullTier(files []LiveFile) []LiveFile {
	slices.SortStableFunc(files, func(a, b LiveFile) int { return cmp.Compare(a.Rows, b.Rows) })
	for start, end := 0, 0; start < len(files); start = end {
		for end < len(files) && tier(files[end].Rows) == tier(files[start].Rows) {
			end++
		}
		if end-start >= fanIn {
			return files[start:end]
		}
	}
	return nil
}

// takeFiles returns the first file, and as many of the next as a limit allows.
func takeFiles(files []LiveFile, limit int64, size func(LiveFile) int64) []LiveFile {
	for i, f := range files {
		limit -= size(f)
		if i == maxMergeFiles || (i > 0 && limit < 0) {
			return files[:i]
		}
	}
	return files
}
