package machine

import (
	"io"
	"os"
	"path/filepath"

	"millrace/internal/system/osfile"
	"millrace/node/host"
)

// lock is a lock of the operating system on a file. It ends with the process.
type lock struct {
	file *os.File
	// whole is the disk, if this is the exclusive lock of its root directory.
	whole *disk
}

func (d *disk) Lock(name string) (io.Closer, error) {
	path, err := d.path(name)
	if err == nil {
		err = d.verify(path)
	}
	if err != nil {
		return nil, err
	}
	if d.owner != nil { // a restored directory may lack the file
		if f, err := d.Create(name, 0, host.Mode{}); err == nil {
			f.Close()
		}
	}
	f, err := osfile.Open(path, os.O_CREATE|os.O_RDWR, private)
	if err != nil {
		return nil, d.explainNoSpace(d.verified(err, path))
	}
	if err = lockFile(f); err == nil {
		err = d.verify(path)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	d.directories.locked.Store(true)
	held := &lock{file: f}
	if filepath.Dir(path) == filepath.Clean(d.root) {
		held.whole = d
		d.changes.locked(f)
		d.finishRemovals()
	}
	return held, nil
}

func (l *lock) Close() error {
	if l.whole != nil {
		l.whole.unlocking(l.file)
	}
	unlockFile(l.file)
	return l.file.Close()
}

// finishRemovals deletes the files that a process on Windows had begun to remove when it ended. They only occupy space,
// so errors are ignored.
func (d *disk) finishRemovals() {
	entries, _ := os.ReadDir(d.root)
	for _, e := range entries {
		if osfile.IsRemoved(e.Name()) {
			_ = os.Remove(filepath.Join(d.root, e.Name()))
		}
	}
}
