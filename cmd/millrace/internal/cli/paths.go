package cli

import (
	"os"
	"path/filepath"
	"strings"
)

// AbsPath is a data directory as people are told. No name is the working directory.
func AbsPath(name string) string {
	if abs, err := filepath.Abs(name); err == nil {
		return abs
	}
	return name
}

// RelPath is a path as somebody in the working directory would write it.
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

func Exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// HoldsData says that a broker has kept its data in a directory, or several in one process have.
func HoldsData(dir string) bool {
	for _, name := range []string{"meta", filepath.Join("1", "meta")} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return true
		}
	}
	return false
}
