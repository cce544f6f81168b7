package machine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"millrace/node/host"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func symlink(t *testing.T, target, name string) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs symbolic links")
	}
	noError(t, os.Symlink(target, name))
}

// diskInUse opens and locks a directory as a broker does, and creates the file dir/file in it.
func diskInUse(t *testing.T, root, dir string) *disk {
	t.Helper()
	d, err := openDisk(root)
	noError(t, err)
	t.Cleanup(d.close)
	lock, err := d.Lock("lock")
	noError(t, err)
	t.Cleanup(func() { lock.Close() })
	parts := strings.Split(dir, "/")
	for i := range parts {
		noError(t, d.Mkdir(strings.Join(parts[:i+1], "/")))
	}
	f, err := d.Create(dir+"/file", 0, host.Mode{})
	noError(t, err)
	noError(t, f.Close())
	return d
}

// operationsOnNames are all ways to use the directory a/b, which has one file.
var operationsOnNames = map[string]func(d *disk) error{
	"Create":  func(d *disk) error { return errorOf(d.Create("a/b/new", 0, host.Mode{})) },
	"Open":    func(d *disk) error { return errorOf(d.Open("a/b/file", host.Mode{})) },
	"Missing": func(d *disk) error { return errorOf(d.Open("a/b/missing", host.Mode{ReadOnly: true})) },
	"Rename":  func(d *disk) error { return d.Rename("a/b/file", "a/b/new") },
	"Link":    func(d *disk) error { return d.Link("a/b/file", "a/b/new") },
	"Names":   func(d *disk) error { return errorOf(d.Names("a/b/file")) },
	"Remove":  func(d *disk) error { return d.Remove("a/b/file") },
	"List":    func(d *disk) error { return errorOf(d.List("a/b")) },
	"Mkdir":   func(d *disk) error { return d.Mkdir("a/b/new") },
	"Lock":    func(d *disk) error { return errorOf(d.Lock("a/b/new")) },
	"SyncDir": func(d *disk) error { return d.SyncDir("a/b") },
	"SyncAll": func(d *disk) error { return d.SyncAll() },
	"Usage":   func(d *disk) error { return errorOf(d.Usage()) },
}

func errorOf[T any](_ T, err error) error { return err }

// TestReplacedDirectory puts a copy in the place of each directory on the way to a file.
func TestReplacedDirectory(t *testing.T) {
	for _, replaced := range []string{"data", "data/a", "data/a/b"} {
		for name, operation := range operationsOnNames {
			t.Run(replaced+"/"+name, func(t *testing.T) {
				base := tempDir(t)
				root, path := filepath.Join(base, "data"), filepath.Join(base, filepath.FromSlash(replaced))
				noError(t, os.Mkdir(root, 0o755))
				d := diskInUse(t, root, "a/b")
				if replaced == "data/a/b" && !hasStableInodes(path) {
					t.Skip("on this file system, only a change of the device is detected so far down")
				}
				if err := os.Rename(path, filepath.Join(base, "original")); err != nil {
					t.Skipf("the system protects a directory that is in use: %v", err)
				}
				file := filepath.Join(root, "a", "b", "file")
				noError(t, os.MkdirAll(filepath.Dir(file), 0o755))
				noError(t, os.WriteFile(file, nil, 0o600))

				err := operation(d)
				if !errors.Is(err, host.ErrDirectoryChanged) || errors.Is(err, host.ErrNotExist) || !strings.Contains(err.Error(), path+" ") {
					t.Errorf("got %v, want only ErrDirectoryChanged, for %s", err, path)
				}
				_, kept := os.Stat(file)
				_, created := os.Stat(filepath.Join(root, "a", "b", "new"))
				if kept != nil || created == nil {
					t.Errorf("got %v for the copy's file and %v for a new one, want the copy unchanged", kept, created)
				}
				if err := refuseNoted(path); err == nil || !strings.Contains(err.Error(), "copy nothing") {
					t.Errorf("opening the copy: got %v, want a refusal that protects its files", err)
				}
			})
		}
	}
}

func TestChangedLinkRefusesTheNextStart(t *testing.T) {
	original, other, link := tempDir(t), tempDir(t), filepath.Join(tempDir(t), "data")
	symlink(t, original, link)
	d := diskInUse(t, link, "a")
	pointTo := func(target string) {
		noError(t, os.Remove(link))
		symlink(t, target, link)
	}
	pointTo(other)
	if _, err := d.Usage(); !errors.Is(err, host.ErrDirectoryChanged) {
		t.Fatalf("got %v, want ErrDirectoryChanged", err)
	}
	if _, err := openDisk(link); err == nil || !strings.Contains(err.Error(), "nothing but "+changeNote) {
		t.Errorf("opening the other directory: got %v, want a refusal that names the note", err)
	}
	pointTo(original)
	if _, err := d.List("a"); !errors.Is(err, host.ErrDirectoryChanged) {
		t.Errorf("after the link was restored: got %v, want the change to be final", err)
	}
	again, err := openDisk(link)
	noError(t, err)
	again.close()
}

func TestRenamedDirectoryLeavesItsPathFree(t *testing.T) {
	root := tempDir(t)
	d := diskInUse(t, root, "a")
	noError(t, os.Rename(filepath.Join(root, "a"), filepath.Join(root, "moved")))
	if err := d.Mkdir("a"); !errors.Is(err, host.ErrDirectoryChanged) {
		t.Errorf("got %v, want ErrDirectoryChanged", err)
	}
	if _, err := os.Stat(filepath.Join(root, "a")); err == nil {
		t.Error("got a new directory at the old path, want none")
	}
}

// TestCreationRacesWithAChange switches a link back and forth. Every file whose creation succeeds must be in the original.
func TestCreationRacesWithAChange(t *testing.T) {
	for range 30 {
		original, other, links := tempDir(t), tempDir(t), tempDir(t)
		link := filepath.Join(links, "data")
		symlink(t, original, link)
		d := diskInUse(t, link, "a")
		var switching sync.WaitGroup
		switching.Go(func() {
			for i := range 20 {
				next := filepath.Join(links, "next")
				if err := errors.Join(os.Symlink([]string{other, original}[i%2], next), os.Rename(next, link)); err != nil {
					t.Error(err)
				}
			}
		})
		for i := range 50 {
			name := fmt.Sprint(i)
			f, err := d.Create(name, 0, host.Mode{})
			if err != nil {
				break
			}
			f.Close()
			if _, err := os.Stat(filepath.Join(original, name)); err != nil {
				t.Errorf("got %v for a file that was created, want it in the original directory", err)
			}
		}
		switching.Wait()
	}
}

// TestOwnChangesAreNoChange removes and creates directories while another task verifies them.
func TestOwnChangesAreNoChange(t *testing.T) {
	d := diskInUse(t, tempDir(t), "a")
	var tasks sync.WaitGroup
	tasks.Go(func() {
		for range 300 {
			if err := errors.Join(d.Mkdir("a/b"), d.Remove("a/b")); err != nil {
				t.Errorf("got %v, want no error", err)
				return
			}
		}
	})
	for range 300 {
		if err := d.verifySample(); err != nil {
			t.Errorf("got %v, want no change", err)
			break
		}
	}
	tasks.Wait()
}
