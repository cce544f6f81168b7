//go:build unix

package wasmtest

import (
	"math"

	"golang.org/x/sys/unix"
)

// reserve takes addresses without memory, so that a guest's memory grows in place, outside the collected heap.
func reserve(size int64) ([]byte, error) {
	return unix.Mmap(-1, 0, int(min(size, math.MaxInt)), unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON)
}

// commit extends the data at the start of the reserved space to a size.
func commit(space, data []byte, size int) ([]byte, error) {
	return space[:size:size], unix.Mprotect(space[len(data):size], unix.PROT_READ|unix.PROT_WRITE)
}

func unreserve(space []byte) { _ = unix.Munmap(space) }
