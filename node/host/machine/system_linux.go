package machine

import (
	"os"

	"golang.org/x/sys/unix"
)

// system are the system calls whose odd answers a test has to give itself.
var system = struct {
	fallocate func(fd int, mode uint32, off, size int64) error
	fdatasync func(fd int) error
	syncfs    func(fd int) error
	fstatfs   func(fd int, s *unix.Statfs_t) error
	sendfile  func(out, in int, off *int64, count int) (int, error)
	statx     func(fd int, path string, flags, mask int, s *unix.Statx_t) error
	uname     func(u *unix.Utsname) error
	writeAt   func(f *os.File, b []byte, off int64) (int, error)
}{unix.Fallocate, unix.Fdatasync, unix.Syncfs, unix.Fstatfs, unix.Sendfile, unix.Statx, unix.Uname, (*os.File).WriteAt}
