package machine

import "golang.org/x/sys/unix"

// Segments are written with direct I/O, so their first reader waits for the disk. A large read is usually
// followed by the next range, which the disk can prefetch while the client works. The prefetch is requested
// through a mapping, because only then does the kernel read into huge pages regardless of the device's
// settings, for a quarter of the CPU that fadvise takes. The mapping is never accessed, so a file that
// shrinks meanwhile is harmless.

const (
	// readAheadFrom is the length of a range from which more is read than was asked for.
	readAheadFrom = 128 << 10
	// readAheadMost bounds how far that goes behind the range.
	readAheadMost = 16 << 20
)

// readingAhead limits the threads that wait for readahead. If none is free, readahead is left to the kernel.
var readingAhead = make(chan struct{}, 16)

// readAhead has a range that is about to be sent read into the page cache, and as much again behind it. It does not wait. An error only
// means that the range is read later.
func (f *file) readAhead(off, length int64) {
	if length < readAheadFrom {
		return
	}
	from := off &^ (largePage - 1)
	to := (off + length + min(length, readAheadMost) + largePage - 1) &^ (largePage - 1)
	if f.aheadTo.Load() == to {
		return
	}
	select {
	case readingAhead <- struct{}{}:
	default:
		return
	}
	f.aheadTo.Store(to)
	mapped, err := unix.Mmap(f.fd, from, int(to-from), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		<-readingAhead
		_ = unix.Fadvise(f.fd, from, to-from, unix.FADV_WILLNEED)
		return
	}
	go func() {
		populate(mapped, unix.Madvise)
		_ = unix.Munmap(mapped)
		<-readingAhead
	}()
}

// populate reads what a mapping shows. The first page of each large one brings the rest of it.
func populate(mapped []byte, madvise func([]byte, int) error) {
	err := madvise(mapped, unix.MADV_HUGEPAGE)
	for at := 0; at < len(mapped) && err == nil; at += largePage {
		err = madvise(mapped[at:at+1], unix.MADV_POPULATE_READ)
	}
	if err == unix.EINVAL { // a kernel without large pages, or one before 5.14
		_ = madvise(mapped, unix.MADV_WILLNEED)
	}
}
