package objectstore

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"millrace/internal/system/osfile"
)

// markerPrefix begins the name of an empty directory that the first write creates in a root. Its random name
// identifies the root across remounts, which can change device and inode numbers. Brokers that race create one each.
const markerPrefix = ".id-"

// rootGuard notices when the directory of a bucket has vanished or been replaced, as by an unmount.
type rootGuard struct {
	path string

	mu sync.Mutex
	// seen is nil until the root has existed.
	seen fs.FileInfo
	// required are the entries by which the root is recognized: its marker, or else its directories, which Delete
	// never removes.
	required []string
	marked   bool
}

// open returns the root, or nil if it has never existed and the caller does not write.
// Operations through the handle cannot reach a directory that takes the root's place later.
func (g *rootGuard) open(write bool) (*os.Root, error) {
	g.mu.Lock()
	if g.marked { // the fields are final, so requests need not wait for each other
		g.mu.Unlock()
	} else {
		defer g.mu.Unlock()
	}
	if g.seen == nil && write {
		if err := os.MkdirAll(g.path, 0o700); err != nil {
			return nil, err
		}
		_ = osfile.SyncDir(filepath.Dir(g.path)) // the parent need not be readable
	}
	root, err := os.OpenRoot(g.path)
	if g.seen == nil && !write && errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		if err = g.recognize(root, write); err == nil {
			return root, nil
		}
		root.Close()
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("the directory %s has vanished or was replaced: mount its file system again, "+
			"or restart the broker to use a new directory", g.path)
	}
	return nil, err
}

// check returns an error if the root is not the one that was seen before.
func (g *rootGuard) check() error {
	root, err := g.open(false)
	if root != nil {
		root.Close()
	}
	return err
}

// recognize returns fs.ErrNotExist for another root than the known one, and otherwise records what identifies it.
func (g *rootGuard) recognize(root *os.Root, write bool) error {
	for _, name := range g.required {
		if _, err := root.Lstat(name); err != nil {
			return err
		}
	}
	if g.marked {
		return nil
	}
	info, err := root.Stat(".")
	if err != nil {
		return err
	}
	required, marked, err := identify(root)
	if err != nil {
		return err
	}
	// An empty root may give way to one with objects: the file system was mounted after the broker's start.
	if g.seen != nil && len(required) == 0 && !os.SameFile(g.seen, info) {
		return fs.ErrNotExist
	}
	if write && !marked {
		required, marked = []string{markerPrefix + rand.Text()}, true
		if err := root.Mkdir(required[0], 0o700); err != nil {
			return err
		}
		if err := syncDirectory(root, "."); err != nil {
			return err
		}
	}
	g.seen, g.required, g.marked = info, required, marked
	return nil
}

// identify returns the marker of a root, or else its directories.
func identify(root *os.Root) (names []string, marked bool, err error) {
	entries, err := fs.ReadDir(root.FS(), ".")
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), markerPrefix) {
			return []string{e.Name()}, true, nil
		}
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, false, err
}
