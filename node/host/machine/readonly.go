package machine

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"sync"

	"millrace/internal/system/osfile"
	"millrace/node/host"
)

// overlay is a Disk that only reads its data directory, and keeps all changes in memory. Opening a write-ahead log writes, so
// this lets the one recovery code inspect a directory that must not change. It is meant for small changes.
type overlay struct {
	below *disk

	mu sync.Mutex
	// files are those that were opened, created or renamed; nil means removed. dirs were created.
	files  map[string]*overlayFile
	dirs   map[string]bool
	opened []host.File
}

// overlayFile is the first baseSize bytes of a file below, zeros up to size, and the writes over both in their order.
type overlayFile struct {
	mu             sync.Mutex
	base           host.File
	baseSize, size int64
	writes         []overlayWrite
}

type overlayWrite struct {
	off   int64
	bytes []byte
}

func newOverlay(below *disk) *overlay {
	return &overlay{below: below, files: map[string]*overlayFile{}, dirs: map[string]bool{}}
}

func (o *overlay) close() {
	for _, f := range o.opened {
		f.Close()
	}
	o.below.close()
}

// find returns a file. The caller holds mu.
func (o *overlay) find(name string) (*overlayFile, error) {
	if f, known := o.files[name]; f != nil {
		return f, nil
	} else if known {
		return nil, fmt.Errorf("%s: %w", name, host.ErrNotExist)
	}
	base, err := o.below.Open(name, host.Mode{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	o.opened = append(o.opened, base)
	size, err := base.Size()
	if err != nil {
		return nil, err
	}
	o.files[name] = &overlayFile{base: base, baseSize: size, size: size}
	return o.files[name], nil
}

func (o *overlay) Open(name string, _ host.Mode) (host.File, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f, err := o.find(name)
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (o *overlay) Create(name string, size int64, _ host.Mode) (host.File, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, err := o.find(name); err == nil {
		return nil, fmt.Errorf("%s: %w", name, host.ErrExist)
	} else if !errors.Is(err, host.ErrNotExist) {
		return nil, err
	}
	o.files[name] = &overlayFile{size: size}
	return o.files[name], nil
}

func (o *overlay) Rename(from, to string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	f, err := o.find(from)
	if err == nil {
		o.files[from] = nil
		o.files[to] = f
	}
	return err
}

func (o *overlay) Remove(name string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, err := o.find(name)
	if err == nil {
		o.files[name] = nil
	}
	return err
}

func (o *overlay) Mkdir(dir string) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.dirs[path.Clean(dir)] = true
	return nil
}

func (o *overlay) List(dir string) ([]string, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	names, err := o.below.List(dir)
	if dir = path.Clean(dir); err != nil && !(errors.Is(err, host.ErrNotExist) && o.dirs[dir]) {
		return nil, err
	}
	for name := range o.dirs {
		if path.Dir(name) == dir {
			names = append(names, path.Base(name)+"/")
		}
	}
	for name, f := range o.files {
		if path.Dir(name) != dir {
			continue
		}
		names = slices.DeleteFunc(names, func(n string) bool { return n == path.Base(name) })
		if f != nil {
			names = append(names, path.Base(name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (o *overlay) SyncDir(string) error       { return nil }
func (o *overlay) SyncAll() error             { return nil }
func (o *overlay) Usage() (host.Usage, error) { return o.below.Usage() }

// Lock takes a shared lock, which excludes a broker but not another reader. Without the file no broker is running.
func (o *overlay) Lock(name string) (io.Closer, error) {
	file, err := o.below.path(name)
	if err != nil {
		return nil, err
	}
	f, err := osfile.Open(file, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return io.NopCloser(nil), nil
	}
	if err != nil {
		return nil, translate(err)
	}
	if err := lockShared(f); err != nil {
		f.Close()
		return nil, err
	}
	return &lock{file: f}, nil
}

func (f *overlayFile) ReadAt(p []byte, off int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := max(0, min(int64(len(p)), f.size-off))
	stored := max(0, min(n, f.baseSize-off))
	if stored > 0 {
		if got, err := f.base.ReadAt(p[:stored], off); int64(got) < stored {
			return got, err
		}
	}
	clear(p[stored:n])
	for _, w := range f.writes {
		if from, to := max(off, w.off), min(off+n, w.off+int64(len(w.bytes))); from < to {
			copy(p[from-off:to-off], w.bytes[from-w.off:])
		}
	}
	if n < int64(len(p)) {
		return int(n), io.EOF
	}
	return len(p), nil
}

func (f *overlayFile) WriteAt(off int64, parts ...[]byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, b := range parts {
		// A new file of the write-ahead log is filled with zeros, which need no memory.
		if f.baseSize > 0 || len(f.writes) > 0 || bytes.Count(b, []byte{0}) < len(b) {
			f.writes = append(f.writes, overlayWrite{off, bytes.Clone(b)})
		}
		off += int64(len(b))
		f.size = max(f.size, off)
	}
	return nil
}

func (f *overlayFile) Truncate(size int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.size, f.baseSize = size, min(f.baseSize, size)
	for i := range f.writes {
		w := &f.writes[i]
		w.bytes = w.bytes[:max(0, min(int64(len(w.bytes)), size-w.off))]
	}
	return nil
}

func (f *overlayFile) Size() (int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.size, nil
}

func (f *overlayFile) Sync() error          { return nil }
func (f *overlayFile) Allocate(int64) error { return nil }
func (f *overlayFile) Close() error         { return nil }
