//go:build !linux

package machine

import (
	"os"

	"millrace/internal/system/osfile"
	"millrace/node/host"
)

// These systems have neither syncfs nor direct writes.
func (*disk) syncFileSystems() error      { return nil }
func (*disk) coveredBySyncfs(string) bool { return false }
func probeDirect(string) bool             { return false }

// openFile always uses the page cache.
func openFile(path string, flags int, _ host.Mode) (*os.File, caching, error) {
	f, err := osfile.Open(path, flags, private)
	return f, buffered, err
}

// hasStableInodes is false, because FAT and network shares can renumber a directory that is not open.
func hasStableInodes(string) bool { return false }

// allocate reserves nothing, as on a Linux file system without fallocate.
func allocate(*os.File, int64) error { return nil }

// syncData flushes the drive's cache too: os.File.Sync is F_FULLFSYNC on macOS, and FlushFileBuffers on Windows.
func syncData(f *os.File) error { return f.Sync() }

func (f *file) write(off int64, slices [][]byte) error { return f.writeEach(off, slices) }
