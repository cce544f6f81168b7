//go:build !windows

package osfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Open is os.OpenFile.
func Open(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}

// Rename is os.Rename.
func Rename(from, to string) error { return os.Rename(from, to) }

// Remove is os.Remove. Only Windows needs a directory for the names of removed files.
func Remove(name, _ string) error { return os.Remove(name) }

// SyncDir makes the names in a directory durable.
func SyncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// Retry runs an operation once: no other program's open file can make it fail.
func Retry(operation func() error) error { return operation() }

// Abs is filepath.Abs.
func Abs(path string) (string, error) { return filepath.Abs(path) }
