package host

import (
	"errors"
	"io"
)

// Align is the alignment of direct I/O. The offset, length and memory address of every WriteAt and ReadAt on
// a Direct file must be multiples of it.
const Align = 4096

// Errors returned by a Disk. They are wrapped; use errors.Is.
var (
	ErrNotExist = errors.New("does not exist")
	ErrExist    = errors.New("already exists")
	ErrNoSpace  = errors.New("no space left on the disk")
	ErrLocked   = errors.New("locked by another process")
	ErrClosed   = errors.New("closed")
	ErrIO       = errors.New("input/output error")
	// ErrNoInodes accompanies ErrNoSpace if the file system has no inode for a new file or directory.
	ErrNoInodes = errors.New("the file system has no free inodes")
	// ErrDirectoryChanged means that the path of the root, or of a directory in it, no longer leads to the directory that
	// was opened. It is final: the node must stop. Open files still belong to the original directory.
	ErrDirectoryChanged = errors.New("a directory of the broker is no longer the one that it opened")
)

// Mode specifies how a file is read and written.
type Mode struct {
	// Direct bypasses the page cache. WriteAt and ReadAt on this handle require an aligned offset, length and
	// address (see Align). Other handles may read the same file through the page cache, as sending a Part
	// does. On a file system without direct I/O the page cache is used transparently.
	Direct bool
	// Durable makes WriteAt return only once its bytes and the resulting file size are on stable storage.
	Durable bool
	// ReadOnly rejects writes.
	ReadOnly bool
}

// Usage is the capacity and free space of the disk's file system. If there are several, the bytes are those of the one
// with the fewest free bytes, and the inodes those of the one with the fewest free inodes.
type Usage struct {
	// Total and Free are in bytes.
	Total, Free int64
	// Inodes is how many files and directories the file system can hold, and FreeInodes how many more. Both are 0 if it
	// has no such limit, or reports none.
	Inodes, FreeInodes int64
}

// Disk is a data directory. Names are slash-separated, relative to its root, and never contain "..". Any task
// may call its methods.
//
// If a mount, a rename or a changed link puts another directory in the place of one that is in use, no method succeeds
// on the other directory: it returns ErrDirectoryChanged. So does Usage, which lets a node that only writes to open
// files notice the change.
type Disk interface {
	// Create creates a zero-filled file of the given size and allocates its space. It returns ErrExist if the
	// file exists. The name is durable after SyncDir.
	Create(name string, size int64, mode Mode) (File, error)
	// Open opens an existing file, or returns ErrNotExist.
	Open(name string, mode Mode) (File, error)
	// Rename renames a file, replacing any file with the new name. It is durable after SyncDir of both
	// directories. The renamed file may be open. The replaced one must not be: Windows cannot always replace an open file.
	Rename(from, to string) error
	// Remove deletes a file or an empty directory, or returns ErrNotExist. Open handles remain usable, and the
	// name can be used again at once.
	Remove(name string) error
	// List returns the sorted base names of a directory's entries. Subdirectories end in "/". It may leave out what
	// the system itself puts there, such as lost+found and .DS_Store.
	List(dir string) ([]string, error)
	// Mkdir creates a directory whose parent exists. It is not an error if the directory already exists.
	Mkdir(dir string) error
	// SyncDir makes the names in dir durable. The root is "".
	SyncDir(dir string) error
	// SyncAll makes all earlier writes to all files durable (syncfs), including sizes and names. Only Sync is
	// guaranteed to report a failed write-back from the page cache. An error is fatal: the node must stop and
	// must not retry.
	SyncAll() error
	// Lock takes an exclusive lock, which is released when the handle is closed or the process exits. It
	// returns ErrLocked if another process holds the lock. The file is created if missing.
	Lock(name string) (io.Closer, error)
	Usage() (Usage, error)
}

// WALName is the directory of the write-ahead log on a Disk.
const WALName = "wal"

// WALDirectory is a directory for the write-ahead log that is not an ordinary subdirectory of the data directory: it is
// configured, a mount point or a symbolic link.
type WALDirectory struct {
	// Disk has the directory under the name WALName, and nothing else. It may have yet to be created.
	Disk Disk
	// Path is the directory's absolute path, or "" if it is the entry WALName of the data directory.
	Path string
	// OwnVolume is set if it is on another file system than the data directory. Usage and SyncAll of each Disk then do
	// not cover the other.
	OwnVolume bool
}

// Linker is an optional interface of a Disk that supports hard links. Callers must work without it.
type Linker interface {
	// Link creates a hard link, after which both names are equivalent. It is durable after SyncDir of the new
	// name's directory. It returns ErrExist if the new name exists.
	Link(from, to string) error
	// Names returns a file's link count.
	Names(name string) (int, error)
}

// ReadPacer is an optional interface of a Disk that reads file ranges in pieces while sending them delays durable writes.
// It is for a host that paces by itself. The broker paces the reads of a PageLoader.
type ReadPacer interface {
	// DisableReadPacing ends that for good.
	DisableReadPacing()
	// PacedReadBytes returns the current size of a piece, or 0 while reads are not paced.
	PacedReadBytes() int64
}

// PageLoader is an optional interface of a File that is read through a page cache. It lets the broker decide when the
// disk is read. Callers must work without it.
type PageLoader interface {
	// Cached reports whether all of a range is in the page cache.
	Cached(off, length int64) bool
	// Load brings a range into the page cache, without reading ahead. A later read of the range reports any error.
	Load(off, length int64)
}

// Overwriter is an optional interface of a File that reports how overwrites behave. Callers must work without
// it.
type Overwriter interface {
	// Overwrites reports whether writes through this handle are known to bypass the page cache and to replace
	// bytes in place, without allocating space.
	Overwrites() bool
}

// Detacher is an optional interface of a File that can prove that no connection refers to its pages (see
// Part).
type Detacher interface {
	// Detach evicts the file from the page cache and reports whether every page was evicted. A page that a
	// connection refers to cannot be evicted, regardless of the process or file name that sent it. False can
	// also mean that the system cannot tell.
	Detach() bool
}

// Detach reports whether a file that is no longer being sent may be truncated or overwritten. If not, it may only be removed.
func Detach(f File) bool {
	d, ok := f.(Detacher)
	return ok && d.Detach()
}

// File is an open file. Any task may call its methods; callers must avoid overlapping writes.
type File interface {
	// ReadAt reads len(p) bytes at offset off. At the end of the file it returns the number of bytes read and
	// io.EOF.
	ReadAt(p []byte, off int64) (int, error)
	// WriteAt writes the slices consecutively at offset off, extending the file if needed. It writes
	// everything or returns an error.
	WriteAt(off int64, slices ...[]byte) error
	// Sync makes the file's contents and size durable (fsync). After an error, do not retry and do not trust
	// the unsynced data.
	Sync() error
	// Truncate sets the file's size, extending it with zeros if needed.
	Truncate(size int64) error
	// Allocate reserves space for the range [0, size) without changing the size or the contents.
	Allocate(size int64) error
	Size() (int64, error)
	Close() error
}
