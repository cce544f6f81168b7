package wiring

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"millrace/node"
	"millrace/node/config"
)

func needsLinux(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("automatic replacement is refused on this system")
	}
}

func TestCheckMounts(t *testing.T) {
	needsLinux(t)
	base := realPath(t.TempDir())
	table := []mount{
		{"/", "/", "ext4", ""}, {"/", base + "/var", "xfs", ""}, {"/", base + "/nvme", "ext4", ""}, {"/", base + "/wal", "ext4", ""}, {"/", base + "/memory", "tmpfs", ""},
		{"/mnt/disks/ssd0", base + "/bound", "ext4", ""}, {"/volumes/1", base + "/marked", "ext4", ""},
	}
	lookUp := func(path string) (mount, error) {
		for _, m := range table[1:] {
			if path == m.point || strings.HasPrefix(path, m.point+"/") {
				return m, nil
			}
		}
		return table[0], nil
	}
	err := errors.Join(os.Mkdir(base+"/marked", 0o755), os.WriteFile(base+"/marked/"+volumeMarker, nil, 0o644),
		os.Mkdir(base+"/nvme", 0o755), os.Symlink(base+"/nvme", base+"/link"))
	if err != nil {
		t.Fatal(err)
	}
	paths := func(names string) (all []string) {
		for name := range strings.FieldsSeq(names) {
			all = append(all, filepath.Join(base, name))
		}
		return all
	}
	for _, c := range []struct{ dirs, points, want string }{
		{"nvme", "", ""},
		{"link", "", ""},
		{"nvme wal", "", ""},
		{"nvme/broker wal/broker", "nvme wal", ""},
		{"link/broker", "nvme", ""},
		{"marked/broker", "marked", ""},
		{"empty", "", "no volume is mounted at " + base + "/empty"},
		{"var/millrace", "", "list that mount point"},
		{"var/millrace", "nvme", "no volume is mounted at " + base + "/var/millrace"},
		{"nvme empty", "", "no volume is mounted at " + base + "/empty"},
		{"nvme", "nvme/wal", "no volume is mounted at " + base + "/nvme/wal"},
		{"memory", "", "tmpfs"},
		{"bound/broker", "bound", "bind mount of the directory /mnt/disks/ssd0"},
	} {
		got := checkMounts(paths(c.dirs), paths(c.points), lookUp)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("directories %q with the mount points %q: got %q, want %q", c.dirs, c.points, got, c.want)
		}
	}
}

func TestFindMount(t *testing.T) {
	table := "7 1 8:1 / /my\\040data rw - ext4 /dev/sda1 rw\n71 1 8:2 /a\\040b /my\\040data rw shared:1 master:2 - xfs /dev/sda2 rw\n"
	got, err := findMount("pos:\t0\nmnt_id:\t71\nino:\t2\n", table)
	if want := (mount{"/a b", "/my data", "xfs", "71"}); err != nil || got != want {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if got, err := findMount("pos:\t0\n", table); err == nil {
		t.Errorf("without a mount id: got %v, want an error", got)
	}
}

// TestWatchMounts uses the mounts of this machine. A link that changes stands for a volume that is mounted late.
func TestWatchMounts(t *testing.T) {
	needsLinux(t)
	if got, err := mountOf("/proc/sys/absent"); err != nil || got.kind != "proc" {
		t.Errorf("got %v, %v; want a mount of the type proc", got, err)
	}
	o := Options{Dir: filepath.Join(t.TempDir(), "data"), Properties: map[string]string{config.AutoReplace: "true"}}
	check, err := o.watchMounts()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := check(); err != nil || !strings.Contains(got, "no volume is mounted") {
		t.Errorf("got %q, %v; want no volume", got, err)
	}
	if err := os.Symlink(t.TempDir(), o.Dir); err != nil {
		t.Fatal(err)
	}
	if got, err := check(); !errors.Is(err, ErrMountsChanged) {
		t.Errorf("after the change: got %q, %v; want ErrMountsChanged", got, err)
	}
	for _, point := range []string{"/", "data"} {
		o.Properties[config.AutoReplaceMountPoints] = point
		if _, err := o.watchMounts(); !errors.Is(err, node.ErrConfig) {
			t.Errorf("the mount point %q: got %v, want a configuration error", point, err)
		}
	}
}

func TestVolumeMountedOverAnother(t *testing.T) {
	needsLinux(t)
	dir := realPath(t.TempDir())
	top := mount{"/", dir, "ext4", "7"}
	check := watchObstacle([]string{dir}, nil, func(string) (mount, error) { return top, nil })
	if got, err := check(); got != "" || err != nil {
		t.Errorf("got %q, %v; want no obstacle", got, err)
	}
	top.id = "8"
	if got, err := check(); !errors.Is(err, ErrMountsChanged) {
		t.Errorf("got %q, %v; want ErrMountsChanged", got, err)
	}
}
