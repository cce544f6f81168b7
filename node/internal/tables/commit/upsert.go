package commit

import (
	"math"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// uncommitted is the sequence number of the files that the next commit adds.
const uncommitted = math.MaxInt64

// KeyChanges has the keys of some records of one partition, in their order.
type KeyChanges struct {
	// keys has twice the number of rows before each record as its Position, plus 1 if it has a row. That sorts as the
	// records do, except among deletes in a row, whose order does not matter.
	keys []tabledata.KeyRow
	rows uint32
	// errors are the rows with a kafka_error.
	errors []errorRow
}

// Add records that the next row of the data file has a key, or with hasRow false that the key is deleted.
// It returns the hash of a key that is not null.
func (c *KeyChanges) Add(identity *tabledata.KeyIdentity, key []byte, hasRow bool) (hash tabledata.KeyHash) {
	order := 2 * c.rows
	if hasRow {
		order++
		c.rows++
	}
	if key != nil {
		hash = identity.Hash(key)
		c.keys = append(c.keys, hash.At(order))
	}
	return hash
}

// Memory includes the index that the data file gets.
func (c *KeyChanges) Memory() int64 { return tabledata.KeyRowBytes * int64(len(c.keys)) }

// resolve returns each key once, the rows that remain, and those that a later record replaces or deletes.
func (c *KeyChanges) resolve() (keys, latest []tabledata.KeyRow, superseded []uint32) {
	tabledata.SortKeyRows(c.keys)
	keys, latest = c.keys[:0], make([]tabledata.KeyRow, 0, c.rows)
	for i, k := range c.keys {
		hasRow, last := k.Position%2 == 1, i+1 == len(c.keys) || !k.SameKey(c.keys[i+1])
		k.Position /= 2
		if last {
			keys = append(keys, k)
		}
		if hasRow && last {
			latest = append(latest, k)
		} else if hasRow {
			superseded = append(superseded, k.Position)
		}
	}
	return keys, latest, superseded
}

// Upserter finds rows in one partition of an upsert table. It reads the bucket, and never the catalog.
type Upserter struct {
	Table  *Table
	Keys   tabledata.KeyIdentity
	Schema iceberg.Schema
	// Files are those of the head. Apply adds its own.
	Files PartitionFiles
	Cache *FileCache
	// MaxFileBytes limits the files that are read whole.
	MaxFileBytes int64
	// Each calls do for 0 to n-1, possibly concurrently, until one call fails.
	Each func(n int, do func(i int) error) error
	// Replaced, if not nil, is lowered by the error rows that Apply deletes.
	Replaced *RowCounts
}

// Upload is a file that is not in the bucket yet. It has no Data if the file is not needed.
type Upload struct {
	iceberg.DataFile
	Data []byte
}

// Apply adds the index to the data file of some changes, and fills in the file that deletes all rows which they replace.
// Both come with their paths. The caller must not use the Upserter again unless it commits them.
func (u *Upserter) Apply(changes *KeyChanges, rows, deletes *Upload) error {
	u.Cache.retain(u.Files)
	var keys, latest []tabledata.KeyRow
	var superseded []uint32
	u.Table.env.Host.Tasks.Compute("table index", len(changes.keys), func() { keys, latest, superseded = changes.resolve() })
	replaced, err := u.findLiveRows(keys)
	if err != nil {
		return err
	}
	if err := u.subtractErrors(replaced, changes, superseded); err != nil {
		return err
	}
	if rows.Data != nil {
		if len(changes.errors) > 0 {
			u.Files.WithErrors = append(u.Files.WithErrors, rows.Path)
		}
		u.addData(rows, latest)
		replaced[rows.Path] = superseded
	}
	replaced.normalize()
	if len(replaced) == 0 {
		return nil
	}
	data, file, err := u.Table.encodeDeletes(replaced)
	if err != nil {
		return err
	}
	file.Path, file.Partition = deletes.Path, deletes.Partition
	*deletes = Upload{file, data}
	u.Files.Deletes = append(u.Files.Deletes, liveFileOf(file, uncommitted))
	u.Cache.add(file.Path, cachedFile{positions: replaced})
	return nil
}

func (u *Upserter) addData(rows *Upload, keys []tabledata.KeyRow) {
	x := &keyIndex{start: tabledata.FooterStart(rows.Data, rows.Bytes), prefixes: make([]uint32, len(keys))}
	u.Table.env.Host.Tasks.Compute("table index", len(rows.Data), func() {
		for i, k := range keys {
			x.prefixes[i] = k.Prefix
		}
		rows.Data = tabledata.WithKeyIndex(rows.Data, keys)
	})
	rows.Bytes = int64(len(rows.Data))
	u.Files.Data = append(u.Files.Data, liveFileOf(rows.DataFile, uncommitted))
	u.Cache.add(rows.Path, cachedFile{index: x})
}

// findLiveRows takes sorted keys.
func (u *Upserter) findLiveRows(keys []tabledata.KeyRow) (Positions, error) {
	rows, err := u.findRows(keys)
	if err != nil {
		return nil, err
	}
	return rows, u.dropDeleted(rows)
}

// dropDeleted leaves the rows that are live. No row is deleted twice, so a snapshot's counters give the table's rows.
func (u *Upserter) dropDeleted(rows Positions) error {
	data := slices.DeleteFunc(slices.Clone(u.Files.Data), func(f LiveFile) bool { return len(rows[f.Path]) == 0 })
	for _, f := range u.Files.deletesOf(data) {
		deleted, err := u.positionsIn(f)
		if err != nil {
			return err
		}
		u.Table.env.Host.Tasks.Compute("table deletes", len(data), func() {
			for _, path := range deleted.paths() {
				gone := deleted[path]
				rows[path] = slices.DeleteFunc(rows[path], func(position uint32) bool { return containsSorted(gone, position) })
			}
		})
	}
	return nil
}

func containsSorted(positions []uint32, position uint32) bool {
	_, found := slices.BinarySearch(positions, position)
	return found
}

func (u *Upserter) positionsIn(deletes LiveFile) (Positions, error) {
	if p := u.Cache.files[deletes.Path].positions; p != nil {
		return p, nil
	}
	p, err := u.Table.readDeletes(deletes, u.MaxFileBytes)
	if err == nil {
		u.Cache.add(deletes.Path, cachedFile{positions: p})
	}
	return p, err
}

// Deleted returns the sorted positions of a data file's deleted rows.
func (u *Upserter) Deleted(path string) ([]uint32, error) {
	data := slices.DeleteFunc(slices.Clone(u.Files.Data), func(f LiveFile) bool { return f.Path != path })
	var positions []uint32
	for _, f := range u.Files.deletesOf(data) {
		deleted, err := u.positionsIn(f)
		if err != nil {
			return nil, err
		}
		positions = append(positions, deleted[path]...)
	}
	slices.Sort(positions)
	return slices.Compact(positions), nil
}
