package diskwatch

import (
	"io"

	"millrace/node/host"
)

// Class groups operations that wait for the same resources, so that the completion of one shows progress for all.
type Class uint8

const (
	// DurableWrite is a write to a file with host.Mode.Durable.
	DurableWrite Class = iota
	// Write is any other write.
	Write
	// Read is a read, also by sendfile.
	Read
	// Metadata is an operation on names or attributes.
	Metadata
	// Usage is a query of the free space. The kernel usually responds from memory.
	Usage
	// Bulk is an operation whose duration grows with the amount of data, such as syncfs or deleting a file.
	Bulk
	// Probe is a test write with its sync. A completed DurableWrite counts as progress for it.
	Probe
	classes
)

// Operation describes one call of a disk or file.
type Operation struct {
	Class Class
	// Verb names the call. Name is its file, or "" for the whole data directory.
	Verb, Name string
	// Bytes is the size of a write.
	Bytes int
	// TestRead marks a Read of one block that bypasses the page cache, so that its duration is comparable among disks.
	TestRead bool
}

// String formats the operation for messages.
func (o Operation) String() string {
	if o.Name == "" {
		return o.Verb
	}
	return o.Verb + " of " + o.Name
}

// Observer is called before and after each operation, in the task that performs it.
type Observer interface {
	// Begin returns the argument for End.
	Begin(Operation) int
	End(int)
}

// Wrap returns a disk that reports the operations of d and of its files. It is a host.Linker if d is.
func Wrap(d host.Disk, o Observer) host.Disk {
	wrapped := &disk{d, o}
	if linker, ok := d.(host.Linker); ok {
		return linkingDisk{wrapped, linker}
	}
	return wrapped
}

type disk struct {
	inner    host.Disk
	observer Observer
}

// DisableReadPacing implements host.ReadPacer.
func (d *disk) DisableReadPacing() {
	if pacer, ok := d.inner.(host.ReadPacer); ok {
		pacer.DisableReadPacing()
	}
}

// PacedReadBytes implements host.ReadPacer.
func (d *disk) PacedReadBytes() int64 {
	if pacer, ok := d.inner.(host.ReadPacer); ok {
		return pacer.PacedReadBytes()
	}
	return 0
}

func (d *disk) Create(name string, size int64, mode host.Mode) (host.File, error) {
	defer d.observer.End(d.observer.Begin(Operation{Class: Metadata, Verb: "creation", Name: name}))
	f, err := d.inner.Create(name, size, mode)
	if err != nil {
		return nil, err
	}
	return &file{f, d.observer, name, mode.Durable}, nil
}

func (d *disk) Open(name string, mode host.Mode) (host.File, error) {
	defer d.observer.End(d.observer.Begin(Operation{Class: Metadata, Verb: "open", Name: name}))
	f, err := d.inner.Open(name, mode)
	if err != nil {
		return nil, err
	}
	return &file{f, d.observer, name, mode.Durable}, nil
}

func (d *disk) Rename(from, to string) error {
	defer d.observer.End(d.observer.Begin(Operation{Class: Metadata, Verb: "rename", Name: from}))
	return d.inner.Rename(from, to)
}

func (d *disk) Remove(name string) error {
	defer d.observer.End(d.observer.Begin(Operation{Class: Bulk, Verb: "deletion", Name: name}))
	return d.inner.Remove(name)
}

func (d *disk) List(dir string) ([]string, error) {
	defer d.observer.End(d.observer.Begin(Operation{Class: Metadata, Verb: "listing", Name: dir}))
	return d.inner.List(dir)
}

func (d *disk) Mkdir(dir string) error {
	defer d.observer.End(d.observer.Begin(Operation{Class: Metadata, Verb: "creation", Name: dir}))
	return d.inner.Mkdir(dir)
}

func (d *disk) SyncDir(dir string) error {
	defer d.observer.End(d.observer.Begin(Operation{Class: Bulk, Verb: "fsync", Name: dir}))
	return d.inner.SyncDir(dir)
}

func (d *disk) SyncAll() error {
	defer d.observer.End(d.observer.Begin(Operation{Class: Bulk, Verb: "syncfs"}))
	return d.inner.SyncAll()
}

func (d *disk) Lock(name string) (io.Closer, error) {
	defer d.observer.End(d.observer.Begin(Operation{Class: Metadata, Verb: "locking", Name: name}))
	return d.inner.Lock(name)
}

func (d *disk) Usage() (host.Usage, error) {
	defer d.observer.End(d.observer.Begin(Operation{Class: Usage, Verb: "statfs"}))
	return d.inner.Usage()
}

type linkingDisk struct {
	*disk
	linker host.Linker
}

func (d linkingDisk) Link(from, to string) error {
	defer d.observer.End(d.observer.Begin(Operation{Class: Metadata, Verb: "link", Name: from}))
	return d.linker.Link(from, to)
}

func (d linkingDisk) Names(name string) (int, error) {
	defer d.observer.End(d.observer.Begin(Operation{Class: Metadata, Verb: "stat", Name: name}))
	return d.linker.Names(name)
}
