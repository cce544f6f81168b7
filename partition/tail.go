package partition

import (
	"fmt"

	"millrace/node/host"
)

// tail is the in-memory write state of a log. Only the owner uses it.
type tail struct {
	// pos is the next write position in the active segment. It includes staged batches and bytes not yet in the file.
	pos int64
	// chunk is the chunk being appended to, or nil. Its first used bytes are filled, and its first written bytes,
	// always whole blocks, have been submitted to the writer.
	//
	// Invariant: written <= used <= len(chunk.mem), and chunk.at+used == pos.
	chunk         *chunk
	used, written int
	// chunks lists the chunks that may still be in memory, oldest first. It is shared with views.
	chunks []*chunk
	// nextChunkSize is the preferred size of the next chunk. makeChunk adjusts it to the batch and the memory limits.
	nextChunkSize int
	// sinceCheckpoint counts the bytes added since the last BeginCheckpoint. The active segment has been submitted to
	// the writer at least up to position flushed.
	sinceCheckpoint, flushed int64
	// lastWrite completes when the most recent chunk that was full, or ended a segment, has been written.
	lastWrite *host.Future[error]
	stage     stagingState
	// last is the partial last block while there is no chunk, or nil.
	last *LastBlock
	// failed is true if a write error interrupted a batch, so that pos is no batch boundary. The node is then stopping.
	failed bool
}

// write copies b to the end of the active segment.
func (l *Log) write(b []byte) error {
	t := &l.tail
	if t.sinceCheckpoint == 0 {
		l.shared.firstWrites.Add(1)
	}
	t.sinceCheckpoint += int64(len(b))
	for len(b) > 0 {
		if t.chunk == nil {
			l.startChunk(nil, len(b)) // at a block boundary, since the caller has called resume
		}
		n := copy(t.chunk.mem[t.used:], b)
		t.used += n
		t.pos += int64(n)
		b = b[n:]
		if t.used == len(t.chunk.mem) {
			if err := l.completeChunk(); err != nil {
				t.failed = true
				return err
			}
		}
	}
	return nil
}

// startChunk allocates the chunk to append to. It begins with partial, the bytes of the segment's last block, because
// direct I/O rewrites whole blocks.
func (l *Log) startChunk(partial []byte, incoming int) {
	t := &l.tail
	t.nextChunkSize = l.shared.chunkSizeFor(t.nextChunkSize)
	chunk := l.makeChunk(blockFloor(t.pos), incoming+len(partial))
	t.used, t.written = copy(chunk.mem, partial), 0
	t.addChunk(chunk)
}

// makeChunk allocates a chunk at position at. Sizes double with each chunk up to Options.LargestChunk, and are capped
// at Options.ChunkUnderPressure while the node exceeds Options.TailBytes.
func (l *Log) makeChunk(at int64, incoming int) *chunk {
	t, o := &l.tail, &l.shared.o
	size := min(max(t.nextChunkSize, powerCeil(incoming), o.SmallestChunk), o.LargestChunk)
	if l.shared.tails.Load()+int64(size) > o.TailBytes {
		size = min(size, max(o.ChunkUnderPressure, o.SmallestChunk))
	}
	t.nextChunkSize = min(2*size, o.LargestChunk)
	c := newChunk(l.shared.host, l.active, at, size)
	l.shared.tails.Add(int64(len(c.mem)))
	return c
}

func (t *tail) addChunk(c *chunk) {
	for len(t.chunks) > 0 && !t.chunks[0].alive() {
		t.chunks = t.chunks[1:]
	}
	t.chunks = append(t.chunks, c)
	t.chunk = c
}

// completeChunk submits a full chunk to the writer. It never waits: see QueueWait.
func (l *Log) completeChunk() error {
	t, s := &l.tail, l.shared
	if err, failed := s.failed.Try(); failed {
		return err
	}
	if s.queued.Load() > s.o.QueueBytes/2 && outstanding(t.lastWrite) {
		s.hurry()
	}
	t.lastWrite = host.NewFuture[error](s.host.Tasks)
	l.submitChunk(true, t.lastWrite)
	return nil
}

// submitChunk queues the unwritten part of the current chunk for writing. A partial last block is written from a
// zero-padded copy. With complete, the log stops appending to the chunk and its reference passes to the writer.
func (l *Log) submitChunk(complete bool, done *host.Future[error]) {
	l.submitWrite(l.chunkWrite(complete, done))
}

// chunkWrite is the first half of submitChunk. Its result must be passed to submitWrite.
func (l *Log) chunkWrite(complete bool, done *host.Future[error]) writeOp {
	t, s := &l.tail, l.shared
	op := writeOp{kind: writeChunk, seg: l.active, chunk: t.chunk, from: t.written, to: blockFloor(t.used),
		complete: complete, done: done}
	if rest := t.chunk.mem[op.to:t.used]; len(rest) > 0 {
		op.paddedBlock = s.host.Buffers.Get(host.Align)
		n := copy(op.paddedBlock.Bytes(), rest)
		clear(op.paddedBlock.Bytes()[n:])
	}
	if complete {
		s.tails.Add(-int64(len(t.chunk.mem)))
		t.chunk = nil
	} else {
		t.chunk.ref.Acquire() // cannot fail: the log holds a reference
		t.written, op.flush = op.to, true
	}
	return op
}

func (l *Log) submitWrite(op writeOp) {
	l.shared.queued.Add(op.queuedBytes())
	l.writer.post(op)
}

// finishTail submits the last chunk of a segment being rolled, and resets the write position.
func (l *Log) finishTail() {
	t := &l.tail
	if t.chunk != nil {
		t.lastWrite = host.NewFuture[error](l.shared.host.Tasks)
		op := l.chunkWrite(true, t.lastWrite)
		op.endsSegment = true
		l.submitWrite(op)
	}
	// Each chunk doubles the size of the next, so tiny segments would otherwise get the largest chunks.
	t.nextChunkSize = min(t.nextChunkSize, powerCeil(int(t.pos)))
	t.pos, t.flushed, t.last = 0, 0, nil
}

// flushTail submits the unwritten bytes for a checkpoint, and adapts the chunk size to the amount appended since the
// last one.
func (l *Log) flushTail() {
	t, o := &l.tail, &l.shared.o
	since := t.sinceCheckpoint
	t.sinceCheckpoint = 0
	t.nextChunkSize = min(max(powerCeil(int(since/4)), o.SmallestChunk), o.LargestChunk)
	if t.chunk == nil || t.flushed == t.pos {
		return
	}
	t.flushed = t.pos
	if len(t.chunk.mem) <= o.SmallestChunk || since >= int64(len(t.chunk.mem)/8) {
		l.submitChunk(false, nil)
		return
	}
	// The chunk is too large for the current append rate. Pass it to the cache and continue in a smaller one.
	old, floor := t.chunk, blockFloor(t.used)
	rest := old.mem[floor:t.used]
	c := l.makeChunk(old.at+int64(floor), len(rest)+1)
	copy(c.mem, rest)
	l.submitChunk(true, nil)
	t.chunks = t.chunks[: len(t.chunks)-1 : len(t.chunks)-1]
	if floor > 0 {
		// Expose only the old chunk's complete blocks. If the new chunk is evicted first, readers must not fall back on
		// the outdated partial block.
		t.chunks = append(t.chunks, old.upTo(floor))
	}
	t.used, t.written = len(rest), 0
	t.addChunk(c)
}

// Idle frees the chunk being appended to. The owner calls it when the log has not grown for some time; only the partial
// last block stays in memory. It has no effect if the log is Dirty or has staged batches. No checkpoint may be pending,
// or the bytes might not be in the file yet.
func (l *Log) Idle() {
	if t := &l.tail; !l.dirty && len(t.stage.batches) == 0 && t.chunk != nil && t.flushed == t.pos {
		l.keepLastBlock()
		t.release(l.shared)
		l.Publish()
	}
}

// release drops the chunk being appended to, without writing it.
func (t *tail) release(s *Shared) {
	if t.chunk == nil {
		return
	}
	s.tails.Add(-int64(len(t.chunk.mem)))
	t.chunk.ref.Release()
	t.chunk, t.used, t.written = nil, 0, 0
	t.chunks = t.chunks[: len(t.chunks)-1 : len(t.chunks)-1]
}

// discardChunksBelow removes from future views the chunks of segments whose base offset is below base.
func (t *tail) discardChunksBelow(base int64) {
	n := 0
	for n < len(t.chunks) && t.chunks[n].seg.base < base {
		n++
	}
	t.chunks = append([]*chunk(nil), t.chunks[n:]...)
}

// readBack fills p from the segment's file at position at, bypassing the chunks.
func (s *Shared) readBack(g *segment, p []byte, at int64) error {
	h, err := s.acquireHandle(g, false)
	if err != nil {
		return err
	}
	defer h.ref.Release()
	return h.readFull(g, p, at)
}

// readFull fills p from the file. It reports a short or failed read as ErrCorrupt.
func (h *handle) readFull(g *segment, p []byte, at int64) error {
	n, err := h.file.ReadAt(p, at)
	if n == len(p) {
		return nil
	}
	return fmt.Errorf("segment %s ends at %d of the %d bytes at %d (%v): %w", g.name, n, len(p), at, err, ErrCorrupt)
}
