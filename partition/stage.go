package partition

import (
	"bytes"
	"fmt"
	"slices"

	"millrace/partition/batch"
)

// stagingState tracks the uncommitted batches placed in the active segment after the log end. Readers do not see them,
// and Append need not copy them again. SyncStaged makes their complete blocks durable.
type stagingState struct {
	batches []stagedBatch
	// end is the offset after the last staged batch.
	end int64
	// listed is the active segment of the durable checkpoint, and listing that of the last BeginCheckpoint. Each is nil
	// if the segment had no file then.
	listed, listing *segment
	// prepared is the last segment whose file PrepareSegment created.
	prepared    *segment
	truncations []*pendingTruncation
}

// stagedBatch identifies a staged batch by its size and by its header up to and including the CRC.
type stagedBatch struct {
	prefix [stagedPrefixBytes]byte
	size   int
	// first is the chunk in which the batch begins, or nil if it begins a block. The batch holds a reference to it, so
	// that ClearStaged finds the bytes before the batch in memory.
	first *chunk
	// synced is set once SyncStaged has covered the batch.
	synced bool
}

func (s *stagedBatch) release() {
	if s.first != nil {
		s.first.ref.Release()
		s.first = nil
	}
}

// forget empties the list of staged batches.
func (s *stagingState) forget() {
	for i := range s.batches {
		s.batches[i].release()
	}
	s.batches = nil
}

const stagedPrefixBytes = 21

// pendingTruncation is a rolled segment whose file must be truncated to size once the WAL no longer refers to the
// staged bytes after that position.
type pendingTruncation struct {
	seg  *segment
	size int64
	// begun is true if the truncation is safe as soon as the pending checkpoint is durable.
	begun bool
}

// Stage places a batch that may soon be committed after the end of the log and any batches already staged, and returns
// its position in the segment. It returns false if the batch does not follow them or does not fit the segment, if it is
// malformed, if the log is closed or dropped, or if a write has failed. The caller must later Append the staged batches
// in order, or call ClearStaged. A different batch may be staged at the same position only after the WAL has durably
// dropped the first.
func (l *Log) Stage(b []byte) (int64, bool) {
	h, err := batch.Parse(b)
	end := l.end
	if len(l.tail.stage.batches) > 0 {
		end = l.tail.stage.end
	}
	if err != nil || l.closed || l.dropped {
		return 0, false
	}
	follows := h.Size() == len(b) && h.BaseOffset == end && h.LastOffsetDelta >= 0
	fits := l.tail.pos+int64(len(b)) <= maxSegmentBytes && h.LastOffset()-l.info.Base <= 1<<31-1
	if !follows || !fits {
		return 0, false
	}
	if len(l.tail.stage.batches) == 0 {
		l.resume(len(b))
	}
	at := l.tail.pos
	s := stagedBatch{size: len(b)}
	copy(s.prefix[:], b)
	if at != blockFloor(at) {
		s.first = l.tail.chunk
		s.first.ref.Acquire() // cannot fail: the log holds a reference
	}
	l.tail.stage.batches = append(l.tail.stage.batches, s)
	l.tail.stage.end = h.LastOffset() + 1
	if err := l.write(b); err != nil { // a writer has failed, which stops the node
		return 0, false
	}
	l.assertInvariants()
	return at, true
}

// takeStaged reports whether b is the first staged batch, and if so removes it from the list. On a mismatch it discards
// all staged batches.
func (l *Log) takeStaged(b []byte) bool {
	if len(l.tail.stage.batches) == 0 {
		return false
	}
	if next := &l.tail.stage.batches[0]; next.size != len(b) || !bytes.Equal(next.prefix[:], b[:stagedPrefixBytes]) {
		l.ClearStaged()
		return false
	}
	l.tail.stage.batches[0].release()
	l.tail.stage.batches = l.tail.stage.batches[1:]
	return true
}

// ClearStaged discards the staged batches. Their bytes stay in the file until they are overwritten.
func (l *Log) ClearStaged() {
	if len(l.tail.stage.batches) == 0 {
		return
	}
	t, pos := &l.tail, l.info.Bytes
	floor := blockFloor(pos)
	if t.chunk != nil {
		l.submitChunk(true, nil)
	}
	// Readers may still use the old chunks, so do not overwrite them. Hide their bytes from floor on, and continue in a
	// new chunk.
	var chunks []*chunk
	for _, c := range t.chunks {
		switch {
		case c.seg != l.active || c.at+int64(len(c.mem)) <= floor:
			chunks = append(chunks, c)
		case c.at < floor:
			chunks = append(chunks, c.upTo(int(floor-c.at)))
		}
	}
	t.chunks, t.pos, t.flushed = chunks, pos, pos
	if first := t.stage.batches[0].first; first != nil {
		l.startChunk(first.mem[floor-first.at:pos-first.at], 1)
	}
	t.stage.forget()
	l.assertInvariants()
}

// PrepareSegment creates the file of the active segment, so that SegmentListed is true after the next checkpoint even
// without records.
func (l *Log) PrepareSegment() {
	if l.shared.InodesLeft() < 0 {
		return // the file only speeds up the first large batches
	}
	l.tail.stage.prepared = l.active
	l.writer.post(writeOp{kind: createSegment, seg: l.active})
}

// SegmentListed reports whether a durable checkpoint names the active segment and its file, so that the name is durable
// and Open keeps the file.
func (l *Log) SegmentListed() bool { return l.tail.stage.listed == l.active }

// SegmentFile returns the path of the active segment's file.
func (l *Log) SegmentFile() string { return l.active.name + logSuffix }

// SyncStaged makes the staged batches durable up to the returned position, a block boundary. done is called from
// another task. SegmentListed must be true. The file keeps these bytes until a durable checkpoint covers them.
func (l *Log) SyncStaged(done func(error)) int64 {
	t := &l.tail
	l.active.walEnd = max(l.active.walEnd, l.tail.stage.end)
	for i := len(t.stage.batches) - 1; i >= 0 && !t.stage.batches[i].synced; i-- {
		t.stage.batches[i].synced = true
	}
	l.writer.queuedSyncs.Add(1)
	if t.chunk != nil && blockFloor(t.used) > t.written {
		t.chunk.ref.Acquire() // cannot fail: the log holds a reference
		op := writeOp{kind: writeChunk, seg: l.active, chunk: t.chunk, from: t.written, to: blockFloor(t.used)}
		t.written = op.to
		l.shared.queued.Add(int64(op.to - op.from))
		l.writer.post(op)
	}
	if !l.writer.queue.Post(writeOp{kind: syncSegment, seg: l.active, onSynced: done}) {
		l.writer.queuedSyncs.Add(-1)
		l.writer.executedSyncs.Add(1)
		l.shared.writerProgress.Wake()
		done(ErrDropped)
	}
	l.assertInvariants()
	return blockFloor(t.pos)
}

// walRefersAfter reports whether the WAL may refer to staged batches in this file that a log ending at end has not
// applied.
func (g *segment) walRefersAfter(end int64) bool { return g.neededForReplay || g.walEnd > end }

// Replayed notifies the log that each entry recovered from the WAL has been applied or never will be, so that the files
// in Options.ReferencedByWAL may be truncated or deleted.
func (l *Log) Replayed() {
	l.eachWALReferenced(func(g *segment) { g.neededForReplay = false })
}

// ReleaseStaged notifies the log that the WAL refers to no staged batch after the log end, or will not once the next
// checkpoint is durable.
func (l *Log) ReleaseStaged() {
	l.eachWALReferenced(func(g *segment) { g.walEnd = min(g.walEnd, l.end) })
}

// AwaitsCheckpoint reports whether files wait for the next checkpoint to be truncated or deleted.
func (l *Log) AwaitsCheckpoint() bool {
	return len(l.tail.stage.truncations)+len(l.awaitingCheckpoint) > 0
}

// eachWALReferenced visits the segments that the write-ahead log may refer to.
func (l *Log) eachWALReferenced(visit func(*segment)) {
	visit(l.active)
	for _, g := range l.awaitingCheckpoint {
		visit(g)
	}
	for _, c := range l.tail.stage.truncations {
		visit(c.seg)
	}
}

// beginTruncations records the active segment of the checkpoint that begins, and selects the pending truncations whose
// bytes the WAL no longer needs. They wait until the checkpoint is durable, because replay after an earlier crash would
// still read those bytes.
func (l *Log) beginTruncations() {
	l.tail.stage.listing = nil
	if l.info.Bytes > 0 || l.tail.stage.prepared == l.active {
		l.tail.stage.listing = l.active
	}
	for _, c := range l.tail.stage.truncations {
		c.begun = c.begun || !c.seg.walRefersAfter(l.end)
	}
}

// finishTruncations submits the truncations that beginTruncations selected, now that the checkpoint is durable.
func (l *Log) finishTruncations() {
	l.tail.stage.listed = l.tail.stage.listing
	l.tail.stage.truncations = slices.DeleteFunc(l.tail.stage.truncations, func(c *pendingTruncation) bool {
		sameSegment := func(r *rolledSegment) bool { return r.seg == c.seg }
		// A segment in neither list is being deleted, and needs no truncation.
		if c.begun && (slices.ContainsFunc(l.rolled, sameSegment) || slices.ContainsFunc(l.damaged, sameSegment)) {
			l.writer.post(writeOp{kind: finishSegment, seg: c.seg, size: c.size})
		}
		return c.begun
	})
}

// Skip leaves a hole for a committed batch whose bytes were lost locally. h has the header fields that are known.
func (l *Log) Skip(h batch.Header, wall int64) error {
	if h.BaseOffset != l.end || h.LastOffsetDelta < 0 || l.closed || l.dropped {
		return fmt.Errorf("skip offset %d of %v, which ends at %d", h.BaseOffset, l.id, l.end)
	}
	l.ClearStaged()
	l.jump(h.LastOffset() + 1)
	l.startEpoch(h.LeaderEpoch, h.BaseOffset)
	l.trackProducer(&h, &Batch{Wall: wall})
	l.incarnation++
	l.dirty = true
	l.assertInvariants()
	return nil
}

// jump advances the log end to end and starts a new active segment there. No segment covers the skipped offsets.
func (l *Log) jump(end int64) {
	if l.info.Bytes > 0 {
		l.Roll()
		l.active.ref.Release() // the empty segment that Roll started has no file
	} else {
		l.ClearStaged()
		l.awaitingCheckpoint = append(l.awaitingCheckpoint, l.active) // its file may hold staged batches
	}
	l.end = end
	l.newActive()
}
