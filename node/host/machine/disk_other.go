//go:build !linux

package machine

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"millrace/node/host"
)

// syncAfterWrite makes a write durable here.
const syncAfterWrite = true

// openFile knows no direct I/O here.
func openFile(path string, flags int, _ host.Mode) (*os.File, caching, error) {
	f, err := os.OpenFile(path, flags, private)
	return f, buffered, err
}

// volumes need not be known here: what is synced is synced file by file, and nobody knows the free space.
type volumes struct{}

func (volumes) close() {}

type volume struct{ overwrites bool }

func (*disk) visit(string) error                         { return nil }
func (*disk) volumeOf(*os.File, string) (*volume, error) { return &volume{}, nil }

func grow(f *os.File, size int64) error                { return f.Truncate(size) }
func allocate(*os.File, int64) error                   { return nil }
func syncData(f *os.File) error                        { return f.Sync() }
func (f *file) write(off int64, slices [][]byte) error { return f.writeEach(off, slices) }

// syncDir does nothing on Windows, which cannot open a directory for it and orders its metadata itself.
func syncDir(f *os.File) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	return f.Sync()
}

// syncAll syncs every file one by one: there is no syncfs.
func syncAll(d *disk) error { return syncBelow(d.root, map[string]bool{}) }

// syncBelow follows links: a directory of the data directory may have been moved.
func syncBelow(dir string, done map[string]bool) error {
	dir, err := filepath.EvalSymlinks(dir)
	if os.IsNotExist(err) || done[dir] {
		return nil
	}
	done[dir] = true
	if err != nil {
		return err
	}
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || runtime.GOOS == "windows" && e.IsDir() {
			return err
		}
		if e.Type()&fs.ModeSymlink != 0 {
			return syncBelow(path, done)
		}
		f, err := os.OpenFile(path, os.O_RDWR, 0)
		if e.IsDir() {
			f, err = os.Open(path)
		}
		if os.IsNotExist(err) {
			return nil
		}
		if err != nil {
			return err
		}
		defer f.Close()
		return f.Sync()
	})
}

// lockFile writes nothing: exclusive locks need a system call of each system. A lock is refused honestly.
func lockFile(f *os.File) error {
	held, err := os.OpenFile(f.Name()+".held", os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o644)
	if os.IsExist(err) {
		return fmt.Errorf("%s: %w (if no broker runs there, remove %s.held)", f.Name(), host.ErrLocked, f.Name())
	}
	if err != nil {
		return err
	}
	return held.Close()
}

// lockShared only checks that nobody holds the lock.
func lockShared(f *os.File) error {
	if _, err := os.Stat(f.Name() + ".held"); err == nil {
		return fmt.Errorf("%s: %w (if no broker runs there, remove %s.held)", f.Name(), host.ErrLocked, f.Name())
	}
	return nil
}

// Usage is not known here; nothing is reserved.
func (d *disk) Usage() (host.Usage, error) {
	return host.Usage{Total: 1 << 62, Free: 1 << 62}, nil
}

// namesOf is how many names a file has: what cannot be told may be more than one.
func namesOf(os.FileInfo) int { return 2 }
