//go:build unix

package ownership

import (
	"io/fs"
	"os"
	"syscall"
)

// Copy gives an open file the owner and group of another file, if its owner differs.
func Copy(f *os.File, like fs.FileInfo) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	is, want := info.Sys().(*syscall.Stat_t), like.Sys().(*syscall.Stat_t)
	if is.Uid == want.Uid {
		return nil
	}
	return f.Chown(int(want.Uid), int(want.Gid))
}
