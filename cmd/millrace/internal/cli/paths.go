package cli

import (
	"os"
	"path/filepath"
	"strings"

	"millrace/internal/system/osfile"
)

// AbsPath returns the absolute form of a path, or the path itself if that fails.
func AbsPath(name string) string {
	if abs, err := osfile.Abs(name); err == nil {
		return abs
	}
	return name
}

// RelPath returns a path relative to the working directory if it lies below that, and otherwise unchanged.
func RelPath(path string) string {
	here, err := os.Getwd()
	if err != nil {
		return path
	}
	if short, err := filepath.Rel(here, path); err == nil && !strings.HasPrefix(short, "..") {
		return short
	}
	return path
}

// Exists reports whether a file or directory exists.
func Exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// HoldsData reports whether dir is the data directory of a broker, or of `start --nodes`.
func HoldsData(dir string) bool {
	for _, name := range []string{"meta", filepath.Join("1", "meta")} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return true
		}
	}
	return false
}
