package partition

import (
	"time"

	"millrace/internal/storage/iosched"
	"millrace/node/host"
)

// A reader that catches up would keep megabytes in the disk's queue, and each durable write would wait for all of them.
// Beside such writes, a range is therefore brought into the page cache in scheduled pieces, before it is read or sent.

const (
	// maxPrefetches limits the tasks that load the range after one that was read, and maxPrefetchBytes that range.
	maxPrefetches    = 16
	maxPrefetchBytes = 4 << 20
	// maxFastPrefetchBytes applies to a consumer of a fast volume. Its next fetch would otherwise wait for the rest,
	// and the search for its last batch would make the kernel read small pages there, which take more CPU.
	maxFastPrefetchBytes = 16 << 20
	// pacedReadReport is how long PacedReadBytes reports a paced read.
	pacedReadReport = 10 * time.Second
)

// pacedRead describes the last scheduled piece of a consumer.
type pacedRead struct {
	bytes int64
	at    host.Instant
}

// PacedReadBytes returns the size of the pieces in which consumers have recently read from the disk, or 0.
func (s *Shared) PacedReadBytes() int64 {
	if last := s.pacedRead.Peek(); s.host.Clock.Now().Sub(last.at) < pacedReadReport {
		return last.bytes
	}
	return 0
}

// load schedules the disk reads for the positions [pos, end) of the file, and starts those for the next range. A search
// for batch headers is too small to wait, and appends can depend on it.
func (x *segmentReader) load(h *handle, pos, end int64) {
	s := x.shared
	unpaced := x.awaited || (x.class == iosched.Read && s.o.UnpacedReads)
	file, ok := h.file.(host.PageLoader)
	if !ok || unpaced || end-pos <= readAhead {
		return
	}
	piece := s.o.Scheduler.ReadBytes(x.class)
	if piece == 0 {
		return
	}
	if !file.Cached(pos, end-pos) {
		h.loading.Do(func() { s.loadPieces(file, x.class, pos, end, x.size) })
	}
	limit := int64(maxPrefetchBytes)
	if x.class == iosched.Read && piece == iosched.LargePage {
		limit = maxFastPrefetchBytes
	}
	// The next read also needs the header after its range.
	x.prefetch(h, file, end, min(end+min(end-pos, limit)+2*readAhead, x.written))
}

// prefetch loads a range in another task, while the reader works on the previous one.
func (x *segmentReader) prefetch(h *handle, file host.PageLoader, pos, end int64) {
	s, class, size := x.shared, x.class, x.size
	if pos >= end || file.Cached(pos, end-pos) {
		return
	}
	if s.prefetches.Add(1) > maxPrefetches || s.closing.Load() > 0 {
		s.prefetches.Add(-1)
		return
	}
	// Both are held by x. The segment's reference keeps the file from being truncated or reused.
	pinned := x.seg.ref
	pinned.Acquire()
	h.ref.Acquire()
	s.host.Tasks.Go("prefetch-"+class.String(), func() {
		h.loading.Do(func() { s.loadPieces(file, class, pos, end, size) })
		h.ref.Release()
		pinned.Release()
		s.prefetches.Add(-1)
	})
}

// awaitPrefetches returns when no prefetch uses the disk any more. Shared.closing must be set.
func (s *Shared) awaitPrefetches() {
	for s.prefetches.Load() > 0 {
		s.host.Clock.Sleep(time.Millisecond)
	}
}

// loadPieces loads the positions [pos, end) of a file that has size bytes.
func (s *Shared) loadPieces(file host.PageLoader, class iosched.Class, pos, end, size int64) {
	for pos < end && s.closing.Peek() == 0 {
		piece := s.o.Scheduler.ReadBytes(class)
		from, n := blockFloor(pos), min(piece, end-blockFloor(pos))
		switch piece {
		case 0:
			return
		case iosched.LargePage:
			from, n = pos-pos%piece, piece
		}
		if !file.Cached(pos, min(from+n, end)-pos) {
			grant := s.acquire(class, min(n, size-from))
			file.Load(from, n)
			grant.Done()
			if class == iosched.Read {
				s.pacedRead.Store(&pacedRead{piece, s.host.Clock.Now()})
			}
		}
		pos = from + n
	}
}
