package machine

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
)

// changes records what SyncAll must sync on the volumes that syncfs does not cover.
//
// Every change that has returned is in one of four states: its open file is marked dirty, its directory is in dirs, it has
// been written back and counted in writeBacks, or it is durable. A file is written back when it is closed, so no file needs to
// be found by its name later.
type changes struct {
	// needed is set once such a volume is in use. Until then nothing is recorded.
	needed atomic.Bool
	// syncing is held during SyncAll, so that a second call cannot return while the first syncs what it needs.
	syncing sync.Mutex
	// inheritedDurable is set once the changes of earlier processes are known to be durable. A process that was killed
	// leaves them in the page cache, and no record of which they are.
	inheritedDurable atomic.Bool
	// writeBacks counts the write-backs that have returned, and flushed, under syncing, those that are durable.
	writeBacks atomic.Int64
	flushed    int64

	mu sync.Mutex
	// files are the open files that may be written.
	files map[*file]struct{}
	// dirs are the directories in which names have changed.
	dirs map[string]struct{}
	// failed is the first error of a write-back. It is final, since a second attempt can succeed although data was lost.
	failed error
}

// fileChanges is the state of one open file.
type fileChanges struct {
	// all is nil for a read-only file, and for one that syncfs covers.
	all   *changes
	dirty atomic.Bool
	// mu is held from clearing dirty until the sync has returned.
	mu sync.Mutex
}

func (c *changes) opened(f *file) {
	f.changes.all = c
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.files == nil {
		c.files = map[*file]struct{}{}
	}
	c.files[f] = struct{}{}
}

// named records that paths were created, renamed or removed.
func (c *changes) named(paths ...string) {
	if !c.needed.Load() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.dirs == nil {
		c.dirs = map[string]struct{}{}
	}
	for _, path := range paths {
		c.dirs[filepath.Dir(path)] = struct{}{}
	}
}

// count records that a write-back has returned, and passes its result on.
func (c *changes) count(err error) error {
	c.writeBacks.Add(1)
	return err
}

// fail records an error, and returns the first one so far.
func (c *changes) fail(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed == nil {
		c.failed = err
	}
	return c.failed
}

// mark must be called after the change, or a concurrent sync could clear the mark too early.
func (c *fileChanges) mark() {
	if c.all != nil {
		c.dirty.Store(true)
	}
}

func (f *file) sync() error {
	if f.changes.all == nil {
		return syncData(f.f)
	}
	f.changes.mu.Lock()
	defer f.changes.mu.Unlock()
	wasDirty := f.changes.dirty.Swap(false)
	err := syncData(f.f)
	if err != nil && wasDirty {
		f.changes.all.fail(err)
	}
	return err
}

// writeBackIfDirty records an error for SyncAll, besides returning it.
func (f *file) writeBackIfDirty() error {
	f.changes.mu.Lock()
	defer f.changes.mu.Unlock()
	if !f.changes.dirty.Swap(false) {
		return nil
	}
	err := f.changes.all.count(writeBack(f.f))
	if err != nil && !errors.Is(err, fs.ErrClosed) {
		f.changes.all.fail(err)
	}
	return err
}

func (f *file) closing() error {
	c := f.changes.all
	if c == nil && f.bufferedDirect {
		return f.sync() // only an open handle is sure to learn of a failed write-back
	}
	if c == nil {
		return nil
	}
	err := f.writeBackIfDirty()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.files, f)
	return err
}

func syncAll(d *disk) error {
	if err := d.syncFileSystems(); err != nil {
		return err
	}
	c := &d.changes
	if !c.needed.Load() {
		return nil
	}
	c.syncing.Lock()
	defer c.syncing.Unlock()
	c.mu.Lock()
	files, dirs := slices.Collect(maps.Keys(c.files)), c.dirs
	c.dirs = nil
	c.mu.Unlock()
	writeBackAll(files)
	if !c.inheritedDurable.Load() {
		c.fail(d.writeBackTree(d.root, map[string]bool{}))
		c.inheritedDurable.Store(true)
		dirs = nil
	}
	for dir := range dirs { // one at a time, because each may need a spare file descriptor
		c.fail(d.writeBackName(dir, true))
	}
	if done := c.writeBacks.Load(); done > c.flushed {
		c.fail(d.flushDrives())
		c.flushed = done
	}
	return c.fail(nil)
}

// concurrentWriteBacks is how many files are synced at once. Syncs that overlap share a commit of the
// file system's journal, and a flush of the drive.
const concurrentWriteBacks = 16

// writeBackAll writes back the dirty ones of some files, and records any error for SyncAll.
func writeBackAll(files []*file) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(len(files), concurrentWriteBacks) {
		workers.Go(func() {
			for i := next.Add(1); i <= int64(len(files)); i = next.Add(1) {
				_ = files[i-1].writeBackIfDirty()
			}
		})
	}
	workers.Wait()
}

// writeBackName ignores a name that is gone: its removal is a change of its directory.
func (d *disk) writeBackName(path string, isDir bool) error {
	if d.coveredBySyncfs(path) {
		return nil
	}
	err := d.changes.count(d.spares.must(func() error { return writeBackPath(path, isDir) }))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// writeBackTree writes back a directory and everything in it. It follows links, because a part of the data directory may
// have been moved elsewhere. done has the directories that links lead to.
func (d *disk) writeBackTree(dir string, done map[string]bool) error {
	var entries []fs.DirEntry
	err := d.spares.must(func() (err error) {
		entries, err = os.ReadDir(dir)
		return err
	})
	for _, e := range entries {
		if err == nil && !unlisted(e) {
			err = d.writeBackEntry(filepath.Join(dir, e.Name()), e.Type(), done)
		}
	}
	if err == nil {
		err = d.writeBackName(dir, true)
	}
	if isNotOurs(err) {
		return nil
	}
	return err
}

func (d *disk) writeBackEntry(path string, mode fs.FileMode, done map[string]bool) error {
	if isLink(mode) {
		target, err := filepath.EvalSymlinks(path)
		info, statErr := os.Stat(path)
		if err != nil || statErr != nil || done[target] {
			return nil // the broker cannot have written through a broken link
		}
		done[target] = true
		mode = info.Mode()
	}
	var err error
	switch {
	case mode.IsDir():
		err = d.writeBackTree(path, done)
	case mode.IsRegular():
		err = d.writeBackName(path, false)
	}
	if isNotOurs(err) {
		return nil
	}
	return err
}

// isNotOurs reports whether an error shows that a file has no changes of a broker, such as a volume's own directories.
func isNotOurs(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
}

// cleanStop is the content of the lock file between a clean stop and the next start, which then has no inherited changes
// to sync. It need not be durable: after a power loss the page cache is empty, and either content is safe. It has the
// file's path, because a fresh copy of the directory is not durable.
func cleanStop(lock *os.File) []byte {
	path, _ := filepath.Abs(lock.Name()) // without a working directory, the name has not been opened
	return []byte("synced " + path + "\n")
}

// locked reads and clears the content of the lock file.
func (c *changes) locked(lock *os.File) {
	want := cleanStop(lock)
	content := make([]byte, len(want))
	if n, err := lock.ReadAt(content, 0); n == 0 && err == io.EOF {
		return
	}
	if lock.Truncate(0) == nil && bytes.Equal(content, want) {
		c.inheritedDurable.Store(true)
	}
}

// unlocking records a clean stop, if it is one. An error only costs the next start some syncs.
func (d *disk) unlocking(lock *os.File) {
	if d.changes.inheritedDurable.Load() && syncAll(d) == nil {
		_, _ = lock.WriteAt(cleanStop(lock), 0)
	}
}
