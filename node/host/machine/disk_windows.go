package machine

import (
	"errors"
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/windows"

	"millrace/internal/system/osfile"
	"millrace/node/host"
)

// writeBack is a full sync: only an administrator may flush a whole volume, so nothing can be left for flushDrives.
func writeBack(f *os.File) error { return f.Sync() }

// writeBackPath is writeBack for a file or directory that is not open. Flushing a file needs write access.
func writeBackPath(path string, isDir bool) error {
	if isDir {
		return syncDir(path)
	}
	f, err := osfile.Open(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return writeBack(f)
}

func (*disk) flushDrives() error { return nil }

func syncDir(path string) error { return osfile.SyncDir(path) }

// grow gives a new file its size. Windows allocates the space, because the file is not marked as sparse.
func grow(f *os.File, size int64) error { return f.Truncate(size) }

// lockedByte is far beyond the end of the lock file. Locks are mandatory on Windows, and one on the file's contents would
// make a copy of the data directory fail.
func lockedByte() *windows.Overlapped { return &windows.Overlapped{Offset: 1 << 30} }

func lockFile(f *os.File) error   { return lockRange(f, windows.LOCKFILE_EXCLUSIVE_LOCK) }
func lockShared(f *os.File) error { return lockRange(f, 0) }

func lockRange(f *os.File, flags uint32) error {
	err := windows.LockFileEx(windows.Handle(f.Fd()), flags|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, lockedByte())
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return fmt.Errorf("%s: %w", f.Name(), host.ErrLocked)
	}
	return os.NewSyscallError("LockFileEx", err)
}

// unlockFile releases the lock at once. After a Close alone, Windows may take its time.
func unlockFile(f *os.File) {
	_ = windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, lockedByte())
}

// linkCount returns the number of a file's names.
func linkCount(path string) (int, error) {
	info, err := informationOf(path)
	return int(info.NumberOfLinks), err
}

func informationOf(path string) (info windows.ByHandleFileInformation, _ error) {
	f, err := osfile.Open(path, os.O_RDONLY, 0)
	if err != nil {
		return info, err
	}
	defer f.Close()
	return informationOfOpen(f)
}

func informationOfOpen(f *os.File) (info windows.ByHandleFileInformation, _ error) {
	defer runtime.KeepAlive(f)
	err := windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info)
	return info, os.NewSyscallError("GetFileInformationByHandle", err)
}
