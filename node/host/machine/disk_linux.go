package machine

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

// openFile opens with the flags that mode asks for. Where direct I/O is not possible the page cache is used, which callers cannot
// tell apart. A file system without any refuses O_DIRECT with EINVAL.
func openFile(path string, flags int, mode host.Mode) (*os.File, caching, error) {
	if mode.Durable {
		flags |= durableFlag
	}
	if mode.Direct {
		f, err := os.OpenFile(path, flags|unix.O_DIRECT, private)
		if err == nil {
			return confirmDirect(f)
		}
		if !errors.Is(err, syscall.EINVAL) {
			return nil, buffered, err
		}
		if flags&os.O_EXCL != 0 {
			os.Remove(path) // some kernels make the file before they refuse the flag
		}
	}
	f, err := os.OpenFile(path, flags, private)
	return f, buffered, err
}

// confirmDirect asks statx(2) what O_DIRECT means for an open file, because opening proves nothing: ext4 accepts the flag and
// buffers with data=journal or fscrypt, and a device with sectors above host.Align fails every write. Both use the page cache.
func confirmDirect(f *os.File) (*os.File, caching, error) {
	var s unix.Statx_t
	err := again(func() error { return system.statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &s) })
	if err != nil || s.Mask&unix.STATX_DIOALIGN == 0 { // before Linux 6.1, or a file system that does not report it
		return f, unconfirmed, nil
	}
	fits := func(alignment uint32) bool { return alignment != 0 && host.Align%alignment == 0 }
	if fits(s.Dio_offset_align) && fits(s.Dio_mem_align) {
		return f, direct, nil
	}
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err == nil {
		_, err = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags&^unix.O_DIRECT)
	}
	if err != nil {
		f.Close()
		return nil, buffered, &os.PathError{Op: "clear O_DIRECT", Path: f.Name(), Err: err}
	}
	return f, buffered, nil
}

// probeDirect reports whether a block can be written and read directly in a directory.
func probeDirect(dir string) bool {
	block, err := unix.Mmap(-1, 0, host.Align, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return false
	}
	defer unix.Munmap(block) //nolint:errcheck // it fails only for a range that is not mapped
	name := filepath.Join(dir, directProbe)
	os.Remove(name) // a crash may have left it
	defer os.Remove(name)
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_RDWR|unix.O_DIRECT, private)
	if err != nil {
		return false
	}
	defer f.Close()
	if _, err := system.writeAt(f, block, 0); err != nil {
		return false
	}
	_, err = f.ReadAt(block, 0)
	return err == nil
}

// grow gives a new file its size with the space allocated.
func grow(f *os.File, size int64) error {
	err := again(func() error { return system.fallocate(int(f.Fd()), 0, 0, size) })
	if errors.Is(err, unix.EOPNOTSUPP) {
		err = f.Truncate(size)
	}
	runtime.KeepAlive(f)
	return err
}

func allocate(f *os.File, size int64) error {
	err := again(func() error { return system.fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, size) })
	runtime.KeepAlive(f)
	if errors.Is(err, unix.EOPNOTSUPP) {
		return nil
	}
	return err
}

// write writes the slices with one call where it can, so that a durable write of several slices waits for the disk once.
func (f *file) write(off int64, slices [][]byte) error {
	if len(slices) == 1 {
		return f.writeEach(off, slices)
	}
	defer runtime.KeepAlive(f)
	rest := append(make([][]byte, 0, len(slices)), slices...)
	for len(rest) > 0 {
		n, err := unix.Pwritev(f.fd, rest[:min(len(rest), 1024)], off)
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return &os.PathError{Op: "pwritev", Path: f.f.Name(), Err: err}
		}
		off += int64(n)
		rest = skip(rest, n)
	}
	return nil
}

// skip drops the first n bytes of the slices.
func skip(slices [][]byte, n int) [][]byte {
	for len(slices) > 0 && n >= len(slices[0]) {
		n -= len(slices[0])
		slices = slices[1:]
	}
	if n > 0 {
		slices[0] = slices[0][n:]
	}
	return slices
}
