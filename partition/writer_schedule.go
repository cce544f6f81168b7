package partition

import (
	"slices"
	"time"

	"millrace/internal/storage/iosched"
	"millrace/node/host"
)

// Partitions that grow at the same rate fill their chunks together, and a checkpoint flushes all of them at once. Such
// a burst would delay the writes that acknowledgements wait for, so the writers take turns from the scheduler.

// hurryFor is how long writes stay urgent after the writers have fallen behind a log.
const hurryFor = 200 * time.Millisecond

// hurry makes all segment writes urgent for a while.
func (s *Shared) hurry() {
	now := s.host.Clock.Now()
	began := now >= *s.hurryUntil.Peek()
	s.hurryUntil.Store(new(now.Add(hurryFor)))
	if began {
		for _, w := range s.writers {
			w.waiter.Wake()
		}
	}
}

// urgent reports whether a class of work must not wait, because it frees the writers' queues, the WAL or the disk.
func (s *Shared) urgent(c iosched.Class) bool {
	if s.closing.Peek() > 0 {
		return true
	}
	switch c {
	case iosched.Segments:
		behind := s.host.Clock.Now() < *s.hurryUntil.Peek()
		return behind || (s.o.WALFilling != nil && s.o.WALFilling())
	case iosched.Delete, iosched.Compaction:
		return s.o.DiskFilling != nil && s.o.DiskFilling()
	}
	return false
}

// acquire waits until a piece of background work may start.
func (s *Shared) acquire(c iosched.Class, bytes int64) iosched.Grant {
	if s.urgent(c) {
		return s.o.Scheduler.Urgent(c, bytes)
	}
	return s.o.Scheduler.Acquire(c, bytes)
}

// takeSyncs adds the queued requests to the remaining ones if there is a sync, and lets that go first. While all writes
// are urgent, they keep their order.
func (w *writer) takeSyncs(rest []writeOp) []writeOp {
	if w.queuedSyncs.Peek() == 0 || w.shared.urgent(iosched.Segments) {
		return rest
	}
	known := len(rest)
	rest, _ = w.queue.Drain(slices.Clip(rest))
	w.prepare(rest[known:])
	promoteSyncs(rest)
	return rest
}

// promoteSyncs moves each sync, with the earlier requests for its segment, before all other requests. Acknowledgements
// wait for those. The segment's file exists (see SyncStaged), so they depend on no other request.
func promoteSyncs(ops []writeOp) {
	var synced []*segment
	for i := len(ops) - 1; i >= 0; i-- {
		op := &ops[i]
		op.awaited = slices.Contains(synced, op.seg)
		if op.kind == syncSegment && !op.awaited {
			synced, op.awaited = append(synced, op.seg), true
		}
	}
	slices.SortStableFunc(ops, func(a, b writeOp) int {
		switch {
		case a.awaited == b.awaited:
			return 0
		case a.awaited:
			return -1
		}
		return 1
	})
}

// writePieces writes block-aligned buffers to the positions [at, end) of a segment's file.
func (w *writer) writePieces(file host.File, at, end int64, buffers [][]byte) error {
	for at < end {
		grant, n := w.acquire(end - at)
		var piece [][]byte
		piece, buffers = splitBuffers(buffers, n)
		err := file.WriteAt(at, piece...)
		grant.Done()
		if err != nil {
			return err
		}
		at += n
	}
	return nil
}

// acquire waits until the writer may write the first n of some bytes. It does not wait while a sync is queued, because
// an acknowledgement then waits for this writer.
func (w *writer) acquire(bytes int64) (grant iosched.Grant, n int64) {
	scheduler := w.shared.o.Scheduler
	if w.shared.o.OwnVolume { // no other work on this volume is closer to an acknowledgement
		return scheduler.Foreground(bytes), bytes
	}
	urgent := func() bool { return w.queuedSyncs.Peek() > 0 || w.shared.urgent(iosched.Segments) }
	if !urgent() {
		piece := scheduler.PieceBytes()
		n = min(bytes, piece)
		if grant, ok := scheduler.AcquireUnless(iosched.Segments, n, w.waiter, urgent); ok {
			return grant, n
		}
	}
	if w.queuedSyncs.Peek() > 0 {
		return scheduler.Awaited(bytes), bytes
	}
	return scheduler.Urgent(iosched.Segments, bytes), bytes
}

// splitBuffers divides buffers after n bytes. It may modify the argument.
func splitBuffers(buffers [][]byte, n int64) (head, rest [][]byte) {
	for i, b := range buffers {
		if n == 0 {
			return buffers[:i], buffers[i:]
		}
		if n < int64(len(b)) {
			buffers[i] = b[n:]
			return append(buffers[:i:i], b[:n]), buffers[i:]
		}
		n -= int64(len(b))
	}
	return buffers, nil
}
