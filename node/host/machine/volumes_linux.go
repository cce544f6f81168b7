package machine

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

func statfs(dir *os.File) (s unix.Statfs_t, err error) {
	err = again(func() error { return system.fstatfs(int(dir.Fd()), &s) })
	runtime.KeepAlive(dir)
	return s, err
}

// traitsOf decides by the type of a directory's file system. No test can show whether syncfs has an effect: it also
// succeeds where it does nothing, as on FUSE and 9p. An overlay hides the type of its upper file system.
func traitsOf(dir *os.File) traits {
	s, err := statfs(dir)
	if err != nil {
		return traits{}
	}
	switch uint32(s.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC:
		return traits{overwrites: true, syncfs: syncfsReportsErrors(), dsync: true}
	case unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC:
		return traits{syncfs: syncfsReportsErrors(), dsync: true}
	case unix.FUSE_SUPER_MAGIC, unix.V9FS_MAGIC: // O_DSYNC may reach their server only as a flag that it can ignore
		return traits{}
	}
	return traits{dsync: true}
}

// syncfsReportsErrors reports whether the kernel is Linux 5.17 or later. Before, syncfs can succeed after a failure of
// the journal, and before 5.8 after any failed writeback, so a checkpoint would let the WAL drop the only copy.
func syncfsReportsErrors() bool {
	var u unix.Utsname
	if err := system.uname(&u); err != nil {
		return false
	}
	var major, minor int
	_, err := fmt.Sscanf(unix.ByteSliceToString(u.Release[:]), "%d.%d", &major, &minor)
	return err == nil && (major > 5 || (major == 5 && minor >= 17))
}

// coveredBySyncfs reports whether syncFileSystems includes a path.
func (d *disk) coveredBySyncfs(path string) bool {
	device, err := deviceOf(path)
	covers := func(v *volume) bool { return v.device == device && v.syncfs }
	return err == nil && slices.ContainsFunc(d.volumes.list(), covers)
}

// flushDrives has nothing to do, because each write-back has flushed its drive.
func (*disk) flushDrives() error { return nil }

// usageOf counts in fragments, which can be smaller than the file system's preferred block size.
func usageOf(dir *os.File) (host.Usage, error) {
	s, err := statfs(dir)
	unit := s.Frsize
	if unit == 0 {
		unit = s.Bsize
	}
	usage := host.Usage{Total: int64(s.Blocks) * unit, Free: int64(s.Bavail) * unit}
	if limitsInodes(&s) {
		usage.Inodes, usage.FreeInodes = int64(s.Files), int64(s.Ffree)
	}
	return usage, err
}

// limitsInodes reports whether a file system's inode counts are a real limit. One without a limit reports no inodes, as btrfs
// does, or more free ones than a volume with a root directory can have, as CephFS and shared folders do. A FUSE driver
// may report anything.
func limitsInodes(s *unix.Statfs_t) bool {
	return s.Ffree < s.Files && s.Files <= math.MaxInt64 && s.Type != unix.FUSE_SUPER_MAGIC
}

// hasStableInodes reports whether the file system of a path is known to keep the inode number of a directory that is not open.
func hasStableInodes(path string) bool {
	var s unix.Statfs_t
	if err := again(func() error { return unix.Statfs(path, &s) }); err != nil {
		return false
	}
	switch uint32(s.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC:
		return true
	}
	return false
}
