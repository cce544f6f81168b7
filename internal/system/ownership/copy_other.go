//go:build !unix

package ownership

import (
	"io/fs"
	"os"
)

// Copy does nothing here: files inherit their permissions from the directory.
func Copy(*os.File, fs.FileInfo) error { return nil }
