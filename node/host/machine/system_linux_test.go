package machine

import (
	"bytes"
	"io"
	"testing"

	"golang.org/x/sys/unix"

	"millrace/node/host"
)

// TestInterruptedCallsAreRepeated has a signal interrupt the first call of each kind: nothing is wrong with the disk then.
func TestInterruptedCallsAreRepeated(t *testing.T) {
	pretendType(t, unix.EXT4_SUPER_MAGIC)
	was := system
	defer func() { system = was }()
	calls := map[string]int{}
	interrupted := func(name string) bool {
		calls[name]++
		return calls[name]%2 == 1
	}
	system.fallocate = func(fd int, mode uint32, off, size int64) error {
		if interrupted("fallocate") {
			return unix.EINTR
		}
		return was.fallocate(fd, mode, off, size)
	}
	system.fdatasync = func(fd int) error {
		if interrupted("fdatasync") {
			return unix.EINTR
		}
		return was.fdatasync(fd)
	}
	system.syncfs = func(fd int) error {
		if interrupted("syncfs") {
			return unix.EINTR
		}
		return was.syncfs(fd)
	}
	system.fstatfs = func(fd int, s *unix.Statfs_t) error {
		if interrupted("fstatfs") {
			return unix.EINTR
		}
		return was.fstatfs(fd, s)
	}
	d := newHost(t).Disk
	f, err := d.Create("file", host.Align, host.Mode{})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Allocate(2 * host.Align); err != nil {
		t.Error(err)
	}
	if err := f.Sync(); err != nil {
		t.Error(err)
	}
	if err := d.SyncAll(); err != nil {
		t.Error(err)
	}
	if _, err := d.Usage(); err != nil {
		t.Error(err)
	}
	for name, want := range map[string]int{"fallocate": 4, "fdatasync": 2, "syncfs": 2, "fstatfs": 4} {
		if calls[name] != want {
			t.Errorf("%s was called %d times, want %d", name, calls[name], want)
		}
	}
}

// TestFilesThatTheKernelDoesNotSend are read and written instead, also when it refuses in the middle.
func TestFilesThatTheKernelDoesNotSend(t *testing.T) {
	was := system
	defer func() { system = was }()
	h := newHost(t)
	content := pattern(3 << 20)
	f, err := h.Disk.Create("data", 0, host.Mode{})
	if err == nil {
		err = f.WriteAt(0, content)
	}
	if err != nil {
		t.Fatal(err)
	}
	l, err := h.Transport.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, refusal := range []unix.Errno{unix.EINVAL, unix.ENOSYS} {
		for _, after := range []int{0, 1} {
			calls := 0
			system.sendfile = func(out, in int, off *int64, count int) (int, error) {
				if calls++; calls > after {
					return 0, refusal
				}
				return was.sendfile(out, in, off, min(count, 100_000))
			}
			received := make(chan []byte)
			go func() {
				c, err := l.Accept()
				if err != nil {
					received <- nil
					return
				}
				defer c.Close()
				b := make([]byte, len(content)+4)
				n, _ := io.ReadFull(c, b)
				received <- b[:n]
			}()
			c, err := h.Transport.Dial(l.Addr(), host.Never)
			if err != nil {
				t.Fatal(err)
			}
			n, err := c.Send(host.Part{Bytes: []byte("<<")}, host.Part{File: f, Off: 5, Len: int64(len(content) - 5)}, host.Part{Bytes: []byte(">>")})
			c.Close()
			want := append(append([]byte("<<"), content[5:]...), ">>"...)
			if got := <-received; err != nil || n != int64(len(want)) || !bytes.Equal(got, want) {
				t.Errorf("%v after %d calls: %d bytes were sent, %d came: %v", refusal, after, n, len(got), err)
			}
		}
	}
}

// TestAFileThatWasToBeDirectIsSyncedBeforeItIsClosed: only who has a file open is sure to hear of what the cache cannot write.
func TestAFileThatWasToBeDirectIsSyncedBeforeItIsClosed(t *testing.T) {
	pretendType(t, unix.EXT4_SUPER_MAGIC)
	was := system
	defer func() { system = was }()
	syncs := 0
	system.fdatasync = func(int) error {
		if syncs++; syncs == 2 {
			return unix.EIO
		}
		return nil
	}
	d := newHost(t).Disk
	for i, mode := range []host.Mode{{}, {Direct: true}} {
		opened, err := d.Create([]string{"plain", "direct"}[i], 0, mode)
		if err != nil {
			t.Fatal(err)
		}
		f := opened.(*file)
		f.bufferedDirect = mode.Direct // as on a file system without direct I/O
		if err := f.Close(); err != nil || syncs != i {
			t.Errorf("mode %+v: %d syncs, %v", mode, syncs, err)
		}
	}
	f, err := d.Open("direct", host.Mode{Direct: true})
	if err != nil {
		t.Fatal(err)
	}
	f.(*file).bufferedDirect = true
	if err := f.Close(); err == nil {
		t.Error("nobody hears that the file could not be written")
	}
}
