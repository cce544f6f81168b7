package machine

import (
	"testing"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

// TestDirectIOIsConfirmed gives the responses of statx for file systems and devices that a test cannot count on having.
func TestDirectIOIsConfirmed(t *testing.T) {
	was := system
	defer func() { system = was }()
	system.fstatfs = func(fd int, s *unix.Statfs_t) error {
		err := was.fstatfs(fd, s)
		s.Type = unix.EXT4_SUPER_MAGIC
		return err
	}
	reported := func(memory, offset uint32) unix.Statx_t {
		return unix.Statx_t{Mask: unix.STATX_DIOALIGN, Dio_mem_align: memory, Dio_offset_align: offset}
	}
	for _, c := range []struct {
		name               string
		statx              unix.Statx_t
		err                error
		direct, overwrites bool
	}{
		{"sectors of 512 bytes", reported(4, 512), nil, true, true},
		{"sectors of 4 KiB", reported(512, 4096), nil, true, true},
		{"sectors of 8 KiB", reported(512, 8192), nil, false, false},
		{"memory aligned to 8 KiB", reported(8192, 4096), nil, false, false},
		{"data=journal", reported(0, 0), nil, false, false},
		{"Linux 5.8", unix.Statx_t{}, nil, true, false},
		{"no statx", unix.Statx_t{}, unix.ENOSYS, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			asked := false
			system.statx = func(_ int, _ string, _, _ int, s *unix.Statx_t) error {
				*s, asked = c.statx, true
				return c.err
			}
			created, err := newHost(t).Disk.Create("f", 0, host.Mode{Direct: true, Durable: true})
			if err != nil {
				t.Fatal(err)
			}
			defer created.Close()
			if !asked {
				t.Skip("this file system refuses O_DIRECT")
			}
			f := created.(*file)
			flags, err := unix.FcntlInt(uintptr(f.fd), unix.F_GETFL, 0)
			if err != nil {
				t.Fatal(err)
			}
			if got := flags&unix.O_DIRECT != 0; got != c.direct {
				t.Errorf("O_DIRECT: got %v, want %v", got, c.direct)
			}
			if flags&durableFlag != durableFlag {
				t.Errorf("got flags %#x, want %#x among them", flags, durableFlag)
			}
			if got := f.Overwrites(); got != c.overwrites {
				t.Errorf("Overwrites: got %v, want %v", got, c.overwrites)
			}
		})
	}
}

// TestCachedFileIsDetached checks that pages which nobody refers to are no obstacle. Otherwise no file would ever be recycled.
func TestCachedFileIsDetached(t *testing.T) {
	h := newHost(t)
	f, err := h.Disk.Create("f", 0, host.Mode{})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if !h.Disk.(*disk).volumes.list()[0].overwrites {
		t.Skip("this file system may keep files in memory")
	}
	if err := f.WriteAt(0, make([]byte, 1<<20)); err != nil {
		t.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	if !host.Detach(f) {
		t.Error("Detach of a clean file that was never sent: got false, want true")
	}
}
