package dirorigin

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestCopiesAreDetected(t *testing.T) {
	original, duplicate, renamed := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "renamed")
	if creationTime(original) == "" {
		t.Skip("the file system has no creation times")
	}
	start := func(dir, resource string, want bool) {
		t.Helper()
		path := filepath.Join(dir, "marker")
		if got, err := Copied(path, resource); got != want || err != nil {
			t.Fatalf("Copied(%s, %s): got %v, %v, want %v", path, resource, got, err, want)
		}
		if err := Mark(path, resource); err != nil {
			t.Fatal(err)
		}
	}
	start(original, "first", false)
	start(original, "the lake", false)
	time.Sleep(20 * time.Millisecond) // file times advance with the kernel's tick
	if err := os.CopyFS(duplicate, os.DirFS(original)); err != nil {
		t.Fatal(err)
	}
	start(duplicate, "the lake", true)
	start(duplicate, "another", false)
	start(duplicate, "the lake", true)
	if err := os.Rename(original, renamed); err != nil {
		t.Fatal(err)
	}
	start(renamed, "the lake", false)
}
