package disk

import (
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"millrace/node/host"
)

// Memory is a host.Disk in memory. Pages that hold only zeros take no space. Every change is durable at once.
type Memory struct {
	capacity int64

	mu sync.Mutex
	// entries has every name but the root's.
	entries map[string]*entry
}

// entry is a file or a directory.
type entry struct {
	directory, locked bool
	size              int64
	pages             map[int64]*[pageBytes]byte
}

// NewMemory returns an empty disk. The capacity is reported by Usage, and it is up to the user to stay below it.
func NewMemory(capacity int64) *Memory {
	return &Memory{capacity: capacity, entries: map[string]*entry{}}
}

func failure(op, name string, err error) error { return &fs.PathError{Op: op, Path: name, Err: err} }

func parent(name string) string {
	dir, _ := path.Split(name)
	return strings.TrimSuffix(dir, "/")
}

func (m *Memory) isDirectory(name string) bool {
	e := m.entries[name]
	return name == "" || (e != nil && e.directory)
}

func (m *Memory) add(op, name string, e *entry) error {
	switch {
	case name == "" || m.entries[name] != nil:
		return failure(op, name, host.ErrExist)
	case !m.isDirectory(parent(name)):
		return failure(op, name, host.ErrNotExist)
	}
	m.entries[name] = e
	return nil
}

func (m *Memory) file(op, name string) (*entry, error) {
	if m.isDirectory(name) {
		return nil, fmt.Errorf("%s %s: is a directory", op, name)
	}
	if e := m.entries[name]; e != nil {
		return e, nil
	}
	return nil, failure(op, name, host.ErrNotExist)
}

func (m *Memory) children(dir string) []string {
	names := []string{}
	for name, e := range m.entries {
		switch {
		case parent(name) != dir:
		case e.directory:
			names = append(names, path.Base(name)+"/")
		default:
			names = append(names, path.Base(name))
		}
	}
	slices.Sort(names)
	return names
}

// Create implements host.Disk.
func (m *Memory) Create(name string, size int64, mode host.Mode) (host.File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := &entry{size: size}
	if err := m.add("create", name, e); err != nil {
		return nil, err
	}
	return &memoryFile{disk: m, entry: e, readOnly: mode.ReadOnly}, nil
}

// Open implements host.Disk.
func (m *Memory) Open(name string, mode host.Mode) (host.File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e, err := m.file("open", name)
	if err != nil {
		return nil, err
	}
	return &memoryFile{disk: m, entry: e, readOnly: mode.ReadOnly}, nil
}

// Rename implements host.Disk.
func (m *Memory) Rename(from, to string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	e, err := m.file("rename", from)
	switch {
	case err != nil:
		return err
	case m.isDirectory(to):
		return failure("rename", to, host.ErrExist)
	case !m.isDirectory(parent(to)):
		return failure("rename", to, host.ErrNotExist)
	}
	delete(m.entries, from)
	m.entries[to] = e
	return nil
}

// Remove implements host.Disk.
func (m *Memory) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch e := m.entries[name]; {
	case e == nil:
		return failure("remove", name, host.ErrNotExist)
	case e.directory && len(m.children(name)) > 0:
		return fmt.Errorf("remove %s: directory not empty", name)
	}
	delete(m.entries, name)
	return nil
}

// List implements host.Disk.
func (m *Memory) List(dir string) ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if dir = strings.TrimSuffix(dir, "/"); !m.isDirectory(dir) {
		return nil, failure("list", dir, host.ErrNotExist)
	}
	return m.children(dir), nil
}

// Mkdir implements host.Disk.
func (m *Memory) Mkdir(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if dir = strings.TrimSuffix(dir, "/"); m.isDirectory(dir) {
		return nil
	}
	return m.add("mkdir", dir, &entry{directory: true})
}

// SyncDir implements host.Disk.
func (m *Memory) SyncDir(string) error { return nil }

// SyncAll implements host.Disk.
func (m *Memory) SyncAll() error { return nil }

// Lock implements host.Disk.
func (m *Memory) Lock(name string) (io.Closer, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.entries[name]
	if e == nil {
		e = &entry{}
		if err := m.add("lock", name, e); err != nil {
			return nil, err
		}
	}
	if e.locked {
		return nil, failure("lock", name, host.ErrLocked)
	}
	e.locked = true
	return &memoryFile{disk: m, entry: e, locks: true}, nil
}

// Usage implements host.Disk.
func (m *Memory) Usage() (host.Usage, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	free := m.capacity
	for _, e := range m.entries {
		free -= int64(len(e.pages)) * pageBytes
	}
	return host.Usage{Total: m.capacity, Free: max(free, 0)}, nil
}
