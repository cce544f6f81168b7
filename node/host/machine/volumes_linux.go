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
	// overwrites says that it writes over what is there; others put what is new elsewhere, or know no direct writes.
	overwrites bool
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
	var s unix.Stat_t
	if err := again(func() error { return unix.Fstat(int(f.Fd()), &s) }); err != nil {
		return nil, fmt.Errorf("identify the file system of %s: %w", path, err)
	}
	return d.volume(s.Dev, path)
}

// visit notes the file system of a directory that is used without a file being opened.
func (d *disk) visit(path string) error {
	var s unix.Stat_t
	if err := again(func() error { return unix.Stat(path, &s) }); err != nil {
		return fmt.Errorf("identify the file system of %s: %w", path, err)
	}
	_, err := d.volume(s.Dev, path)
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
	if err := d.spares.must(func() (err error) { dir, err = os.Open(path); return err }); err != nil {
		return nil, err
	}
	added := &volume{device: device, dir: dir, overwrites: overwrites(dir)}
	v.all = append(v.all, added)
	return added, nil
}

// overwrites says that the file system of a directory is ext4 or XFS.
func overwrites(dir *os.File) bool {
	var s unix.Statfs_t
	err := again(func() error { return system.fstatfs(int(dir.Fd()), &s) })
	runtime.KeepAlive(dir)
	return err == nil && (s.Type == unix.EXT4_SUPER_MAGIC || s.Type == unix.XFS_SUPER_MAGIC)
}

// Usage is that of the volume with the least free space. A file system counts free space in fragments, which need not be
// as large as the blocks that it likes to be written in.
func (d *disk) Usage() (host.Usage, error) {
	var least host.Usage
	for i, v := range d.volumes.list() {
		var s unix.Statfs_t
		if err := again(func() error { return system.fstatfs(int(v.dir.Fd()), &s) }); err != nil {
			return host.Usage{}, fmt.Errorf("query free disk space: %w", err)
		}
		runtime.KeepAlive(v)
		unit := s.Frsize
		if unit == 0 {
			unit = s.Bsize
		}
		if u := (host.Usage{Total: int64(s.Blocks) * unit, Free: int64(s.Bavail) * unit}); i == 0 || u.Free < least.Free {
			least = u
		}
	}
	return least, nil
}
