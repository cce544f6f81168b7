package process

import (
	"millrace/internal/testkit/simguest"
	"millrace/node/host"
)

// Disk returns d as the process sees it: changes wait during a pause, and fail after Kill.
func (p *Process) Disk(d host.Disk) host.Disk { return &disk{d, p, true, p.NewLatency()} }

// UnsyncedDisk is Disk without syncs and direct I/O. What was written survives Kill without them.
func (p *Process) UnsyncedDisk(d host.Disk) host.Disk { return &disk{d, p, false, p.NewLatency()} }

// NewLatency draws the latency of a disk or a connection. It is zero inside testing/synctest, where turns fix the order.
func (p *Process) NewLatency() simguest.Latency {
	if p.turns.position != 0 {
		return 0
	}
	return simguest.NewLatency()
}

// Unwrap returns the underlying file of one that was opened through a process, and any other file as it is.
func Unwrap(f host.File) host.File {
	if own, ok := f.(*file); ok {
		return own.File
	}
	return f
}

type disk struct {
	host.Disk
	process *Process
	syncs   bool
	// latency delays syncs and durable writes.
	latency simguest.Latency
}

func (d *disk) change(do func() error) error {
	p := d.process
	p.awaitResume()
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.Killed() {
		return ErrKilled
	}
	return do()
}

func (d *disk) sync(do func() error) error {
	d.latency.Wait()
	if !d.syncs {
		return d.process.Proceed()
	}
	return d.change(do)
}

func (d *disk) mode(m host.Mode) host.Mode {
	if !d.syncs {
		return host.Mode{ReadOnly: m.ReadOnly}
	}
	return m
}

func (d *disk) Create(name string, size int64, mode host.Mode) (f host.File, err error) {
	err = d.change(func() error {
		f, err = d.Disk.Create(name, size, d.mode(mode))
		return err
	})
	return d.wrap(f, mode, err)
}

func (d *disk) Open(name string, mode host.Mode) (host.File, error) {
	f, err := d.Disk.Open(name, d.mode(mode))
	return d.wrap(f, mode, err)
}

func (d *disk) wrap(f host.File, mode host.Mode, err error) (host.File, error) {
	if err != nil {
		return nil, err
	}
	return &file{f, d, mode.Durable}, nil
}

func (d *disk) Rename(from, to string) error {
	return d.change(func() error { return d.Disk.Rename(from, to) })
}

func (d *disk) Remove(name string) error {
	return d.change(func() error { return d.Disk.Remove(name) })
}

func (d *disk) Mkdir(dir string) error {
	return d.change(func() error { return d.Disk.Mkdir(dir) })
}

func (d *disk) SyncDir(dir string) error {
	return d.sync(func() error { return d.Disk.SyncDir(dir) })
}

func (d *disk) SyncAll() error { return d.sync(d.Disk.SyncAll) }

type file struct {
	host.File
	disk    *disk
	durable bool
}

func (f *file) WriteAt(off int64, slices ...[]byte) error {
	if f.durable {
		f.disk.latency.Wait()
	}
	return f.disk.change(func() error { return f.File.WriteAt(off, slices...) })
}

func (f *file) Truncate(size int64) error {
	return f.disk.change(func() error { return f.File.Truncate(size) })
}

func (f *file) Allocate(size int64) error {
	return f.disk.change(func() error { return f.File.Allocate(size) })
}

func (f *file) Sync() error { return f.disk.sync(f.File.Sync) }
