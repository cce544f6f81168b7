package objectstore_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"millrace/internal/backend/objectstore"
	"millrace/internal/backend/objectstore/storetest"
)

func listNames(t *testing.T, address string) (names []string) {
	t.Helper()
	page, err := storetest.Open(t, address).List("", "", deadline)
	must(t, err)
	for _, o := range page {
		names = append(names, o.Name)
	}
	return names
}

func TestNamesThatWindowsReserves(t *testing.T) {
	address := objectstore.DirectoryURL(filepath.Join(t.TempDir(), "My Bucket"))
	b := storetest.Open(t, address)
	want := []string{"topics/CON/1", "topics/a./1", "topics/a/1", "topics/a:b", "topics/nul.txt"}
	for _, name := range want {
		must(t, b.Put(name, []byte(name), true, deadline))
	}
	if got := listNames(t, address); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, name := range want {
		into := make([]byte, 100)
		if n, err := b.Get(name, 0, into, deadline); err != nil || string(into[:n]) != name {
			t.Errorf("Get of %s: got %q, %v, want its name", name, into[:n], err)
		}
		must(t, b.Delete(name, deadline))
	}
	if got := listNames(t, address); got != nil {
		t.Errorf("after deleting all: got %q, want none", got)
	}
}

func TestFilesOfFinderAreNoObjects(t *testing.T) {
	dir := t.TempDir()
	must(t, storetest.Open(t, objectstore.DirectoryURL(dir)).Put("backups/1", digits, false, deadline))
	for _, name := range []string{".DS_Store", "._1"} {
		must(t, os.WriteFile(filepath.Join(dir, "backups", name), nil, 0o600))
	}
	if got, want := listNames(t, objectstore.DirectoryURL(dir)), []string{"backups/1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
