package diskwatch

import "millrace/node/host"

type file struct {
	inner    host.File
	observer Observer
	name     string
	durable  bool
}

func (f *file) ReadAt(p []byte, off int64) (int, error) {
	defer f.observer.End(f.observer.Begin(Operation{Class: Read, Verb: "read", Name: f.name}))
	return f.inner.ReadAt(p, off)
}

func (f *file) WriteAt(off int64, slices ...[]byte) error {
	op := Operation{Class: Write, Verb: "write", Name: f.name}
	if f.durable {
		op.Class = DurableWrite
	}
	for _, b := range slices {
		op.Bytes += len(b)
	}
	defer f.observer.End(f.observer.Begin(op))
	return f.inner.WriteAt(off, slices...)
}

func (f *file) Sync() error {
	defer f.observer.End(f.observer.Begin(Operation{Class: Bulk, Verb: "fsync", Name: f.name}))
	return f.inner.Sync()
}

func (f *file) Truncate(size int64) error {
	defer f.observer.End(f.observer.Begin(Operation{Class: Bulk, Verb: "truncation", Name: f.name}))
	return f.inner.Truncate(size)
}

func (f *file) Allocate(size int64) error {
	defer f.observer.End(f.observer.Begin(Operation{Class: Bulk, Verb: "allocation", Name: f.name}))
	return f.inner.Allocate(size)
}

func (f *file) Size() (int64, error) {
	defer f.observer.End(f.observer.Begin(Operation{Class: Metadata, Verb: "stat", Name: f.name}))
	return f.inner.Size()
}

func (f *file) Close() error {
	defer f.observer.End(f.observer.Begin(Operation{Class: Bulk, Verb: "close", Name: f.name}))
	return f.inner.Close()
}

func (f *file) Detach() bool {
	defer f.observer.End(f.observer.Begin(Operation{Class: Bulk, Verb: "cache eviction", Name: f.name}))
	return host.Detach(f.inner)
}

func (f *file) Overwrites() bool {
	o, ok := f.inner.(host.Overwriter)
	return ok && o.Overwrites()
}

// Cached implements host.PageLoader. A file that cannot load pages has nothing to load.
func (f *file) Cached(off, length int64) bool {
	loader, ok := f.inner.(host.PageLoader)
	return !ok || loader.Cached(off, length)
}

// Load implements host.PageLoader.
func (f *file) Load(off, length int64) {
	if loader, ok := f.inner.(host.PageLoader); ok {
		defer f.observer.End(f.observer.Begin(Operation{Class: Read, Verb: "read", Name: f.name}))
		loader.Load(off, length)
	}
}
