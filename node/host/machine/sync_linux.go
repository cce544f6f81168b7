//go:build !nosync

package machine

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// durableFlag makes each write return only when its bytes, and the metadata needed to read them, are on stable storage.
const durableFlag = unix.O_DSYNC

func syncData(f *os.File) error {
	defer runtime.KeepAlive(f)
	return again(func() error { return system.fdatasync(int(f.Fd())) })
}

func syncOpenDir(f *os.File) error { return f.Sync() }

// writeBack is a full sync on Linux.
func writeBack(f *os.File) error { return f.Sync() }

func (d *disk) syncFileSystems() error {
	for _, v := range d.volumes.list() {
		if !v.syncfs {
			continue
		}
		if err := again(func() error { return system.syncfs(int(v.dir.Fd())) }); err != nil {
			return err
		}
	}
	return nil
}
