package commit

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

const (
	// tailBytes usually covers a footer, and the prefixes of a small file.
	tailBytes = 32 << 10
	// Blocks of an index are read together if they are at most maxBlockGap apart, up to maxBlockRead.
	maxBlockGap, maxBlockRead = 32 << 10, 512 << 10
)

// keyIndex is the part of a data file's index that is in memory.
type keyIndex struct {
	prefixes []uint32
	// start is where the index begins in the file.
	start int64
	// keys replaces both for a file without a valid index, such as another engine's.
	keys []tabledata.KeyRow
}

func (x *keyIndex) memory() int64 {
	if x == nil {
		return 0
	}
	return int64(4*cap(x.prefixes) + tabledata.KeyRowBytes*cap(x.keys))
}

// readRange returns tabledata.ErrKeyIndex for a range outside the file.
func (t *Table) readRange(f LiveFile, from, to int64) ([]byte, error) {
	if from < 0 || from > to || to > f.Bytes {
		return nil, tabledata.ErrKeyIndex
	}
	name, err := t.objectName(f.Path)
	if err != nil {
		return nil, err
	}
	data := make([]byte, to-from)
	n, err := t.env.Bucket.Get(name, from, data)
	if err != nil {
		return nil, fmt.Errorf("read %q: %w", f.Path, err)
	}
	if n < len(data) {
		return nil, fmt.Errorf("%q is shorter than the %d bytes that its manifest records", f.Path, f.Bytes)
	}
	return data, nil
}

// readIndex reads the prefixes of a file's own index.
func (t *Table) readIndex(f LiveFile) (*keyIndex, error) {
	tailStart := max(f.Bytes-tailBytes, 0)
	tail, err := t.readRange(f, tailStart, f.Bytes)
	if err != nil {
		return nil, err
	}
	if len(tail) < tabledata.ParquetTailBytes {
		return nil, tabledata.ErrKeyIndex
	}
	end := tabledata.FooterStart(tail, f.Bytes)
	beforeFooter := func(n int64) ([]byte, error) {
		if end-n < tailStart {
			return t.readRange(f, end-n, end)
		}
		return tail[end-n-tailStart : end-tailStart], nil
	}
	trailer, err := beforeFooter(int64(tabledata.KeyIndexTrailerBytes))
	if err != nil {
		return nil, err
	}
	size, err := tabledata.KeyPrefixBytes(trailer)
	if err != nil {
		return nil, err
	}
	data, err := beforeFooter(size)
	if err != nil {
		return nil, err
	}
	x := &keyIndex{}
	t.env.Host.Tasks.Compute("table index", len(data), func() { x.prefixes, err = tabledata.ParseKeyPrefixes(data) })
	x.start = end - size - tabledata.KeyBlocksBytes(len(x.prefixes))
	return x, err
}

// buildIndex reads the key column instead.
func (u *Upserter) buildIndex(f LiveFile) (*keyIndex, error) {
	column, found := u.Schema.Column(tabledata.KeyColumn)
	if !found {
		return nil, fmt.Errorf("the table has no column %s", tabledata.KeyColumn)
	}
	x := &keyIndex{}
	err := u.Table.scan(f, iceberg.Schema{Fields: []iceberg.Field{column}}, u.MaxFileBytes, func(position uint32, row tabledata.Row) error {
		if row[0].Valid {
			x.keys = append(x.keys, u.Keys.Hash(row[0].Bytes).At(position))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	u.Table.env.Host.Tasks.Compute("table index", len(x.keys), func() { tabledata.SortKeyRows(x.keys) })
	u.Cache.add(f.Path, cachedFile{index: x})
	return x, nil
}

func (u *Upserter) indexOf(f LiveFile) (*keyIndex, error) {
	if x := u.Cache.files[f.Path].index; x != nil {
		return x, nil
	}
	x, err := u.Table.readIndex(f)
	if errors.Is(err, tabledata.ErrKeyIndex) {
		return u.buildIndex(f)
	}
	if err == nil {
		u.Cache.add(f.Path, cachedFile{index: x})
	}
	return x, err
}

// matchPrefixes visits the pairs of a key and an entry with the same prefix, in the order of the entries. Both are
// sorted, and each skips ahead in growing steps, so the cost follows the shorter list.
func matchPrefixes(keys []tabledata.KeyRow, entries int, prefix func(int) uint32, visit func(key, entry int)) {
	keyPrefix := func(i int) uint32 { return keys[i].Prefix }
	for k, e := 0, 0; k < len(keys) && e < entries; {
		switch want, got := keys[k].Prefix, prefix(e); {
		case got < want:
			e = skipBelow(e, entries, want, prefix)
		case got > want:
			k = skipBelow(k, len(keys), got, keyPrefix)
		default:
			for same := k; same < len(keys) && keys[same].Prefix == got; same++ {
				visit(same, e)
			}
			e++
		}
	}
}

// skipBelow returns the first index whose prefix is at least want, or n. That of from is lower.
func skipBelow(from, n int, want uint32, prefix func(int) uint32) int {
	step := 1
	for ; from+step < n && prefix(from+step) < want; step *= 2 {
		from += step
	}
	for step /= 2; step > 0; step /= 2 {
		if from+step < n && prefix(from+step) < want {
			from += step
		}
	}
	return from + 1
}

// positionsOf searches an index that is in memory.
func (x *keyIndex) positionsOf(keys []tabledata.KeyRow) (positions []uint32) {
	matchPrefixes(keys, len(x.keys), func(i int) uint32 { return x.keys[i].Prefix }, func(key, entry int) {
		if x.keys[entry].SameKey(keys[key]) {
			positions = append(positions, x.keys[entry].Position)
		}
	})
	return positions
}

// blockRead is one request for the blocks that decide whether a file has some keys.
type blockRead struct {
	file LiveFile
	// start and size locate all blocks in the file, and from and to the requested ones among them.
	start, size, from, to int64
	candidates            []keyCandidate

	positions []uint32
	corrupt   bool
}

// keyCandidate is an entry of an index that has the prefix of a key.
type keyCandidate struct{ key, entry int32 }

func (x *keyIndex) planReads(f LiveFile, keys []tabledata.KeyRow) (reads []*blockRead) {
	var last *blockRead
	matchPrefixes(keys, len(x.prefixes), func(i int) uint32 { return x.prefixes[i] }, func(key, entry int) {
		from := tabledata.KeyBlockStart(entry)
		if last == nil || from-last.to > maxBlockGap || from-last.from > maxBlockRead {
			last = &blockRead{file: f, start: x.start, size: tabledata.KeyBlocksBytes(len(x.prefixes)), from: from}
			reads = append(reads, last)
		}
		last.to = min(tabledata.KeyBlockStart(entry+tabledata.KeysPerBlock), last.size)
		last.candidates = append(last.candidates, keyCandidate{int32(key), int32(entry)})
	})
	return reads
}

func (t *Table) readBlocks(r *blockRead, keys []tabledata.KeyRow) error {
	blocks, err := t.readRange(r.file, r.start+r.from, r.start+r.to)
	if err == nil {
		t.env.Host.Tasks.Compute("table index", len(blocks), func() { err = r.resolve(blocks, keys) })
	}
	if r.corrupt = errors.Is(err, tabledata.ErrKeyIndex); r.corrupt {
		return nil
	}
	return err
}

func (r *blockRead) resolve(blocks []byte, keys []tabledata.KeyRow) error {
	for _, c := range r.candidates {
		got, err := tabledata.KeyInBlock(blocks[tabledata.KeyBlockStart(int(c.entry))-r.from:], int(c.entry))
		if err != nil {
			return err
		}
		if got.Rest == keys[c.key].Rest {
			r.positions = append(r.positions, got.Position)
		}
	}
	return nil
}

// findRows returns the rows that have one of some sorted keys, including deleted ones.
func (u *Upserter) findRows(keys []tabledata.KeyRow) (Positions, error) {
	found := Positions{}
	var reads []*blockRead
	for _, f := range u.Files.Data {
		x, err := u.indexOf(f)
		if err != nil {
			return nil, err
		}
		u.Table.env.Host.Tasks.Compute("table index", len(keys), func() {
			found[f.Path], reads = x.positionsOf(keys), append(reads, x.planReads(f, keys)...)
		})
	}
	if err := u.Each(len(reads), func(i int) error { return u.Table.readBlocks(reads[i], keys) }); err != nil {
		return nil, err
	}
	var rebuilt []string
	for _, r := range reads {
		if r.corrupt && !slices.Contains(rebuilt, r.file.Path) {
			x, err := u.buildIndex(r.file)
			if err != nil {
				return nil, err
			}
			r.positions, rebuilt = x.positionsOf(keys), append(rebuilt, r.file.Path)
		}
		found[r.file.Path] = append(found[r.file.Path], r.positions...)
	}
	found.normalize()
	return found, nil
}
