package machine

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"millrace/node/host"
)

// reportedBytes is the size and the free space of a disk. WASI has no call that reports them.
const reportedBytes = 64 << 30

// volumes is empty: WASI does not tell file systems apart.
type volumes struct{}

// volume has no traits.
type volume struct {
	traits
	direct directSupport
}

func (*volumes) close() {}

func (d *disk) volumeOf(_ *os.File, path string) (*volume, error) { return &volume{}, d.visit(path) }

// visit only notes that changes must be synced one by one.
func (d *disk) visit(string) error {
	d.changes.needed.Store(true)
	return nil
}

func (*disk) usage() (host.Usage, error) {
	return host.Usage{Total: reportedBytes, Free: reportedBytes}, nil
}

func (*disk) flushDrives() error { return nil }

func writeBack(f *os.File) error { return f.Sync() }

func syncDir(path string) error { return writeBackPath(path, true) }

// writeBackPath is writeBack for a file or directory that is not open.
func writeBackPath(path string, _ bool) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return writeBack(f)
}

func grow(f *os.File, size int64) error { return f.Truncate(size) }

func identify(path string) (fileID, error) { return idOf(os.Stat(path)) }

func identifyAt(dir *os.File, path string) (fileID, error) {
	return identify(filepath.Join(dir.Name(), path))
}

func identifyOpen(f *os.File) (fileID, error) { return idOf(f.Stat()) }

func idOf(info os.FileInfo, err error) (fileID, error) {
	if err != nil {
		return fileID{}, err
	}
	s := info.Sys().(*syscall.Stat_t)
	return fileID{device: s.Dev, inode: s.Ino, isDir: info.IsDir()}, nil
}

// linkCount returns the number of a file's names.
func linkCount(path string) (int, error) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return int(info.Sys().(*syscall.Stat_t).Nlink), nil
}

// locks are the locked files of this program. WASI has no file locks, so they do not exclude other programs.
var locks = struct {
	sync.Mutex
	held map[*os.File]heldLock
}{held: map[*os.File]heldLock{}}

type heldLock struct {
	file   fileID
	shared bool
}

func lockFile(f *os.File) error   { return acquire(f, false) }
func lockShared(f *os.File) error { return acquire(f, true) }

func acquire(f *os.File, shared bool) error {
	id, err := identifyOpen(f)
	if err != nil {
		return err
	}
	locks.Lock()
	defer locks.Unlock()
	for holder, other := range locks.held {
		if _, err := holder.Stat(); err != nil { // closing a file releases its lock
			delete(locks.held, holder)
		} else if other.file == id && (!shared || !other.shared) {
			return fmt.Errorf("%s: %w", f.Name(), host.ErrLocked)
		}
	}
	locks.held[f] = heldLock{id, shared}
	return nil
}

func unlockFile(f *os.File) {
	locks.Lock()
	defer locks.Unlock()
	delete(locks.held, f)
}
