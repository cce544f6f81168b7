package osfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// retryFor is how long an operation waits for another program to close a file. It is below the time after which a broker
// takes its disk for stalled.
const retryFor = 5 * time.Second

const shareAll = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE

// Retry repeats an operation for as long as it fails because another program may have the file open.
func Retry(operation func() error) error {
	// The pauses are added up, because the clock jumps when a laptop wakes from sleep.
	var waited time.Duration
	for pause := time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		err := operation()
		if !mayBeHeld(err) || waited >= retryFor {
			return err
		}
		time.Sleep(pause)
		waited += pause
	}
}

// mayBeHeld includes denied access, which is also how Windows reports a pending deletion, a rename over an open file, and
// the rename of a directory with an open file in it.
func mayBeHeld(err error) bool {
	return isAny(err, windows.ERROR_SHARING_VIOLATION, windows.ERROR_LOCK_VIOLATION, windows.ERROR_USER_MAPPED_FILE,
		windows.ERROR_DELETE_PENDING, windows.ERROR_ACCESS_DENIED)
}

func isAny(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// Open is os.OpenFile for the flags O_RDONLY, O_WRONLY, O_RDWR, O_CREATE and O_EXCL.
func Open(name string, flag int, perm fs.FileMode) (*os.File, error) {
	if flag&^(os.O_WRONLY|os.O_RDWR|os.O_CREATE|os.O_EXCL) != 0 {
		return nil, &fs.PathError{Op: "open", Path: name, Err: errors.ErrUnsupported}
	}
	var access, attributes uint32 = windows.GENERIC_READ, windows.FILE_ATTRIBUTE_NORMAL
	if flag&(os.O_WRONLY|os.O_RDWR) != 0 {
		access |= windows.GENERIC_WRITE
	} else {
		attributes |= windows.FILE_FLAG_BACKUP_SEMANTICS // a directory needs it
	}
	var disposition uint32 = windows.OPEN_EXISTING
	switch {
	case flag&os.O_EXCL != 0:
		disposition = windows.CREATE_NEW
		attributes |= windows.FILE_FLAG_OPEN_REPARSE_POINT // as on Unix, an existing link is not followed
	case flag&os.O_CREATE != 0:
		disposition = windows.OPEN_ALWAYS
	}
	var security *windows.SecurityAttributes
	var err error
	if flag&os.O_CREATE != 0 && perm&0o077 == 0 {
		if security, err = privateAttributes(); err != nil {
			return nil, &fs.PathError{Op: "open", Path: name, Err: err}
		}
	}
	var handle windows.Handle
	err = Retry(func() (err error) {
		handle, err = createFile(name, access, security, disposition, attributes)
		return err
	})
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(handle), name), nil
}

func createFile(name string, access uint32, security *windows.SecurityAttributes, disposition, attributes uint32) (windows.Handle, error) {
	path, err := SystemPath(name)
	if err != nil {
		return windows.InvalidHandle, err
	}
	return windows.CreateFile(path, access, shareAll, security, disposition, attributes, 0)
}

// privateAttributes is the equivalent of mode 0600. The ACL is protected, so it inherits nothing from the directory.
var privateAttributes = sync.OnceValues(func() (*windows.SecurityAttributes, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	descriptor, err := windows.SecurityDescriptorFromString("D:P(A;;FA;;;" + user.User.Sid.String() + ")(A;;FA;;;SY)(A;;FA;;;BA)")
	if err != nil {
		return nil, err
	}
	return &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: descriptor}, nil
})

// SystemPath converts a path for a Windows API. A long one gets the prefix that lifts the limit of 260 characters.
func SystemPath(name string) (*uint16, error) {
	// A directory's path must leave space for a file name of 12 characters.
	const maxPlain = 247
	path, err := filepath.Abs(name)
	if err != nil {
		return nil, err
	}
	switch {
	case len(path) <= maxPlain, strings.HasPrefix(path, `\\?\`), strings.HasPrefix(path, `\\.\`):
	case strings.HasPrefix(path, `\\`):
		path = `\\?\UNC` + path[1:]
	default:
		path = `\\?\` + path
	}
	return windows.UTF16PtrFromString(path)
}

// Abs is filepath.Abs, and spells the part of the path that exists as the file system does. Shells disagree even on the case of
// the drive letter, and a table's location is compared as text.
func Abs(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if stored, err := filepath.EvalSymlinks(path); err == nil {
		return stored, nil
	}
	if filepath.Dir(path) == path {
		return path, nil
	}
	parent, err := Abs(filepath.Dir(path))
	return filepath.Join(parent, filepath.Base(path)), err
}

// Rename is os.Rename. It replaces a file that is open only on NTFS, and within one directory.
func Rename(from, to string) error {
	return Retry(func() error {
		err := os.Rename(from, to)
		if errors.Is(err, windows.ERROR_ACCESS_DENIED) && renameOverOpenFile(from, to) {
			return nil
		}
		return err
	})
}

// renameOverOpenFile uses os.Root, whose Rename asks for POSIX semantics. os.Rename does not.
func renameOverOpenFile(from, to string) bool {
	if filepath.Dir(from) != filepath.Dir(to) {
		return false
	}
	root, err := os.OpenRoot(filepath.Dir(from))
	if err != nil {
		return false
	}
	defer root.Close()
	return root.Rename(filepath.Base(from), filepath.Base(to)) == nil
}

// Remove is os.Remove. A file is first renamed into the directory trash, where [IsRemoved] recognizes it.
//
// Only NTFS frees the name of a removed file that is still open. Elsewhere, as on exFAT, the name could not be used again,
// nor its directory be removed. If the process ends between the two steps, the caller must remove the file from trash.
func Remove(name, trash string) error {
	info, err := os.Lstat(name)
	if err != nil {
		return err
	}
	if info.Mode().IsRegular() {
		moved := filepath.Join(trash, removedPrefix+rand.Text())
		switch err := Retry(func() error { return os.Rename(name, moved) }); {
		case err == nil:
			name = moved
		case isAny(err, windows.ERROR_NOT_SAME_DEVICE, windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL):
			// The file is removed where it is. A full disk may have no space for a new directory entry.
		default:
			return err
		}
	}
	return Retry(func() error { return os.Remove(name) })
}

// SyncDir makes the names in a directory durable. It does nothing if the file system cannot flush a directory, or if the
// user may not write to it, as to the root of a drive.
func SyncDir(dir string) error {
	handle, err := createFile(dir, windows.GENERIC_WRITE, nil, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS)
	if err == nil {
		err = errors.Join(windows.FlushFileBuffers(handle), windows.CloseHandle(handle))
	}
	// Another program's handle, such as that of a shell or a file watcher, may deny write access for any length of time.
	impossible := isAny(err, windows.ERROR_ACCESS_DENIED, windows.ERROR_SHARING_VIOLATION, windows.ERROR_INVALID_FUNCTION,
		windows.ERROR_INVALID_PARAMETER, windows.ERROR_NOT_SUPPORTED)
	if err == nil || impossible {
		return nil
	}
	return &fs.PathError{Op: "sync", Path: dir, Err: err}
}
