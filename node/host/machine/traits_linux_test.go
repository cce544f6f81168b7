package machine

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

// pretendType gives a type to the volumes that are found from now on, under a recent kernel, until the test ends.
func pretendType(t *testing.T, magic int64) {
	was := system
	t.Cleanup(func() { system = was })
	system.fstatfs = func(fd int, s *unix.Statfs_t) error {
		err := was.fstatfs(fd, s)
		s.Type = magic
		return err
	}
	pretendKernel("6.1.0")
}

// pretendKernel needs a pretendType before it, which restores the system calls.
func pretendKernel(release string) {
	system.uname = func(u *unix.Utsname) error {
		copy(u.Release[:], release)
		return nil
	}
}

func TestOldKernelsSyncEachFile(t *testing.T) {
	const fileAndDirectory = 2
	for release, want := range map[string]int64{
		"4.18.0-553.el8_10.x86_64": fileAndDirectory,
		"5.8.0":                    fileAndDirectory,
		"5.16.20":                  fileAndDirectory,
		"unknown":                  fileAndDirectory,
		"5.17.0-rc3":               0,
		"6.1.0-18-amd64":           0,
	} {
		t.Run(release, func(t *testing.T) {
			pretendType(t, unix.EXT4_SUPER_MAGIC)
			pretendKernel(release)
			d, err := openDisk(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			defer d.close()
			if err := d.SyncAll(); err != nil {
				t.Fatal(err)
			}
			wantWriteBacks(t, d, "a new file", want, func() error {
				f, err := d.Create("a", 0, host.Mode{})
				if err != nil {
					return err
				}
				return f.Close()
			})
		})
	}
}

func withoutSyncfs(t *testing.T) { pretendType(t, unix.FUSE_SUPER_MAGIC) }

func TestEachMountIsSyncedInItsOwnWay(t *testing.T) {
	root := t.TempDir()
	pretendType(t, unix.XFS_SUPER_MAGIC)
	d, err := openDisk(root)
	if err != nil {
		t.Fatal(err)
	}
	defer d.close()
	calls := 0
	system.syncfs = func(int) error {
		calls++
		return nil
	}
	create := func(name string) func() error {
		return func() error {
			f, err := d.Create(name, 0, host.Mode{})
			if err != nil {
				return err
			}
			return f.Close()
		}
	}
	wantWriteBacks(t, d, "a file on XFS", 0, create("a"))
	withoutSyncfs(t)
	away := elsewhere(t, root)
	wantWriteBacks(t, d, "what an earlier process has left on FUSE", 2, func() error {
		return errors.Join(os.WriteFile(away+"/old", nil, private), os.Symlink(away, root+"/fuse"), d.Mkdir("fuse"))
	})
	wantWriteBacks(t, d, "a file on FUSE", 2, create("fuse/b"))
	wantWriteBacks(t, d, "another file on XFS", 0, create("c"))
	if calls != 4 {
		t.Errorf("got %d calls of syncfs, want 4", calls)
	}
}

func TestFailingDirectWritesAreBufferedAndSynced(t *testing.T) {
	withoutSyncfs(t)
	system.writeAt = func(*os.File, []byte, int64) (int, error) { return 0, unix.EINVAL }
	syncs := 0
	system.fdatasync = func(int) error {
		syncs++
		return nil
	}
	f, err := newHost(t).Disk.Create("wal", 0, host.Mode{Direct: true, Durable: true})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.WriteAt(1, []byte("unaligned")); err != nil || syncs != 1 {
		t.Errorf("got %v and %d syncs, want a buffered write and 1", err, syncs)
	}
}
