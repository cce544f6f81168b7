package partition

import (
	"fmt"
	"slices"

	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/history"
	"millrace/partition/remote"
)

// Batch is a committed record batch with the leader's decisions from its Raft entry. It is Append's only input, so all
// replicas reach the same state regardless of their clocks and configuration.
type Batch struct {
	// Bytes is the whole batch, with base offset and leader epoch stamped.
	Bytes []byte
	// Wall is the leader's wall clock for the entry, in milliseconds since 1970.
	Wall int64
	// Roll starts a new segment before the batch, unless the active one is empty.
	Roll bool
}

// Log is the log of one partition. Only the owner may call methods that modify it or read unpublished state, such as
// End and Producers. Any task may call View, Watch, the read methods and the offset lookups.
type Log struct {
	shared *Shared
	writer *writer
	id     ID
	dir    string
	// dirRef counts the users of the directory: the log and each segment. The directory of a dropped log is deleted
	// after the last release.
	dirRef *host.Ref
	// dirReady is set when the writer has prepared the directory of a new log. It is nil for a log from Open.
	dirReady *host.Future[error]

	// Invariant: 0 <= logStart <= lastStable() <= end.
	logStart, end int64
	epochs        []EpochStart // ascending; shared with views
	producers     *Producers
	rolled        []*rolledSegment // ascending and disjoint; copy-on-write
	active        *segment
	info          SegmentInfo // describes the active segment
	tail          tail
	// open lists the open transactions, sorted by first offset.
	open []openTransaction
	// aborted lists the aborted transactions whose markers are in the active segment. It is shared with views.
	aborted []AbortedTransaction

	// ledger, remote, importing, foreign and spans are the fields of External.
	ledger    *remote.Ledger
	remote    *remote.List
	importing ImportState
	foreign   []AbortedTransaction
	spans     []history.Span
	// entries holds the active segment's index entries from number entriesFrom on. Those numbered below flushedEntries
	// have been submitted to the writer.
	//
	// Invariant: entriesFrom <= flushedEntries <= entriesFrom+len(entries) == info.Entries.
	entries        []indexEntry
	entriesFrom    int64
	flushedEntries int64

	// fills are new files, from repair or compaction, that join rolled once a checkpoint that lists them is durable.
	fills []*pendingFill
	// damaged are the segments marked as corrupt. They are not served, but kept for Salvage.
	damaged []*rolledSegment
	// hasHoles is true if offsets are missing between two rolled segments.
	hasHoles bool
	// generations is the next unused file generation. Fills and compactions increment it from their own tasks.
	generations *host.Counter

	// marks record how far the log is compacted. They are ascending and copy-on-write.
	marks []CleanMark
	// compactionReach is the highest offset up to which an installed compaction has mapped keys.
	compactionReach int64
	// expiredBelow is CompactOptions.Safe of the last complete compaction that had one.
	expiredBelow int64
	// compaction is the finished compaction that waits for a durable checkpoint, or nil.
	compaction *pendingCompaction
	// incarnation changes when compaction marks may have become invalid, as after corruption or a repair. It starts at
	// a random value, so a restart changes it too.
	incarnation int64

	// A segment removed from the log is deleted in two steps, because recovery needs its file as long as the durable
	// checkpoint lists it. BeginCheckpoint moves it from awaitingCheckpoint to awaitingDurable, and Checkpointed
	// releases it for deletion.
	awaitingCheckpoint, awaitingDurable []*segment
	// durableEnd is the end of the log as of the durable checkpoint, and pendingEnd as of the last BeginCheckpoint.
	durableEnd, pendingEnd filePosition
	// checkpointBase and checkpointEntries are the active segment's base offset and index entry count as of the last
	// BeginCheckpoint.
	checkpointEntries, checkpointBase int64
	// rolledBytes is the total size of the rolled segments, and rolledMaxTimestamp their largest timestamp, or -1.
	rolledBytes, rolledMaxTimestamp int64
	// rolledAborted counts their aborted transactions, and rolledChecksums the bytes of their pieceLists.
	rolledAborted, rolledChecksums int
	// rolledWithEntries counts those that have index entries in memory.
	rolledWithEntries int
	// described is kept for the next checkpoint, which then need not read them. It is empty once they have changed.
	described describedSegments

	dirty   bool
	dropped bool
	closed  bool
	// save is the argument of Detach, or nil.
	save func() error

	view     *host.Snapshot[View]
	watchers *host.Watchers
}

// rolledSegment is an immutable description of a segment. A View also uses one as its snapshot of the active segment.
type rolledSegment struct {
	seg  *segment
	info SegmentInfo
	// entries holds the index entries from number entriesFrom on, which may not be in the index file yet.
	entries     []indexEntry
	entriesFrom int64
	// aborted lists the aborted transactions whose markers are in this segment, sorted by marker offset.
	aborted []AbortedTransaction
}

// hasEntries reports whether some of the segment's index entries are in memory.
func (r *rolledSegment) hasEntries() bool { return r.entriesFrom < r.info.Entries }

// ID returns the partition's id.
func (l *Log) ID() ID { return l.id }

// End returns the offset of the next record. Unlike View.End, it includes unpublished appends.
func (l *Log) End() int64 { return l.end }

// Producers returns the state of idempotent producers as of the last Append.
func (l *Log) Producers() *Producers { return l.producers }

// Append adds a batch, whose base offset must equal End. It copies the bytes, and readers see them after Publish. It
// does not wait for the writers, so the owner must ask QueueWait first. An error is fatal to the node, because a
// committed entry cannot be applied.
func (l *Log) Append(b Batch) error {
	h, err := batch.Parse(b.Bytes)
	switch {
	case l.closed || l.dropped:
		err = ErrDropped
	case err != nil:
	case h.Size() != len(b.Bytes):
		err = fmt.Errorf("a batch of %d bytes declares a size of %d", len(b.Bytes), h.Size())
	case h.BaseOffset != l.end:
		err = fmt.Errorf("a batch begins at offset %d, the log ends at %d", h.BaseOffset, l.end)
	case h.LastOffsetDelta < 0:
		err = fmt.Errorf("a batch has the last offset delta %d", h.LastOffsetDelta)
	}
	if err != nil {
		return fmt.Errorf("append to %v: %w", l.id, err)
	}
	size := int64(len(b.Bytes))
	// Roll even without b.Roll if a position or relative offset would overflow its 32-bit index field.
	if b.Roll || l.info.Bytes+size > maxSegmentBytes || h.LastOffset()-l.info.Base > 1<<31-1 {
		l.Roll()
	}
	staged := l.takeStaged(b.Bytes)
	if !staged {
		l.resume(len(b.Bytes))
	}
	l.indexBatch(&h)
	if !staged {
		err = l.write(b.Bytes)
	}
	if err != nil {
		return fmt.Errorf("append to %v: %w", l.id, err)
	}
	if l.info.Bytes == 0 {
		l.info.FirstTimestamp, l.info.FirstWall = h.MaxTimestamp, b.Wall
	}
	l.info.Bytes += size
	l.info.recordCompacted(&h, b.Bytes, l.shared.verifiedBytes)
	l.info.Transactional = l.info.Transactional || h.Transactional() || h.Control()
	l.info.MaxTimestamp = max(l.info.MaxTimestamp, h.MaxTimestamp)
	l.info.LastWall = b.Wall
	l.end = h.LastOffset() + 1
	l.info.End = l.end
	l.startEpoch(h.LeaderEpoch, h.BaseOffset)
	l.trackProducer(&h, &b)
	l.dirty = true
	l.assertInvariants()
	return nil
}

// indexBatch adds an index entry for the batch about to be appended, if it is far enough from the last indexed batch.
func (l *Log) indexBatch(h *batch.Header) {
	if !indexEntryDue(l.info.Bytes, l.info.Indexed, l.shared.o.IndexInterval) {
		return
	}
	e := indexEntry{rel: uint32(h.BaseOffset - l.info.Base), pos: uint32(l.info.Bytes),
		maxTimestampBefore: l.info.MaxTimestamp}
	l.entries = append(l.entries, e)
	l.info.Entries++
	l.info.Indexed = l.info.Bytes
}

// Roll starts a new segment at the end, unless the current one is empty.
func (l *Log) Roll() {
	if l.info.Bytes == 0 {
		return
	}
	l.ClearStaged()
	l.finishTail()
	if l.active.walRefersAfter(l.end) {
		// Defer the truncation: the WAL refers to staged bytes after the last batch, and needs them after a crash.
		l.active.overlong = true
		l.tail.stage.truncations = append(l.tail.stage.truncations, &pendingTruncation{seg: l.active, size: l.info.Bytes})
		l.writer.post(writeOp{kind: trimSpare, seg: l.active})
	} else {
		l.writer.post(writeOp{kind: finishSegment, seg: l.active, size: l.info.Bytes})
	}
	l.flushIndex()
	if l.info.Entries == 0 {
		l.writer.post(writeOp{kind: omitIndex, seg: l.active})
	}
	r := &rolledSegment{seg: l.active, info: l.info, entries: l.entries, entriesFrom: l.entriesFrom, aborted: l.aborted}
	l.setRolled(append(slices.Clip(l.rolled), r))
	l.newActive()
	l.active.previousBytes = r.info.Bytes
	l.dirty = true
	l.assertInvariants()
}

// newActive starts an empty active segment at the log end. Its file is created by the first write.
func (l *Log) newActive() {
	l.dirRef.Acquire() // cannot fail: the log holds a reference
	l.active = newSegment(l.shared, l.writer, l.dir, l.dirRef, l.end, 0, false)
	l.active.expectFiles(pendingFiles{log: 1, index: 1})
	l.info = emptySegment(l.end)
	l.entries, l.entriesFrom, l.flushedEntries, l.aborted = nil, 0, 0, nil
}

// StartEpoch records that a leader epoch begins at the log end. It has no effect unless epoch is newer than the last
// one.
func (l *Log) StartEpoch(epoch int32) {
	l.startEpoch(epoch, l.end)
	l.assertInvariants()
}

func (l *Log) startEpoch(epoch int32, start int64) {
	if n := len(l.epochs); epoch < 0 || (n > 0 && l.epochs[n-1].Epoch >= epoch) {
		return
	}
	if n := len(l.epochs); n > 0 && l.epochs[n-1].Start == start {
		l.epochs = slices.Clip(l.epochs[:n-1]) // drop the previous epoch, which has no records
	}
	l.epochs = append(l.epochs, EpochStart{epoch, start})
	l.dirty = true
}

// SetLogStart advances the log start to offset and publishes a view. It fails if offset > End, and has no effect if
// offset <= the log start. Segments that end at or before offset leave the view at once, including the active one if
// offset == End. Their files are deleted once the next checkpoint is durable and their last reader is done.
func (l *Log) SetLogStart(offset int64) error {
	if offset > l.end {
		return fmt.Errorf("set the log start of %v to %d: the log ends at %d: %w", l.id, offset, l.end, ErrOffsetOutOfRange)
	}
	if offset <= l.logStart {
		return nil
	}
	l.logStart = offset
	if offset == l.end {
		l.Roll()
	}
	l.shrinkRemote(l.remote.Trim(offset))
	l.foreign = markersFrom(l.foreign, offset)
	l.deleteBelow(offset)
	l.epochs = epochsFrom(l.epochs, offset)
	l.dirty = true
	l.Publish()
	return nil
}

// deleteBelow removes the rolled segments and pending fills with End <= offset, and schedules their files for deletion.
func (l *Log) deleteBelow(offset int64) {
	n := 0
	for n < len(l.rolled) && l.rolled[n].info.End <= offset {
		l.awaitingCheckpoint = append(l.awaitingCheckpoint, l.rolled[n].markRecyclable())
		n++
	}
	l.setRolled(slices.Clone(l.rolled[n:]))
	l.discardFillsBelow(offset)
	l.tail.discardChunksBelow(l.firstBase())
}

func (l *Log) setRolled(rolled []*rolledSegment) {
	l.rolled, l.rolledBytes, l.rolledMaxTimestamp, l.hasHoles = rolled, 0, -1, false
	l.rolledAborted, l.rolledChecksums, l.rolledWithEntries = 0, 0, 0
	l.described = describedSegments{}
	for i, r := range rolled {
		l.hasHoles = l.hasHoles || (i > 0 && rolled[i-1].info.End < r.info.Base)
		l.rolledBytes += r.info.Bytes
		l.rolledAborted += len(r.aborted)
		l.rolledChecksums += len(r.info.pieces)
		l.rolledMaxTimestamp = max(l.rolledMaxTimestamp, r.info.MaxTimestamp)
		if r.hasEntries() {
			l.rolledWithEntries++
		}
	}
}

func (l *Log) firstBase() int64 {
	if len(l.rolled) > 0 {
		return l.rolled[0].info.Base
	}
	return l.info.Base
}

// Dirty reports whether the log has changed since the last BeginCheckpoint.
func (l *Log) Dirty() bool { return l.dirty }

// Drop deletes the partition: reads and appends fail with ErrDropped. The files stay until Checkpointed, which the
// owner calls once a checkpoint without the partition is durable.
func (l *Log) Drop() {
	if l.dropped || l.closed {
		return
	}
	l.dropped = true
	l.publishDropped()
	for _, r := range l.rolled {
		r.markRecyclable()
	}
	l.awaitingCheckpoint = append(l.awaitingCheckpoint, l.files()...)
	l.rolled, l.fills, l.damaged = nil, nil, nil
	l.beginDeletions()
}

// beginDeletions selects the removed segments to delete once the checkpoint that begins now is durable. A segment with
// staged bytes that the WAL still refers to waits for a later checkpoint, unless the log is dropped.
func (l *Log) beginDeletions() {
	l.awaitingCheckpoint = slices.DeleteFunc(l.awaitingCheckpoint, func(g *segment) bool {
		if g.walRefersAfter(l.end) && !l.dropped {
			return false
		}
		l.awaitingDurable = append(l.awaitingDurable, g)
		return true
	})
}

// finishDeletions releases the segments that beginDeletions selected. Each is deleted after its last reader.
func (l *Log) finishDeletions() {
	segments := l.awaitingDurable
	l.awaitingDurable = nil
	for _, g := range segments {
		if l.shared.mayBecomeSpare(g) {
			g.stale.since = l.shared.host.Clock.Now()
		}
		g.deleteOnRelease = true
		g.ref.Release()
	}
}

// Close closes the log and keeps its files. Changes since the durable checkpoint are lost, as in a crash.
func (l *Log) Close() {
	if l.dropped || l.closed {
		return
	}
	l.closed = true
	l.publishDropped()
	for _, g := range slices.Concat(l.files(), l.awaitingCheckpoint, l.awaitingDurable) {
		g.ref.Release()
	}
	l.dirRef.Release()
}

// publishDropped publishes a view with Dropped set, wakes the watchers, and releases the chunk being appended to.
func (l *Log) publishDropped() {
	v := *l.view.Load()
	v.Dropped = true
	l.view.Store(&v)
	l.watchers.Wake()
	l.tail.stage.forget()
	l.tail.release(l.shared)
}

// Checkpointed completes the pending checkpoint, which must be durable. Its fills and compactions become visible to
// readers, and files that only earlier checkpoints listed are deleted. For a dropped log the directory is deleted.
func (l *Log) Checkpointed() {
	if l.closed {
		return
	}
	l.finishDeletions()
	if l.dropped {
		l.closed = true
		l.dirRef.Release()
		return
	}
	l.durableEnd = l.pendingEnd
	l.finishTruncations()
	l.trimIndexEntries()
	replaced := l.commitFills()
	l.Publish()
	// Release only after Publish, so that a reader that fails to pin an old segment finds its replacement.
	for _, r := range replaced {
		r.seg.deleteOnRelease = true
		r.seg.ref.Release()
	}
}

// files returns the active, rolled and corrupt segments, and those of pending fills.
func (l *Log) files() []*segment {
	out := []*segment{l.active}
	for _, r := range slices.Concat(l.rolled, l.damaged) {
		out = append(out, r.seg)
	}
	for _, f := range l.fills {
		out = append(out, f.seg)
	}
	return out
}

// Watch wakes w whenever something is published, until Unwatch. Call it before reading, so that no change is missed.
func (l *Log) Watch(w host.Waiter) { l.watchers.Add(w) }

// Unwatch removes a waiter that Watch registered.
func (l *Log) Unwatch(w host.Waiter) { l.watchers.Remove(w) }
