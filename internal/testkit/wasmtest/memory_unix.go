//go:build unix

package wasmtest

import (
	"math"

	"golang.org/x/sys/unix"
)

// reserve takes addresses without memory, so that a guest's memory grows in place, outside the collected heap.
func reserve(size int64) ([]byte, error) {
	space, err := unix.Mmap(-1, 0, int(min(size, math.MaxInt)), unix.PROT_NONE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err == nil {
		preferHugePages(space)
	}
	return space, err
}

// commit extends the data at the start of the reserved space to a size. It makes some more accessible, because a huge
// page must be accessible as a whole.
func commit(space, data []byte, size int) ([]byte, error) {
	const hugePageBytes = 2 << 20
	added := space[len(data):min(size+hugePageBytes, len(space))]
	return space[:size:size], unix.Mprotect(added, unix.PROT_READ|unix.PROT_WRITE)
}

func unreserve(space []byte) { _ = unix.Munmap(space) }
