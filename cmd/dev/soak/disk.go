//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"millrace/internal/system/ctxtime"
)

const (
	diskBytes = 384 << 20
	// minFreeBytes is half of the reserve that a broker keeps on such a disk.
	minFreeBytes = diskBytes / 20
)

// disk is a tmpfs of diskBytes.
type disk struct {
	path string
	// minFree is the lowest free space that watch has seen.
	minFree atomic.Int64
}

func mountDisk(path string) (*disk, error) {
	if err := os.Mkdir(path, 0o755); err != nil {
		return nil, err
	}
	if err := unix.Mount("soak", path, "tmpfs", 0, fmt.Sprint("size=", diskBytes)); err != nil {
		return nil, fmt.Errorf("mount a tmpfs at %s: %w", path, err)
	}
	d := &disk{path: path}
	d.minFree.Store(diskBytes)
	return d, nil
}

// unmount ignores errors, because the mount ends with the namespace anyway.
func (d *disk) unmount() {
	_ = unix.Unmount(d.path, unix.MNT_DETACH)
	_ = os.Remove(d.path)
}

func (d *disk) used() (bytes, inodes int64, err error) {
	var s unix.Statfs_t
	err = unix.Statfs(d.path, &s)
	return int64(s.Blocks-s.Bavail) * int64(s.Bsize), int64(s.Files - s.Ffree), err
}

// fill creates a file that brings the usage to three quarters.
func (d *disk) fill() error {
	used, _, err := d.used()
	if err != nil {
		return err
	}
	missing := diskBytes*3/4 - used
	if missing <= 0 {
		return nil
	}
	f, err := os.Create(filepath.Join(d.path, "ballast"))
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Fallocate(int(f.Fd()), 0, 0, missing)
}

// watch polls often, because a compaction that fills the disk frees it again as soon as it fails.
func (d *disk) watch(ctx context.Context) {
	for ctxtime.Sleep(ctx, 25*time.Millisecond) == nil {
		if used, _, err := d.used(); err == nil {
			d.minFree.Store(min(d.minFree.Load(), diskBytes-used))
		}
	}
}
