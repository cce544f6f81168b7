package objectstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"millrace/internal/backend/objectstore/storetest"
	"millrace/node/host"
)

func wantEmpty(t *testing.T, dir string) {
	t.Helper()
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("%s: got %v, %v, want an empty directory", dir, entries, err)
	}
}

func TestUnmountedDirectory(t *testing.T) {
	for _, below := range []string{"", "/bucket"} {
		for _, marked := range []bool{true, false} {
			t.Run(fmt.Sprintf("mnt%s,marked=%v", below, marked), func(t *testing.T) {
				mount, share := filepath.Join(t.TempDir(), "mnt"), filepath.Join(t.TempDir(), "share")
				must(t, os.MkdirAll(mount+below+"/claims", 0o700))
				b := storetest.Open(t, "file://"+mount+below)
				if marked {
					must(t, b.Put("claims/1", digits, true, deadline))
				}
				must(t, os.Rename(mount, share))
				must(t, os.Mkdir(mount, 0o700))
				for i, err := range storetest.EachRequest(b) {
					if !strings.Contains(fmt.Sprint(err), "has vanished") || errors.Is(err, host.ErrNotExist) {
						t.Errorf("request %d: got %v, want an error about the directory", i, err)
					}
				}
				wantEmpty(t, mount)
				must(t, os.CopyFS(mount, os.DirFS(share))) // a remount may change the inode numbers
				must(t, errors.Join(storetest.EachRequest(b)...))
			})
		}
	}
}

func TestDirectoryReplacedByAnotherBucket(t *testing.T) {
	dir := t.TempDir()
	b := storetest.Open(t, "file://"+dir)
	must(t, b.Put("a/old", digits, false, deadline))
	must(t, os.RemoveAll(dir))
	must(t, storetest.Open(t, "file://"+dir).Put("a/old", digits, false, deadline))
	for i, err := range storetest.EachRequest(b) {
		if !strings.Contains(fmt.Sprint(err), "was replaced") {
			t.Errorf("request %d: got %v, want an error about the directory", i, err)
		}
	}
}

func TestReadingCreatesNothing(t *testing.T) {
	dir := t.TempDir()
	for _, root := range []string{dir, dir + "/new"} {
		b := storetest.Open(t, "file://"+root)
		_, missing := b.Get("x", 0, make([]byte, 1), deadline)
		if page, err := b.List("", "", deadline); err != nil || len(page) > 0 || !errors.Is(missing, host.ErrNotExist) {
			t.Errorf("got %v, %v and %v, want an empty listing and ErrNotExist", page, err, missing)
		}
	}
	wantEmpty(t, dir)
}
