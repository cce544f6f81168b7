package machine

import (
	"errors"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

// pretendType gives a type to the volumes that are found from now on, until the test ends.
func pretendType(t *testing.T, magic int64) {
	was := system
	t.Cleanup(func() { system = was })
	system.fstatfs = func(fd int, s *unix.Statfs_t) error {
		err := was.fstatfs(fd, s)
		s.Type = magic
		return err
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
