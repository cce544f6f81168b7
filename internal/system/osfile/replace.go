package osfile

import (
	"errors"
	"os"
	"path/filepath"
)

// ReplaceDurably writes a small file, so that a crash leaves the old content or the new.
func ReplaceDurably(path string, text []byte) error {
	temporary := path + ".new"
	f, err := Open(temporary, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := Rename(temporary, path); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}
