//go:build linux && !race

package simcmd

import (
	"runtime"
	"runtime/debug"
	"syscall"
)

const (
	// hugeHeapBytes is the part of the heap that gets huge pages: more than most runs use.
	hugeHeapBytes = 192 << 20
	// ballastBytes are allocated and never touched, so they take no memory. The runtime keeps a tenth more than the heap in use and
	// returns the rest to the system, which splits huge pages. With the ballast, that tenth is enough for the next run.
	ballastBytes = 1 << 30
)

// useHugePages asks for transparent huge pages, which many distributions give only on request. Go has no setting for that, but
// the advice outlives a slice, and the allocator reuses its addresses. The caller keeps the ballast, and collects garbage next.
func useHugePages() (ballast []byte) {
	if limit := debug.SetMemoryLimit(-1); limit < 1<<62 {
		debug.SetMemoryLimit(limit + ballastBytes)
	}
	heap := make([]byte, hugeHeapBytes)
	_ = syscall.Madvise(heap, syscall.MADV_HUGEPAGE) // small pages are only slower
	ballast = make([]byte, ballastBytes)
	runtime.KeepAlive(heap)
	return ballast
}
