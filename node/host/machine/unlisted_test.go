package machine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestFileSystemDataIsLeftAlone(t *testing.T) {
	root := tempDir(t)
	d, lock := lockedDisk(t, root)
	defer lock.Close()
	for i, name := range []string{".nfs000000000001", ".fuse_hidden0001", ".snapshot/hourly"} {
		dir := fmt.Sprint(i)
		file := filepath.Join(root, dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, nil, private)); err != nil {
			t.Fatal(err)
		}
		if names, err := d.List(dir); err != nil || len(names) > 0 {
			t.Errorf("%s: got the names %q, %v, want none", name, names, err)
		}
		removal := d.Remove(dir)
		if _, err := os.Stat(file); removal != nil || err != nil {
			t.Errorf("%s: got %v for its directory's removal, and then %v, want no errors", name, removal, err)
		}
	}
}
