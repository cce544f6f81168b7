package objectstore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"millrace/internal/backend/objectstore/internal/transfer"
	"millrace/internal/base/human"
	"millrace/internal/storage/bucketio"
	"millrace/internal/storage/volume"
	"millrace/internal/system/oserror"
	"millrace/internal/system/osfile"
	"millrace/node/host"
)

const (
	pageSize = 1000
	// maxFileRequests limits the threads that an unresponsive network file system can block.
	maxFileRequests = 64
	// staging holds the files that are being written. What a crash has left there is deleted after a day.
	staging = ".staging"
)

// directory is a bucket whose objects are files.
type directory struct {
	transfer.Requests
	root  rootGuard
	slots chan struct{}
	tidy  sync.Once
}

func openDirectory(root string, clock host.Clock) *directory {
	d := &directory{root: rootGuard{path: filepath.Clean(root)}, slots: make(chan struct{}, maxFileRequests),
		Requests: transfer.NewRequests(clock, new(transfer.Link))}
	// The first request may come long after an unmount, so the root is identified now. That request reports any error.
	_, _ = inBackground(d, clock.Now().Add(time.Second), func(context.Context) (none struct{}, _ error) {
		return none, d.root.check()
	})
	return d
}

func (d *directory) Close() { d.Cancel() }

// storedName returns the name of an object's file. A topic's name is part of some, and Windows reserves names such as CON.
func storedName(name string) string {
	if runtime.GOOS == "windows" {
		return osfile.EscapeName(name)
	}
	return name
}

func (d *directory) file(name string) string {
	return filepath.Join(d.root.path, filepath.FromSlash(storedName(name)))
}

// objectName is the inverse of storedName.
func objectName(stored string) string {
	if runtime.GOOS == "windows" {
		return osfile.UnescapeName(stored)
	}
	return stored
}

// inBackground runs file operations, which cannot be interrupted, and abandons them when they stall.
func inBackground[T any](d *directory, deadline host.Instant, do func(context.Context) (T, error)) (none T, _ error) {
	ctx, cancel := d.Begin(deadline)
	defer cancel()
	var value T
	done := make(chan error, 1)
	select {
	case <-ctx.Done():
	case d.slots <- struct{}{}:
		go func() {
			err := ctx.Err()
			if err == nil {
				value, err = do(ctx)
			}
			<-d.slots
			done <- err
		}()
	}
	select {
	case <-ctx.Done():
		return none, fmt.Errorf("%s does not respond: %w", d.root.path, context.Cause(ctx))
	case err := <-done:
		if errors.Is(err, fs.ErrPermission) || oserror.Is(err, syscall.EROFS) || errors.Is(err, syscall.ENOTDIR) {
			err = fmt.Errorf("%w: %w", host.ErrBucketRefused, err)
		}
		return value, err
	}
}

// read is inBackground between two checks of the root, so that a missing root is never taken for a missing object.
func read[T any](d *directory, deadline host.Instant, do func(context.Context) (T, error)) (T, error) {
	return inBackground(d, deadline, func(ctx context.Context) (none T, _ error) {
		if err := d.root.check(); err != nil {
			return none, err
		}
		value, err := do(ctx)
		if err := d.root.check(); err != nil {
			return none, err
		}
		return value, err
	})
}

func (d *directory) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	body, end := transfer.Lend(data)
	defer end()
	_, err := inBackground(d, deadline, func(ctx context.Context) (none struct{}, _ error) {
		root, err := d.root.open(true)
		if err != nil {
			return none, err
		}
		defer root.Close()
		d.tidy.Do(func() { tidyStaging(root) })
		staged := path.Join(staging, rand.Text())
		defer func() { _ = remove(root, staged) }()
		if err := stage(root, staged, transfer.WithProgress(ctx, io.NopCloser(body))); err != nil {
			return none, err
		}
		if err := publish(root, staged, storedName(name), ifAbsent); err != nil {
			return none, err
		}
		return none, d.root.check()
	})
	if oserror.Is(err, syscall.ENOSPC) || oserror.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w (%v)", bucketio.ErrFull, human.RootCause(err))
	}
	return err
}

func tidyStaging(root *os.Root) {
	left, _ := fs.ReadDir(root.FS(), staging)
	for _, e := range left {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > 24*time.Hour {
			_ = root.Remove(path.Join(staging, e.Name()))
		}
	}
}

// stage writes a durable file under a temporary name.
func stage(root *os.Root, name string, body io.Reader) error {
	if err := root.MkdirAll(staging, 0o700); err != nil {
		return err
	}
	f, err := createPrivate(root, name)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, body)
	return errors.Join(err, f.Sync(), f.Close())
}

func createPrivate(root *os.Root, name string) (*os.File, error) {
	const flags = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	if runtime.GOOS == "windows" { // a Root ignores the mode there
		return osfile.Open(filepath.Join(root.Name(), filepath.FromSlash(name)), flags, 0o600)
	}
	return root.OpenFile(name, flags, 0o600)
}

// publish durably gives a staged file its name.
func publish(root *os.Root, staged, name string, ifAbsent bool) error {
	err := root.MkdirAll(path.Dir(name), 0o700)
	if err != nil {
		return err
	}
	if ifAbsent {
		if err = osfile.Retry(func() error { return root.Link(staged, name) }); errors.Is(err, fs.ErrExist) {
			return host.ErrExist
		}
	}
	if !ifAbsent || err != nil { // not every file system has hard links
		err = osfile.Retry(func() error { return root.Rename(staged, name) })
	}
	for err == nil && name != "." {
		name = path.Dir(name)
		err = syncDirectory(root, name)
	}
	return err
}

func remove(root *os.Root, name string) error {
	return osfile.Retry(func() error { return root.Remove(name) })
}

func syncDirectory(root *os.Root, name string) error {
	if runtime.GOOS == "windows" { // it needs write access, with which a Root cannot open a directory
		return osfile.SyncDir(filepath.Join(root.Name(), filepath.FromSlash(name)))
	}
	f, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (d *directory) Get(name string, position int64, into []byte, deadline host.Instant) (int, error) {
	l := transfer.NewLoan(into)
	defer l.End()
	return read(d, deadline, func(ctx context.Context) (int, error) {
		f, err := osfile.Open(d.file(name), os.O_RDONLY, 0)
		if errors.Is(err, fs.ErrNotExist) {
			return 0, host.ErrNotExist
		} else if err != nil {
			return 0, err
		}
		defer f.Close()
		section := io.NopCloser(io.NewSectionReader(f, position, int64(len(into))))
		n, err := io.Copy(io.NewOffsetWriter(l, 0), transfer.WithProgress(ctx, section))
		return int(n), err
	})
}

func (d *directory) List(prefix, after string, deadline host.Instant) ([]host.Object, error) {
	dir, _ := path.Split(prefix)
	return read(d, deadline, func(context.Context) ([]host.Object, error) { return d.list(nil, dir, prefix, after) })
}

// list appends the objects in a directory and below it, in the order of their names.
func (d *directory) list(page []host.Object, dir, prefix, after string) ([]host.Object, error) {
	entries, err := os.ReadDir(d.file(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return page, nil
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() && osfile.IsFileManagerData(e.Name()) })
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return volume.IsFileSystemData(e.Name()) })
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = dir + objectName(e.Name())
		if e.IsDir() {
			names[i] += "/"
		}
	}
	slices.Sort(names)
	for _, name := range names {
		switch isDir := strings.HasSuffix(name, "/"); {
		case err != nil || len(page) == pageSize:
			return page, err
		case !strings.HasPrefix(name, prefix) || name == staging+"/":
		case prefix == "" && dir == "" && volume.IsSystemEntry(name): // a .snapshot has copies of all objects
		case isDir && (name > after || strings.HasPrefix(after, name)):
			page, err = d.list(page, name, prefix, after)
		case name > after:
			if info, failed := os.Stat(d.file(name)); failed == nil {
				page = append(page, host.Object{Name: name, Size: info.Size()})
			} else if !errors.Is(failed, fs.ErrNotExist) {
				err = failed
			}
		}
	}
	return page, err
}

func (d *directory) Delete(name string, deadline host.Instant) error {
	_, err := inBackground(d, deadline, func(context.Context) (none struct{}, _ error) {
		root, err := d.root.open(false)
		if root == nil {
			return none, err
		}
		defer root.Close()
		stored := storedName(name)
		if err := remove(root, stored); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return none, err
		}
		for dir := path.Dir(stored); strings.Contains(dir, "/") && root.Remove(dir) == nil; { // only an empty one is removed
			dir = path.Dir(dir)
		}
		return none, nil
	})
	return err
}
