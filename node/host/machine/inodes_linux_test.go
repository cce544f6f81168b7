package machine

import (
	"errors"
	"fmt"
	"math"
	"testing"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

func TestOnlyRealInodeLimitsAreReported(t *testing.T) {
	d, was := newHost(t).Disk, system
	defer func() { system = was }()
	for name, c := range map[string]struct {
		reported     unix.Statfs_t
		inodes, free int64
	}{
		"ext4":            {unix.Statfs_t{Files: 1024, Ffree: 7}, 1024, 7},
		"full ext4":       {unix.Statfs_t{Files: 1024}, 1024, 0},
		"btrfs":           {},
		"CephFS":          {reported: unix.Statfs_t{Files: 5000, Ffree: math.MaxUint64}},
		"a shared folder": {reported: unix.Statfs_t{Files: 999, Ffree: 1_000_000}},
		"a constant":      {reported: unix.Statfs_t{Files: 1000, Ffree: 1000}},
		"all bits":        {reported: unix.Statfs_t{Files: math.MaxUint64, Ffree: math.MaxUint64 - 9}},
		"FUSE":            {reported: unix.Statfs_t{Files: 1, Type: unix.FUSE_SUPER_MAGIC}},
	} {
		system.fstatfs = func(_ int, s *unix.Statfs_t) error {
			*s = c.reported
			return nil
		}
		if u, err := d.Usage(); err != nil || u.Inodes != c.inodes || u.FreeInodes != c.free {
			t.Errorf("%s: got %+v and %v, want %d inodes, of which %d are free", name, u, err, c.inodes, c.free)
		}
	}
}

func TestLackOfInodesIsNamed(t *testing.T) {
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "nr_inodes=8"); err != nil {
		t.Skipf("needs root, to mount a file system: %v", err)
	}
	defer unix.Unmount(dir, unix.MNT_DETACH)
	d := diskInUse(t, dir, "a")
	var err error
	for i := 0; err == nil && i < 8; i++ {
		err = d.Mkdir(fmt.Sprint(i))
	}
	for _, err := range []error{err, errorOf(d.Create("file", 0, host.Mode{}))} {
		if !errors.Is(err, host.ErrNoInodes) || !errors.Is(err, host.ErrNoSpace) {
			t.Errorf("got %v, want ErrNoSpace and ErrNoInodes", err)
		}
	}
}
