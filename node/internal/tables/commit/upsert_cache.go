package commit

import (
	"maps"
	"slices"
)

// cacheOverhead estimates the memory of a map entry and its slices, without their contents.
const cacheOverhead = 128

// FileCache keeps what was read of one partition's files. A file never changes, so an entry is valid whatever happens
// to the table. It is for one task at a time, and the zero value keeps nothing.
type FileCache struct {
	// Reserve asks for memory, or returns it if bytes is negative.
	Reserve func(bytes int64) bool

	files map[string]cachedFile
	bytes int64
}

// cachedFile is a data file's index, error rows and older rows, or a delete file's positions.
type cachedFile struct {
	index     *keyIndex
	errors    []errorRow
	older     olderRows
	positions Positions
	bytes     int64
}

// Bytes returns the memory that the cache has reserved.
func (c *FileCache) Bytes() int64 { return c.bytes }

func (c *FileCache) add(path string, f cachedFile) {
	c.remove(path)
	f.bytes = int64(cacheOverhead+len(path)+errorRowBytes*cap(f.errors)) + f.index.memory() + f.positions.memory()
	f.bytes += int64(4 * cap(f.older.positions))
	if c.Reserve == nil || !c.Reserve(f.bytes) {
		return
	}
	if c.files == nil {
		c.files = map[string]cachedFile{}
	}
	c.files[path] = f
	c.bytes += f.bytes
}

func (c *FileCache) remove(path string) {
	if f, found := c.files[path]; found {
		delete(c.files, path)
		c.bytes -= f.bytes
		c.Reserve(-f.bytes)
	}
}

// retain removes the files that have left the table.
func (c *FileCache) retain(files PartitionFiles) {
	live := map[string]bool{}
	for _, f := range slices.Concat(files.Data, files.Deletes) {
		live[f.Path] = true
	}
	for _, path := range slices.Sorted(maps.Keys(c.files)) {
		if !live[path] {
			c.remove(path)
		}
	}
}
