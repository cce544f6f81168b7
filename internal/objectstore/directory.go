package objectstore

import (
	"cmp"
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
	requests
	root  string
	slots chan struct{}
	tidy  sync.Once
}

func (d *directory) Close() { d.close() }

func (d *directory) file(name string) string { return filepath.Join(d.root, filepath.FromSlash(name)) }

// inBackground runs file operations, which cannot be interrupted, and abandons them at the deadline.
func inBackground[T any](d *directory, deadline host.Instant, do func() (T, error)) (none T, _ error) {
	ctx, cancel := d.begin(deadline)
	defer cancel()
	var value T
	done := make(chan error, 1)
	select {
	case <-ctx.Done():
	case d.slots <- struct{}{}:
		go func() {
			err := ctx.Err()
			if err == nil {
				value, err = do()
			}
			<-d.slots
			done <- err
		}()
	}
	select {
	case <-ctx.Done():
		return none, fmt.Errorf("%s does not respond: %w", d.root, ctx.Err())
	case err := <-done:
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.ENOTDIR) {
			err = fmt.Errorf("%w: %w", host.ErrBucketRefused, err)
		}
		return value, err
	}
}

func (d *directory) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	body, end := lend(data)
	defer end()
	_, err := inBackground(d, deadline, func() (none struct{}, err error) {
		staged, err := d.stage(body)
		defer os.Remove(staged)
		if err = cmp.Or(err, os.MkdirAll(filepath.Dir(d.file(name)), 0o700)); err != nil {
			return none, err
		}
		if ifAbsent {
			if err = os.Link(staged, d.file(name)); errors.Is(err, fs.ErrExist) {
				return none, host.ErrExist
			}
		}
		if !ifAbsent || err != nil { // not every file system has hard links
			err = os.Rename(staged, d.file(name))
		}
		for err == nil && name != "." {
			name = path.Dir(name)
			err = syncDirectory(d.file(name))
		}
		return none, err
	})
	return err
}

// stage writes a durable file under a temporary name.
func (d *directory) stage(body io.Reader) (name string, err error) {
	if err := os.MkdirAll(d.file(staging), 0o700); err != nil {
		return "", err
	}
	d.tidy.Do(func() {
		_ = syncDirectory(filepath.Dir(d.root)) // in case the root is new; its parent need not be readable
		left, _ := os.ReadDir(d.file(staging))
		for _, e := range left {
			if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > 24*time.Hour {
				os.Remove(d.file(staging + "/" + e.Name()))
			}
		}
	})
	f, err := os.CreateTemp(d.file(staging), "")
	if err != nil {
		return "", err
	}
	_, err = io.Copy(f, body)
	return f.Name(), errors.Join(err, f.Sync(), f.Close())
}

func syncDirectory(name string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (d *directory) Get(name string, position int64, into []byte, deadline host.Instant) (int, error) {
	l := &loan{data: into}
	defer l.end()
	return inBackground(d, deadline, func() (int, error) {
		f, err := os.Open(d.file(name))
		if errors.Is(err, fs.ErrNotExist) {
			return 0, host.ErrNotExist
		} else if err != nil {
			return 0, err
		}
		defer f.Close()
		n, err := io.Copy(io.NewOffsetWriter(l, 0), io.NewSectionReader(f, position, int64(len(into))))
		return int(n), err
	})
}

func (d *directory) List(prefix, after string, deadline host.Instant) ([]host.Object, error) {
	dir, _ := path.Split(prefix)
	return inBackground(d, deadline, func() ([]host.Object, error) { return d.list(nil, dir, prefix, after) })
}

// list appends the objects in a directory and below it, in the order of their names.
func (d *directory) list(page []host.Object, dir, prefix, after string) ([]host.Object, error) {
	entries, err := os.ReadDir(d.file(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return page, nil
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		if names[i] = dir + e.Name(); e.IsDir() {
			names[i] += "/"
		}
	}
	slices.Sort(names)
	for _, name := range names {
		switch isDir := strings.HasSuffix(name, "/"); {
		case err != nil || len(page) == pageSize:
			return page, err
		case !strings.HasPrefix(name, prefix) || name == staging+"/":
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
	_, err := inBackground(d, deadline, func() (none struct{}, err error) {
		if err := os.Remove(d.file(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return none, err
		}
		for dir := path.Dir(name); strings.Contains(dir, "/") && os.Remove(d.file(dir)) == nil; { // only an empty one is removed
			dir = path.Dir(dir)
		}
		return none, nil
	})
	return err
}
