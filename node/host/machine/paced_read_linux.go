package machine

import (
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// adviceBytes limits one request for pages. The kernel cuts a larger one down to the device's read-ahead.
const adviceBytes = 128 << 10

// Cached implements host.PageLoader.
func (f *file) Cached(off, length int64) bool {
	from := off &^ int64(os.Getpagesize()-1)
	var stat unix.Cachestat_t
	span := unix.CachestatRange{Off: uint64(from), Len: uint64(off + length - from)}
	if unix.Cachestat(uint(f.fd), &span, &stat, 0) == nil { // since Linux 6.5; it needs no mapping
		return stat.Cache*uint64(os.Getpagesize()) >= span.Len
	}
	pages, err := f.residency(from, int(off+length-from))
	return err == nil && !slices.ContainsFunc(pages, func(state byte) bool { return !resident(state) })
}

// Load implements host.PageLoader. An error only means that the range is read later.
func (f *file) Load(off, length int64) {
	f.loaded.Store(true)
	if length == largePage && off%largePage == 0 && f.loadLargePage(off) {
		return
	}
	end := off + length
	if !f.random.Swap(true) {
		f.stopReadAhead(off)
	}
	for at := off; at < end; at += adviceBytes {
		_ = unix.Fadvise(f.fd, at, min(adviceBytes, end-at), unix.FADV_WILLNEED)
	}
	var last [1]byte
	for at := off; at < end; at += adviceBytes {
		_, _ = f.f.ReadAt(last[:], min(at+adviceBytes, end)-1)
	}
}

// loadLargePage reads one large page as readAhead does, and reports whether the kernel can do that.
func (f *file) loadLargePage(off int64) bool {
	mapped, err := unix.Mmap(f.fd, off, largePage, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return false
	}
	defer unix.Munmap(mapped) //nolint:errcheck // it fails only for a range that is not mapped
	if unix.Madvise(mapped, unix.MADV_HUGEPAGE) != nil || unix.Madvise(mapped, unix.MADV_RANDOM) != nil {
		return false
	}
	// The first page that is missing brings the others. The search for a batch may have read one end already.
	for _, at := range []int{0, largePage / 2, largePage - os.Getpagesize()} {
		if err := unix.Madvise(mapped[at:at+1], unix.MADV_POPULATE_READ); err != nil {
			return err == unix.EFAULT // the file ends within the page
		}
	}
	return true
}

// stopReadAhead ends the kernel's own read-ahead, which the search for batch boundaries starts too. Reading a page that
// was read ahead continues it whatever the advice, so those pages are evicted.
func (f *file) stopReadAhead(off int64) {
	_ = unix.Fadvise(f.fd, 0, 0, unix.FADV_RANDOM)
	_ = unix.Fadvise(f.fd, off, 2*readAheadMost, unix.FADV_DONTNEED)
}

// paced reports whether the broker decides what is read ahead of a range. That ends, and the kernel's read-ahead
// resumes, when it sends a range that it has not loaded.
func (f *file) paced(off, length int64) bool {
	if !f.loaded.Load() {
		return false
	}
	if length < readAheadFrom || f.Cached(off, length) {
		return true
	}
	f.loaded.Store(false)
	if f.random.Swap(false) {
		_ = unix.Fadvise(f.fd, 0, 0, unix.FADV_NORMAL)
	}
	return false
}
