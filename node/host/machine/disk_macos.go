//go:build unix && !linux

package machine

import (
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

// writeBack moves a file's changes to the drive, whose cache may still lose them. It is the plain fsync of macOS.
func writeBack(f *os.File) error {
	defer runtime.KeepAlive(f)
	if err := again(func() error { return unix.Fsync(int(f.Fd())) }); err != nil {
		return &os.PathError{Op: "fsync", Path: f.Name(), Err: err}
	}
	return nil
}

// flushDrives makes durable what was written back. One F_FULLFSYNC covers all earlier fsyncs on its device (fcntl(2)).
func (d *disk) flushDrives() error {
	for _, v := range d.volumes.list() {
		if err := v.dir.Sync(); err != nil {
			return err
		}
	}
	return nil
}

func syncOpenDir(f *os.File) error { return f.Sync() }

// traitsOf relies on nothing: APFS copies on write, and O_DSYNC does not flush the drive's cache.
func traitsOf(*os.File) traits { return traits{} }

// usageOf reports no inodes: APFS allocates them as needed, and the other file systems report arbitrary numbers.
func usageOf(dir *os.File) (host.Usage, error) {
	var s unix.Statfs_t
	err := again(func() error { return unix.Fstatfs(int(dir.Fd()), &s) })
	runtime.KeepAlive(dir)
	unit := int64(s.Bsize)
	return host.Usage{Total: int64(s.Blocks) * unit, Free: int64(s.Bavail) * unit}, err
}

// grow gives a new file its size, with the space allocated. Truncate alone would leave a hole, which reserves nothing.
func grow(f *os.File, size int64) error {
	if preallocate(f, size) {
		return f.Truncate(size)
	}
	zeros := make([]byte, min(size, 1<<20))
	for at := int64(0); at < size; at += int64(len(zeros)) {
		if _, err := f.WriteAt(zeros[:min(int64(len(zeros)), size-at)], at); err != nil {
			return err
		}
	}
	return nil
}

// These repeat definitions that package unix has only for macOS, so that this file compiles on Linux too.
// disk_darwin_test.go does not compile if they differ.
const (
	fcntlPreallocate = 42
	allocateAll      = 4
	fromEndOfFile    = 3
)

type fstore struct {
	Flags                      uint32
	Posmode                    int32
	Offset, Length, Bytesalloc int64
}

// preallocate reports whether F_PREALLOCATE has allocated all of the space of an empty file. Some file systems refuse it.
func preallocate(f *os.File, size int64) bool {
	if runtime.GOOS != "darwin" {
		return false
	}
	request := &fstore{Flags: allocateAll, Posmode: fromEndOfFile, Length: size}
	// The address is passed as an integer, so the request must not move.
	var pinner runtime.Pinner
	pinner.Pin(request)
	defer pinner.Unpin()
	_, err := unix.FcntlInt(f.Fd(), fcntlPreallocate, int(uintptr(unsafe.Pointer(request))))
	runtime.KeepAlive(f)
	return err == nil && request.Bytesalloc >= size
}
