package machine

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

func deviceOfDescriptor(t *testing.T, fd int) uint64 {
	t.Helper()
	var s unix.Stat_t
	if err := unix.Fstat(fd, &s); err != nil {
		t.Fatal(err)
	}
	return s.Dev
}

// elsewhere is a directory on another file system than that of dir.
func elsewhere(t *testing.T, dir string) string {
	t.Helper()
	var here, there unix.Stat_t
	if err := unix.Stat(dir, &here); err != nil {
		t.Fatal(err)
	}
	for _, other := range []string{"/dev/shm", "/run/user", "/var/tmp", "/tmp"} {
		if unix.Stat(other, &there) != nil || there.Dev == here.Dev {
			continue
		}
		if made, err := os.MkdirTemp(other, "millrace-"); err == nil {
			t.Cleanup(func() { os.RemoveAll(made) })
			return made
		}
	}
	t.Skip("there is no second file system that can be written to")
	return ""
}

// TestEveryFileSystemIsSyncedAndMeasured has directories, and a file, of the data directory moved to another disk, with links in
// their place.
func TestEveryFileSystemIsSyncedAndMeasured(t *testing.T) {
	pretendType(t, unix.EXT4_SUPER_MAGIC)
	root := t.TempDir()
	away := elsewhere(t, root)
	write := func(name string) func(t *testing.T, d host.Disk) {
		return func(t *testing.T, d host.Disk) {
			f, err := d.Open(name, host.Mode{})
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if err := f.WriteAt(0, []byte("x")); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, use := range map[string]func(t *testing.T, d host.Disk){
		"a directory that is listed": func(t *testing.T, d host.Disk) {
			if names, err := d.List("moved"); err != nil || len(names) != 1 {
				t.Fatal(names, err)
			}
			if names, err := d.List(""); err != nil || len(names) != 2 || names[0] != "moved/" {
				t.Fatalf("a directory that was moved is listed as %q: %v", names, err)
			}
		},
		"a directory that is there": func(t *testing.T, d host.Disk) {
			if err := d.Mkdir("moved"); err != nil {
				t.Fatal(err)
			}
		},
		"a file below": write("moved/file"),
		"a file":       write("single"),
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(away, "file"), nil, 0o644); err != nil {
				t.Fatal(err)
			}
			for link, to := range map[string]string{"moved": away, "single": filepath.Join(away, "file")} {
				if err := os.Symlink(to, filepath.Join(dir, link)); err != nil {
					t.Fatal(err)
				}
			}
			d, err := openDisk(dir)
			if err != nil {
				t.Fatal(err)
			}
			use(t, d)
			was := system
			defer func() { system = was }()
			synced := map[uint64]bool{}
			system.syncfs = func(fd int) error {
				synced[deviceOfDescriptor(t, fd)] = true
				return was.syncfs(fd)
			}
			free := map[bool]uint64{true: 7, false: 9}
			system.fstatfs = func(fd int, s *unix.Statfs_t) error {
				away := deviceOfDescriptor(t, fd) != deviceOfDescriptor(t, int(d.volumes.list()[0].dir.Fd()))
				*s = unix.Statfs_t{Frsize: 1024, Bsize: 1 << 20, Blocks: 10, Bavail: free[away]}
				return nil
			}
			if err := d.SyncAll(); err != nil || len(synced) != 2 {
				t.Errorf("%d file systems were synced, want 2: %v", len(synced), err)
			}
			if u, err := d.Usage(); err != nil || u != (host.Usage{Total: 10 << 10, Free: 7 << 10}) {
				t.Errorf("%+v, %v; want the fullest disk, in fragments", u, err)
			}
			free[true] = 10
			if u, err := d.Usage(); err != nil || u.Free != 9<<10 {
				t.Errorf("%+v, %v; want the fullest disk", u, err)
			}
		})
	}
}
