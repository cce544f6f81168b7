package machine

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	systemfiles "millrace/internal/storage/volume"
	"millrace/internal/system/osfile"
)

// unlisted reports whether List leaves out a directory entry. The broker refuses a partition with a file that it does
// not know, and neither the file system nor a look at the directory with Finder must cause that.
func unlisted(e fs.DirEntry) bool { return disposable(e) || systemfiles.IsFileSystemData(e.Name()) }

// disposable reports whether an unlisted entry is deleted with its directory.
func disposable(e fs.DirEntry) bool {
	name := e.Name()
	return !e.IsDir() && (osfile.IsFileManagerData(name) || osfile.IsRemoved(name) || name == directProbe)
}

// removeWithUnlisted removes a directory that List shows as empty, and otherwise returns notEmpty. If the file system's
// own entries prevent that, it stays without an error, as after a crash just before its removal.
func (d *disk) removeWithUnlisted(dir string, notEmpty error) error {
	entries, err := os.ReadDir(dir)
	if err != nil || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !unlisted(e) }) {
		return notEmpty
	}
	kept := false
	for _, e := range entries {
		if disposable(e) {
			_ = osfile.Remove(filepath.Join(dir, e.Name()), d.root) // if it stays, removing the directory fails
		} else {
			kept = true
		}
	}
	err = osfile.Remove(dir, d.root)
	if kept && errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}
