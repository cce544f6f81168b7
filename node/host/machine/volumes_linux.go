package machine

import (
	"math"
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

func statfs(dir *os.File) (s unix.Statfs_t, err error) {
	err = again(func() error { return system.fstatfs(int(dir.Fd()), &s) })
	runtime.KeepAlive(dir)
	return s, err
}

// overwrites reports whether the file system of a directory is ext4 or XFS.
func overwrites(dir *os.File) bool {
	s, err := statfs(dir)
	return err == nil && (s.Type == unix.EXT4_SUPER_MAGIC || s.Type == unix.XFS_SUPER_MAGIC)
}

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
