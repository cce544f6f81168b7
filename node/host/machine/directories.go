package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"millrace/internal/system/osfile"
	"millrace/node/host"
)

// sampledDirectories is how many of the directories without a handle one call of verifySample checks. There is one for
// each partition, so checking all would be too slow.
const sampledDirectories = 16

// fileID identifies a file or directory, whatever its path.
type fileID struct {
	device, inode uint64
	isDir         bool
}

// directory is what a path led to when the disk first listed or created it.
type directory struct {
	path string
	id   fileID
	// handle is open for the root and the directories in it. Their inode numbers can then neither change nor be reused.
	handle *os.File
	// stableInode is set if the inode number is reliable. Otherwise only the device is compared.
	stableInode bool
}

// directories detects that a path no longer leads to the directory that it did.
//
// An operation on a name verifies the directories above it afterwards, so a change cannot slip in between the check and the
// operation. One that modifies a directory also verifies them beforehand, to leave the other directory alone. Reads and
// writes of open files need no check.
type directories struct {
	mu sync.RWMutex
	// held are the directories with a handle, and others the rest, by path.
	held, others map[string]*directory

	// locked is set once the disk has taken a lock, which only the owner of a directory does.
	locked atomic.Bool
	// changed is the first change. It is final: an operation may have been applied to the other directory.
	changed   atomic.Pointer[error]
	reporting sync.Once
}

func (ds *directories) find(path string) *directory {
	ds.mu.RLock()
	defer ds.mu.RUnlock()
	if known := ds.held[path]; known != nil {
		return known
	}
	return ds.others[path]
}

// add records a directory, unless another task has been faster.
func (ds *directories) add(dir *directory) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.held == nil {
		ds.held, ds.others = map[string]*directory{}, map[string]*directory{}
	}
	switch {
	case ds.held[dir.path] != nil || ds.others[dir.path] != nil:
		dir.close()
	case dir.handle != nil:
		ds.held[dir.path] = dir
	default:
		ds.others[dir.path] = dir
	}
}

// take removes and returns the record of a path, or nil.
func (ds *directories) take(path string) *directory {
	known := ds.find(path)
	if known == nil {
		return nil
	}
	ds.mu.Lock()
	defer ds.mu.Unlock()
	delete(ds.held, path)
	delete(ds.others, path)
	return known
}

func (ds *directories) close() {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	for _, dir := range ds.held {
		dir.close()
	}
	ds.held, ds.others = nil, nil
}

func (dir *directory) close() {
	if dir != nil && dir.handle != nil {
		_ = dir.handle.Close() // nothing was written through it
	}
}

// is reports whether id is this directory's.
func (dir *directory) is(id fileID) bool {
	if id == dir.id {
		return true
	}
	if dir.handle == nil {
		return !dir.stableInode && id.isDir && id.device == dir.id.device
	}
	// Some network and overlay file systems renumber a directory that is open.
	current, err := identifyOpen(dir.handle)
	return err == nil && id == current
}

// remember records which directory a path leads to, unless that is known. It refuses one with a changeNote.
func (d *disk) remember(path string) (err error) {
	path, root := filepath.Clean(path), filepath.Clean(d.root)
	if d.directories.find(path) != nil {
		return nil
	}
	if err := refuseNoted(path); err != nil {
		return err
	}
	dir := &directory{path: path}
	if path == root || filepath.Dir(path) == root {
		err = d.hold(dir)
	} else {
		dir.id, err = identify(path)
	}
	if err != nil || !dir.id.isDir {
		dir.close()
		return err
	}
	dir.stableInode = dir.handle != nil || hasStableInodes(path)
	d.directories.add(dir)
	return nil
}

// hold opens a directory, and identifies it by its handle.
func (d *disk) hold(dir *directory) error {
	err := d.spares.must(func() (err error) {
		dir.handle, err = osfile.Open(dir.path, os.O_RDONLY, 0)
		return err
	})
	if err == nil {
		dir.id, err = identifyOpen(dir.handle)
	}
	return err
}

// verify checks the directories from the root down to each path.
func (d *disk) verify(paths ...string) error {
	if err := d.directories.changed.Load(); err != nil {
		return *err
	}
	for _, path := range paths {
		if parent := filepath.Dir(path); path != filepath.Clean(d.root) && parent != path {
			if err := d.verify(parent); err != nil {
				return err
			}
		}
		if err := d.verifyDirectory(d.directories.find(path)); err != nil {
			return err
		}
	}
	return nil
}

func (d *disk) verifyDirectory(dir *directory) error {
	if dir == nil {
		return nil
	}
	id, err := identify(dir.path)
	if err == nil && dir.is(id) {
		return nil
	}
	if d.directories.find(dir.path) != dir {
		return nil // the disk itself has removed it meanwhile
	}
	if err != nil && !isGone(err) {
		return translate(err)
	}
	return d.reportChange(dir)
}

func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) }

// verifySample checks the directories with a handle, and some of the others. It returns only host.ErrDirectoryChanged:
// other errors are left to the operations that need the directory.
func (d *disk) verifySample() error {
	ds := &d.directories
	ds.mu.RLock()
	paths := slices.Sorted(maps.Keys(ds.held))
	for path := range ds.others { // each iteration begins at a random entry
		if len(paths) == len(ds.held)+sampledDirectories {
			break
		}
		paths = append(paths, path)
	}
	ds.mu.RUnlock()
	for _, path := range paths {
		if err := d.verify(path); errors.Is(err, host.ErrDirectoryChanged) {
			return err
		}
	}
	return nil
}

// verified returns the result of an operation on paths, unless it may have been applied to another directory. A file that
// is missing there must not pass for one that is lost.
func (d *disk) verified(result error, paths ...string) error {
	if err := d.verify(paths...); err != nil {
		return err
	}
	return translate(result)
}

// modify runs an operation that changes the directories of paths.
func (d *disk) modify(operation func() error, paths ...string) error {
	if err := d.verify(paths...); err != nil {
		return err
	}
	return d.verified(operation(), paths...)
}

// verifyCreated checks that a new file is in the right directory, even if that was only away while the file was created.
func (d *disk) verifyCreated(f *os.File, path string) error {
	parent := d.directories.find(filepath.Dir(path))
	if parent == nil || !parent.stableInode {
		return d.verify(path)
	}
	created, err := identifyOpen(f)
	if err != nil {
		return translate(err)
	}
	named, err := d.identifyInOriginal(path)
	if err != nil && !isGone(err) {
		return translate(err)
	}
	if err := d.verify(path); err != nil {
		return err
	}
	if named != created {
		return d.reportChange(parent)
	}
	return nil
}

// identifyInOriginal resolves a path from the nearest directory with a handle, whatever that directory's own path leads to.
func (d *disk) identifyInOriginal(path string) (fileID, error) {
	for above := filepath.Dir(path); above != filepath.Dir(above); above = filepath.Dir(above) {
		if dir := d.directories.find(above); dir != nil && dir.handle != nil {
			return identifyAt(dir.handle, strings.TrimPrefix(path, above+string(filepath.Separator)))
		}
	}
	return identify(path)
}

// reportChange records that a path has changed, and returns the error for all further operations.
func (d *disk) reportChange(dir *directory) error {
	ds := &d.directories
	ds.reporting.Do(func() {
		device, err := nearestDevice(dir.path)
		remounted := err == nil && device != dir.id.device
		cause := "was renamed, replaced or deleted, or a link in its path has changed: put the original directory back"
		if remounted {
			cause = "is now on another file system, so a volume was mounted over it or detached, or a link has changed: " +
				"unless the broker had started without its real volume, unmount the new volume, mount the detached one again, or restore the link"
		}
		change := fmt.Errorf("%w: %s %s, and start the broker; the acknowledged records are in the original directory, "+
			"so delete none of its files (see docs/disks.md)", host.ErrDirectoryChanged, dir.path, cause)
		// A WAL directory needs no note, because the data directory knows which WAL is its own.
		if ds.locked.Load() && !d.isWAL {
			leaveNote(dir, remounted, change)
		}
		ds.changed.Store(&change)
	})
	return *ds.changed.Load()
}
