package guestfs

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	exp "github.com/tetratelabs/wazero/experimental/sys"
)

// newFS returns a file system whose source has the file order, and that panics beyond 100 bytes.
func newFS(t *testing.T) *FS {
	source := t.TempDir()
	if err := os.WriteFile(filepath.Join(source, "order"), []byte("apples"), 0o666); err != nil {
		t.Fatal(err)
	}
	return New(Options{Source: source, Now: func() int64 { return 7 }, MaxBytes: 100, Full: func() { panic("full") }})
}

func open(t *testing.T, f *FS, name string, flag exp.Oflag) exp.File {
	t.Helper()
	file, errno := f.OpenFile(name, flag, 0)
	if errno != 0 {
		t.Fatalf("open %s: %v", name, errno)
	}
	return file
}

func TestTheSourceCannotChange(t *testing.T) {
	f := newFS(t)
	open(t, f, "tmp/own", exp.O_CREAT)
	opening := func(name string, flag exp.Oflag) exp.Errno {
		_, errno := f.OpenFile(name, flag, 0)
		return errno
	}
	for what, got := range map[string]exp.Errno{
		"write":       opening("src/order", exp.O_RDWR),
		"truncate":    opening("src/order", exp.O_TRUNC),
		"create":      opening("src/new", exp.O_CREAT),
		"create at /": opening("new", exp.O_CREAT),
		"leave /tmp":  opening("tmp/../src/new", exp.O_CREAT),
		"mkdir":       f.Mkdir("src/new", 0),
		"unlink":      f.Unlink("src/order"),
		"rename from": f.Rename("src/order", "tmp/order"),
		"rename to":   f.Rename("tmp/own", "src/order"),
		"link":        f.Link("src/order", "tmp/order"),
		"symlink":     f.Symlink("../src", "tmp/link"),
		"set time":    f.Utimens("src/order", 1, 1),
	} {
		if got == 0 {
			t.Errorf("%s: got no error, want one", what)
		}
	}
	buffer := make([]byte, 10)
	n, _ := open(t, f, "src/order", exp.O_RDONLY).Read(buffer)
	if stat, _ := f.Stat("src/order"); string(buffer[:n]) != "apples" || stat.Mtim != 7 {
		t.Errorf("got %q of time %d, want apples of the guest's time 7", buffer[:n], stat.Mtim)
	}
}

func TestFilesHaveHolesAndAppend(t *testing.T) {
	f := newFS(t)
	file := open(t, f, "millrace/report", exp.O_CREAT|exp.O_RDWR)
	file.Pwrite([]byte("abc"), 1)
	file.Truncate(3)
	file.Truncate(4)
	open(t, f, "millrace/report", exp.O_WRONLY|exp.O_APPEND).Write([]byte("d"))
	file.Truncate(1 << 40)
	got := []byte("xxxxxxx")
	file.Read(got)
	size, _ := file.Seek(0, io.SeekEnd)
	if want := "\x00ab\x00d\x00\x00"; string(got) != want || size != 1<<40 {
		t.Errorf("got %q and the size %d, want %q and 1 TiB", got, size, want)
	}
}

func TestRemovedFilesFreeTheirSpace(t *testing.T) {
	f := newFS(t)
	for range 3 {
		file := open(t, f, "tmp/new", exp.O_CREAT|exp.O_EXCL|exp.O_WRONLY)
		file.Write(make([]byte, 50))
		file.Close()
		if errno := f.Rename("tmp/new", "tmp/state"); errno != 0 {
			t.Fatal(errno)
		}
	}
	defer func() {
		if got := recover(); got != "full" {
			t.Errorf("got %v from a write beyond the limit, want full", got)
		}
	}()
	open(t, f, "tmp/more", exp.O_CREAT|exp.O_WRONLY).Write(make([]byte, 51))
}
