//go:build unix

package machine

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

// volumes are the file systems that the data directory lies on: directories and files in it may be links or mounts. One
// is known from the first time on that something on it is used.
type volumes struct {
	mu  sync.Mutex
	all []*volume
}

// volume is a file system in use.
type volume struct {
	device uint64
	// dir is a directory on it.
	dir *os.File
	traits
	direct directSupport
}

// list returns the volumes known up to here; the first one is that of the data directory itself.
func (v *volumes) list() []*volume {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.all[:len(v.all):len(v.all)]
}

func (v *volumes) close() {
	for _, known := range v.list() {
		known.dir.Close()
	}
}

func (v *volumes) find(device uint64) *volume {
	for _, known := range v.all {
		if known.device == device {
			return known
		}
	}
	return nil
}

// volumeOf is the file system of an open file, whose name leads there through whatever links.
func (d *disk) volumeOf(f *os.File, path string) (*volume, error) {
	id, err := identifyOpen(f)
	if err != nil {
		return nil, fmt.Errorf("identify the file system of %s: %w", path, err)
	}
	return d.volume(id.device, path)
}

// visit notes the file system of a directory that is used without a file being opened.
func (d *disk) visit(path string) error {
	device, err := deviceOf(path)
	if err != nil {
		return fmt.Errorf("identify the file system: %w", err)
	}
	_, err = d.volume(device, path)
	return err
}

func (d *disk) volume(device uint64, path string) (*volume, error) {
	v := &d.volumes
	v.mu.Lock()
	defer v.mu.Unlock()
	if known := v.find(device); known != nil {
		return known, nil
	}
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return nil, err
	}
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		path = filepath.Dir(path)
	}
	var dir *os.File
	if err := d.spares.must(func() (err error) {
		dir, err = os.Open(path)
		return err
	}); err != nil {
		return nil, err
	}
	added := &volume{device: device, dir: dir, traits: traitsOf(dir)}
	if !added.syncfs {
		d.changes.needed.Store(true)
	}
	v.all = append(v.all, added)
	return added, nil
}

// usage has the bytes of the volume with the fewest free bytes, and the inodes of the one with the fewest free inodes.
func (d *disk) usage() (host.Usage, error) {
	var least host.Usage
	for i, v := range d.volumes.list() {
		u, err := usageOf(v.dir)
		if err != nil {
			return host.Usage{}, fmt.Errorf("query free disk space: %w", err)
		}
		if i == 0 || u.Free < least.Free {
			least.Total, least.Free = u.Total, u.Free
		}
		if u.Inodes > 0 && (least.Inodes == 0 || u.FreeInodes < least.FreeInodes) {
			least.Inodes, least.FreeInodes = u.Inodes, u.FreeInodes
		}
	}
	return least, nil
}

// identify follows links.
func identify(path string) (fileID, error) {
	var s unix.Stat_t
	if err := again(func() error { return unix.Stat(path, &s) }); err != nil {
		return fileID{}, &os.PathError{Op: "stat", Path: path, Err: err}
	}
	return idOf(&s), nil
}

// identifyAt is identify for a path that is relative to an open directory.
func identifyAt(dir *os.File, path string) (fileID, error) {
	var s unix.Stat_t
	defer runtime.KeepAlive(dir)
	if err := again(func() error { return unix.Fstatat(int(dir.Fd()), path, &s, 0) }); err != nil {
		return fileID{}, &os.PathError{Op: "fstatat", Path: filepath.Join(dir.Name(), path), Err: err}
	}
	return idOf(&s), nil
}

func identifyOpen(f *os.File) (fileID, error) {
	var s unix.Stat_t
	defer runtime.KeepAlive(f)
	if err := again(func() error { return unix.Fstat(int(f.Fd()), &s) }); err != nil {
		return fileID{}, &os.PathError{Op: "fstat", Path: f.Name(), Err: err}
	}
	return idOf(&s), nil
}

func idOf(s *unix.Stat_t) fileID {
	return fileID{device: uint64(s.Dev), inode: uint64(s.Ino), isDir: s.Mode&unix.S_IFMT == unix.S_IFDIR}
}
