//go:build unix

package machine

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

func lockFile(f *os.File) error   { return flock(f, unix.LOCK_EX) }
func lockShared(f *os.File) error { return flock(f, unix.LOCK_SH) }

// unlockFile leaves it to Close, which releases the lock at once.
func unlockFile(*os.File) {}

func flock(f *os.File, how int) error {
	err := again(func() error { return unix.Flock(int(f.Fd()), how|unix.LOCK_NB) })
	if err == unix.EWOULDBLOCK {
		return fmt.Errorf("%s: %w", f.Name(), host.ErrLocked)
	}
	return err
}

// linkCount returns the number of a file's names.
func linkCount(path string) (int, error) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return int(info.Sys().(*syscall.Stat_t).Nlink), nil
}

// syncDir makes the names in a directory durable.
func syncDir(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return syncOpenDir(f)
}

// again repeats a system call that a signal has interrupted, as package os does with those that it makes.
func again(call func() error) error {
	for {
		if err := call(); err != unix.EINTR {
			return err
		}
	}
}

// writeBackPath is writeBack for a file or directory that is not open.
func writeBackPath(path string, _ bool) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return writeBack(f)
}
