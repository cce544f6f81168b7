package millracetest

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"sync"

	"millrace/node/host"
)

// errKilled is what a killed broker hears from its disk.
var errKilled = errors.New("the broker was killed")

// incarnation is the time from a start of the broker to its end. Whatever changes the disk happens within it.
type incarnation struct {
	mu    sync.RWMutex
	ended bool
}

// end returns when the last write that had begun is done; there is none after it.
func (l *incarnation) end() {
	l.mu.Lock()
	l.ended = true
	l.mu.Unlock()
}

// during runs a change of the disk, or refuses it.
func (l *incarnation) during(change func() error) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.ended {
		return errKilled
	}
	return change()
}

func nothing() error { return nil }

// disk is a disk that nobody can write to after the end of an incarnation. It syncs nothing: what was written outlives the broker
// without that.
type disk struct {
	host.Disk
	incarnation *incarnation
}

func (d *disk) Create(name string, size int64, _ host.Mode) (f host.File, err error) {
	err = d.incarnation.during(func() error { f, err = d.Disk.Create(name, size, host.Mode{}); return err })
	return d.wrap(f, err)
}

func (d *disk) Open(name string, mode host.Mode) (host.File, error) {
	return d.wrap(d.Disk.Open(name, host.Mode{ReadOnly: mode.ReadOnly}))
}

func (d *disk) wrap(f host.File, err error) (host.File, error) {
	if err != nil {
		return nil, err
	}
	return &file{f, d.incarnation}, nil
}

func (d *disk) Rename(from, to string) error {
	return d.incarnation.during(func() error { return d.Disk.Rename(from, to) })
}

func (d *disk) Remove(name string) error {
	return d.incarnation.during(func() error { return d.Disk.Remove(name) })
}

func (d *disk) Mkdir(dir string) error {
	return d.incarnation.during(func() error { return d.Disk.Mkdir(dir) })
}

func (d *disk) SyncDir(string) error { return d.incarnation.during(nothing) }
func (d *disk) SyncAll() error       { return d.incarnation.during(nothing) }

func (d *disk) Lock(name string) (io.Closer, error) { return d.Disk.Lock(name) }

// file is a file of disk.
type file struct {
	host.File
	incarnation *incarnation
}

func (f *file) WriteAt(off int64, slices ...[]byte) error {
	return f.incarnation.during(func() error { return f.File.WriteAt(off, slices...) })
}

func (f *file) Truncate(size int64) error {
	return f.incarnation.during(func() error { return f.File.Truncate(size) })
}

func (f *file) Allocate(size int64) error {
	return f.incarnation.during(func() error { return f.File.Allocate(size) })
}

func (f *file) Sync() error { return f.incarnation.during(nothing) }

// incarnationLog discards what a killed broker says of its disk.
type incarnationLog struct {
	slog.Handler
	incarnation *incarnation
}

func (l *incarnationLog) Enabled(ctx context.Context, level slog.Level) bool {
	return l.incarnation.during(nothing) == nil && l.Handler.Enabled(ctx, level)
}

// Handle checks again, because a log level that was set at runtime bypasses Enabled.
func (l *incarnationLog) Handle(ctx context.Context, r slog.Record) error {
	if l.incarnation.during(nothing) != nil {
		return nil
	}
	return l.Handler.Handle(ctx, r)
}

func (l *incarnationLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &incarnationLog{l.Handler.WithAttrs(attrs), l.incarnation}
}

func (l *incarnationLog) WithGroup(name string) slog.Handler {
	return &incarnationLog{l.Handler.WithGroup(name), l.incarnation}
}
