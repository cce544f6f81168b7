package partition

import (
	"slices"

	"millrace/node/host"
)

// BeginCheckpoint submits all appended data to the writer and captures the log's current state. It does not wait for
// the writes: call Wait on the result before making the checkpoint durable.
func (l *Log) BeginCheckpoint() *PendingCheckpoint {
	l.flushTail()
	l.flushIndex()
	p := &PendingCheckpoint{written: host.NewFuture[error](l.shared.host.Tasks)}
	for _, f := range l.fills {
		f.begun = true
	}
	if l.compaction != nil {
		l.compaction.begun = true
	}
	l.releaseCorrupt()
	p.image = l.describe()
	// The barrier follows all writes above. Without it SyncAll could overtake them, and a power failure would leave a
	// checkpoint that describes bytes missing from the file.
	l.writer.post(writeOp{kind: barrier, done: p.written})
	l.beginDeletions()
	l.beginTruncations()
	l.pendingEnd = filePosition{l.info.Base, l.info.Bytes}
	l.checkpointEntries, l.checkpointBase = l.flushedEntries, l.info.Base
	l.dirty = false
	l.assertInvariants()
	return p
}

// describe returns the log's state. It includes the pending fills that were taken before the last BeginCheckpoint.
func (l *Log) describe() CheckpointImage {
	c := Checkpoint{ID: l.id, LogStart: l.logStart, End: l.end, LastStable: l.lastStable(), Epochs: slices.Clone(l.epochs),
		Generations: l.generations.Load(), Marks: l.checkpointMarks(),
		Aborted: l.plannedAborted(), External: l.external()}
	for _, r := range l.damaged {
		c.Damaged = append(c.Damaged, r.info)
	}
	if len(l.fills) > 0 {
		c.Segments = l.plannedSegments(true)
		c.Held = heldBy(c.Segments)
		return ImageOf(c, l.producers.Image())
	}
	if len(l.described.rolled) != len(l.rolled) {
		l.described.rolled = l.segments()[:len(l.rolled)]
		l.described.held = heldBy(l.described.rolled)
	}
	c.Segments = []SegmentInfo{l.info}
	c.Held = appendHeld(slices.Clone(l.described.held), c.Segments)
	return CheckpointImage{rest: c, rolled: l.described.rolled, producers: l.producers.Image()}
}

// describedSegments is what a checkpoint says about the rolled segments. Its slices are immutable.
type describedSegments struct {
	rolled []SegmentInfo
	held   []OffsetRange
}

// Checkpoint calls BeginCheckpoint and waits for the writes. The result is not durable yet.
func (l *Log) Checkpoint() (Checkpoint, error) { return l.BeginCheckpoint().Wait() }

// segments describes the rolled segments, followed by the active one.
func (l *Log) segments() []SegmentInfo {
	out := make([]SegmentInfo, 0, len(l.rolled)+1)
	for _, r := range l.rolled {
		out = append(out, r.info)
	}
	return append(out, l.info)
}

// plannedSegments returns the segment list that results from committing the pending fills and compactions. With
// begunOnly it considers only those in the pending checkpoint.
func (l *Log) plannedSegments(begunOnly bool) []SegmentInfo {
	segments := l.segments()
	for _, f := range l.fills {
		if f.begun || !begunOnly {
			segments = insertSegment(withoutSegments(segments, f.replaces), f.info)
		}
	}
	return segments
}

// flushIndex submits the active segment's unwritten index entries to the writer. If the earlier entries of their index
// block are in memory, it includes them, so that the writer need not read the block back.
func (l *Log) flushIndex() {
	if l.info.Entries == l.flushedEntries {
		return
	}
	first := l.flushedEntries / indexPerBlock * indexPerBlock
	if first < l.entriesFrom {
		first = l.flushedEntries
	}
	w := indexWrite{first: first, entries: l.entries[first-l.entriesFrom:]}
	l.writer.post(writeOp{kind: writeIndex, seg: l.active, index: w, size: l.info.Bytes})
	l.flushedEntries = l.info.Entries
}

// trimIndexEntries frees in-memory index entries that the completed checkpoint wrote to the index files. The active
// segment keeps its most recent ones (indexKept).
func (l *Log) trimIndexEntries() {
	from := max(0, l.checkpointEntries-indexKept) / indexPerBlock * indexPerBlock
	if l.checkpointBase == l.info.Base && from > l.entriesFrom {
		l.entries = slices.Clone(l.entries[from-l.entriesFrom:])
		l.entriesFrom = from
	}
	shared := true // with the published view
	for i := 0; i < len(l.rolled) && l.rolledWithEntries > 0; i++ {
		r := l.rolled[i]
		if r.info.Base >= l.checkpointBase || !r.hasEntries() {
			continue
		}
		if shared {
			l.rolled, shared = slices.Clone(l.rolled), false
		}
		l.rolled[i] = &rolledSegment{seg: r.seg, info: r.info, entriesFrom: r.info.Entries, aborted: r.aborted}
		l.rolledWithEntries--
	}
}
