package disk

import (
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"millrace/node/host"
)

// removedPrefix begins the names in the root directory under which removed files wait until their removal is durable.
const removedPrefix = ".removed-"

// Volatile is a host.Disk that knows which of its changes are not durable yet. It never syncs the disk below it.
type Volatile struct {
	below host.Disk
	full  atomic.Bool

	mu sync.Mutex
	// files are those that were opened, by their present names.
	files map[string]*inode
	// undo reverts the unsynced changes of names, if it is run from the end.
	undo []func() error
	// removed are the names with removedPrefix.
	removed []string
}

// NewVolatile returns a layer over a disk whose contents count as durable.
func NewVolatile(below host.Disk) *Volatile {
	return &Volatile{below: below, files: map[string]*inode{}}
}

// PowerOff reverts every change that is not durable. Files that are open must not be written afterwards.
func (v *Volatile) PowerOff() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	var errs []error
	for name, n := range v.files {
		errs = append(errs, n.revert(v.below, name))
	}
	for _, undo := range slices.Backward(v.undo) {
		errs = append(errs, undo())
	}
	clear(v.files)
	v.undo, v.removed = nil, nil
	return errors.Join(errs...)
}

// SetFull makes Usage report no free space, or the truth again.
func (v *Volatile) SetFull(full bool) { v.full.Store(full) }

// Full returns the last argument of SetFull.
func (v *Volatile) Full() bool { return v.full.Load() }

// Usage implements host.Disk.
func (v *Volatile) Usage() (host.Usage, error) {
	u, err := v.below.Usage()
	if v.Full() {
		u.Free = 0
	}
	return u, err
}

// Lock implements host.Disk. The holder also deletes the removed files that a program left behind when it was killed.
func (v *Volatile) Lock(name string) (io.Closer, error) {
	lock, err := v.below.Lock(name)
	if err != nil {
		return nil, err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	names, err := v.below.List("")
	for _, name := range names {
		if strings.HasPrefix(name, removedPrefix) && !slices.Contains(v.removed, name) {
			err = errors.Join(err, v.below.Remove(name))
		}
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// Create implements host.Disk.
func (v *Volatile) Create(name string, size int64, mode host.Mode) (host.File, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	f, err := v.below.Create(name, size, host.Mode{})
	if err != nil {
		return nil, err
	}
	v.files[name] = &inode{size: size}
	v.undo = append(v.undo, func() error { return v.below.Remove(name) })
	return &volatileFile{f, v, v.files[name], mode.Durable}, nil
}

// Open implements host.Disk.
func (v *Volatile) Open(name string, mode host.Mode) (host.File, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	f, err := v.below.Open(name, host.Mode{ReadOnly: mode.ReadOnly})
	if err != nil {
		return nil, err
	}
	if v.files[name] == nil {
		size, err := f.Size()
		if err != nil {
			return nil, errors.Join(err, f.Close())
		}
		v.files[name] = &inode{size: size, syncedSize: size}
	}
	return &volatileFile{f, v, v.files[name], mode.Durable}, nil
}

// Rename implements host.Disk.
func (v *Volatile) Rename(from, to string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if from != to && v.isFile(from) && v.isFile(to) {
		if err := v.removeFile(to); err != nil {
			return err
		}
	}
	return v.rename(from, to)
}

func (v *Volatile) rename(from, to string) error {
	if err := v.below.Rename(from, to); err != nil {
		return err
	}
	if n := v.files[from]; n != nil {
		delete(v.files, from)
		v.files[to] = n
	}
	v.undo = append(v.undo, func() error { return v.below.Rename(to, from) })
	return nil
}

func (v *Volatile) isFile(name string) bool {
	if v.files[name] != nil {
		return true
	}
	names, _ := v.below.List(parent(name)) // the operation that follows reports a missing directory
	return slices.Contains(names, path.Base(name))
}

func (v *Volatile) removeFile(name string) error {
	kept := fmt.Sprint(removedPrefix, len(v.removed))
	if err := v.rename(name, kept); err != nil {
		return err
	}
	v.removed = append(v.removed, kept)
	return nil
}

// Remove implements host.Disk.
func (v *Volatile) Remove(name string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.isFile(name) {
		return v.removeFile(name)
	}
	if err := v.below.Remove(name); err != nil {
		return err
	}
	v.undo = append(v.undo, func() error { return v.below.Mkdir(name) })
	return nil
}

// List implements host.Disk.
func (v *Volatile) List(dir string) ([]string, error) {
	names, err := v.below.List(dir)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, removedPrefix) }), err
}

// Mkdir implements host.Disk.
func (v *Volatile) Mkdir(dir string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if _, err := v.below.List(dir); err == nil {
		return nil
	}
	if err := v.below.Mkdir(dir); err != nil {
		return err
	}
	v.undo = append(v.undo, func() error { return v.below.Remove(dir) })
	return nil
}

// SyncDir implements host.Disk.
func (v *Volatile) SyncDir(string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.syncNames()
}

// SyncAll implements host.Disk.
func (v *Volatile) SyncAll() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, n := range v.files {
		n.sync()
	}
	return v.syncNames()
}

func (v *Volatile) syncNames() (err error) {
	for _, name := range v.removed {
		delete(v.files, name)
		err = errors.Join(err, v.below.Remove(name))
	}
	v.undo, v.removed = nil, nil
	return err
}
