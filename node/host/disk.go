package host

import (
	"errors"
	"io"
)

// Align is the unit of direct I/O: offset, length and memory address of every WriteAt and ReadAt to a Direct file are
// multiples of it.
const Align = 4096

// Errors of a Disk. They are wrapped; use errors.Is.
var (
	ErrNotExist = errors.New("does not exist")
	ErrExist    = errors.New("exists already")
	ErrNoSpace  = errors.New("no space left on the disk")
	ErrLocked   = errors.New("locked by another process")
	ErrClosed   = errors.New("closed")
	ErrIO       = errors.New("input/output error")
)

// Mode says how a file is to be read and written.
type Mode struct {
	// Direct bypasses the page cache: WriteAt needs aligned offset, length and memory (see Align). ReadAt through
	// this handle needs the same. Other handles of the same file may read it through the page cache, as sending a
	// Part does. A file system that cannot do it is used through its cache; callers see no difference.
	Direct bool
	// Durable makes every WriteAt return only when its bytes, and the file size that they need, are on stable storage.
	Durable bool
	// ReadOnly refuses writes.
	ReadOnly bool
}

// Usage is the space of the file system that holds the disk, in bytes; of the fullest one when there are several.
type Usage struct{ Total, Free int64 }

// Disk is a data directory. Names are slash-separated and relative to its root; they never contain "..".
// All methods may be called from any task.
type Disk interface {
	// Create makes a new file of the given size, which reads as zeros, with its space allocated. ErrExist if there is
	// one. The name is durable after SyncDir.
	Create(name string, size int64, mode Mode) (File, error)
	// Open opens an existing file. ErrNotExist if there is none.
	Open(name string, mode Mode) (File, error)
	// Rename moves a file, replacing what has the new name. Durable after SyncDir of both directories.
	Rename(from, to string) error
	// Remove deletes a file or an empty directory. Open handles go on working. ErrNotExist if there is none.
	Remove(name string) error
	// List returns the names in a directory, sorted, without the directory itself. Subdirectories end in "/".
	List(dir string) ([]string, error)
	// Mkdir makes one directory; its parent exists. No error if it is there already.
	Mkdir(dir string) error
	// SyncDir makes the names in dir durable. "" is the root.
	SyncDir(dir string) error
	// SyncAll makes everything written to any file before the call durable (syncfs): contents, sizes and names. What went
	// through a cache and could not be written, only Sync is sure to tell.
	// A failure is final for the node: it must stop, and never try again.
	SyncAll() error
	// Lock takes an exclusive lock that ends with Close of the handle or with the process. ErrLocked if another
	// process has it. The file is created when missing.
	Lock(name string) (io.Closer, error)
	Usage() (Usage, error)
}

// Linker is a Disk that can give a file a second name. Who needs it asks for it, and does without where it is missing.
type Linker interface {
	// Link gives a file another name. Neither is the first one from then on. Durable after SyncDir of the new name's directory.
	// ErrExist if something has that name.
	Link(from, to string) error
	// Names is how many names a file has.
	Names(name string) (int, error)
}

// Overwriter is a File that can say what writing over its bytes means. Who needs it asks for it, and does without where it is missing.
type Overwriter interface {
	// Overwrites reports that writes through this handle are known to bypass the page cache and to replace bytes where they lie on
	// the disk, which needs no new space.
	Overwrites() bool
}

// Detacher is a File that can prove that no connection refers to its bytes (see Part).
type Detacher interface {
	// Detach evicts the file from the page cache and reports whether all of it is gone. A page that a connection refers to cannot
	// be evicted, whichever process sent it and under whichever name. False may also mean that the system cannot tell.
	Detach() bool
}

// Detach reports whether a file that is no longer being sent may be truncated or overwritten. If not, it may only be removed.
func Detach(f File) bool {
	d, ok := f.(Detacher)
	return ok && d.Detach()
}

// File is an open file. All methods may be called from any task; overlapping writes are the callers' fault.
type File interface {
	// ReadAt fills p from off, or returns how much there was and io.EOF.
	ReadAt(p []byte, off int64) (int, error)
	// WriteAt writes the slices one after the other from off on, growing the file if needed. It writes all or fails.
	WriteAt(off int64, slices ...[]byte) error
	// Sync makes everything written to this file durable, with the size. After an error the file is lost: never
	// retry, never trust its unsynced part.
	Sync() error
	// Truncate sets the size; growing adds zeros.
	Truncate(size int64) error
	// Allocate reserves space for the range [0, size) without changing the size or the contents.
	Allocate(size int64) error
	Size() (int64, error)
	Close() error
}
