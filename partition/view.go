package partition

import (
	"slices"
	"sort"

	"millrace/node/host"
	"millrace/partition/history"
	"millrace/partition/remote"
)

// OffsetRange is the offsets from Start up to, not including, End.
type OffsetRange struct{ Start, End int64 }

// View is the state of a log as readers see it. It never changes.
type View struct {
	// LogStart is the first readable offset, End the high watermark, and LastStable the end for read_committed
	// consumers. Invariant: LogStart <= LastStable <= End.
	LogStart, End, LastStable int64
	// Remote lists the extents in the object store. The offsets [LogStart, LocalStart) are read from there.
	Remote     *remote.List
	LocalStart int64
	// Ledger records the upload in progress, and those that were abandoned or have left Remote and await deletion.
	Ledger *remote.Ledger
	// Import is the state of a mirror or restore into this log, and foreign is External.Foreign.
	Import  ImportState
	foreign []AbortedTransaction
	// spans is External.Spans.
	spans []history.Span
	// Epochs are the known leader epochs, ascending.
	Epochs []EpochStart
	// MaxTimestamp is the greatest timestamp in the segments and extents, or -1. Its record may be below LogStart.
	MaxTimestamp int64
	// Bytes is the total size of the local segments, excluding corrupt ones.
	Bytes int64
	// Dropped is true after Drop or Close.
	Dropped bool
	// Whole is true if the log has no holes.
	Whole bool
	// Marks record how far the log is compacted. Compacting is true while a finished compaction waits for a durable
	// checkpoint.
	Marks      []CleanMark
	Compacting bool

	// incarnation is the result of Incarnation. damaged is true if the log has corrupt files.
	incarnation int64
	damaged     bool
	// compactionReach and expiredBelow are those of the Log.
	compactionReach, expiredBelow int64

	// durableEnd is the base offset and size of the active segment as of the durable checkpoint.
	durableEnd filePosition
	rolled     []*rolledSegment
	active     rolledSegment
	chunks     []*chunk
}

// filePosition is a byte position in the generation 0 segment with the given base offset.
type filePosition struct{ base, bytes int64 }

// checkpointed returns how many bytes of a segment a durable checkpoint covers. Open may truncate the file to that
// length.
func (v *View) checkpointed(i *SegmentInfo) int64 {
	switch {
	case v.afterCheckpoint(i):
		return 0
	case i.Generation == 0 && i.Base == v.durableEnd.base:
		return min(i.Bytes, v.durableEnd.bytes)
	}
	return i.Bytes
}

// afterCheckpoint reports whether apply began a segment after the last durable checkpoint.
func (v *View) afterCheckpoint(i *SegmentInfo) bool {
	return i.Generation == 0 && i.Base > v.durableEnd.base
}

// Publish makes the log's current state visible to readers, and wakes the watchers.
func (l *Log) Publish() {
	l.assertInvariants()
	v := &View{
		LogStart:     l.logStart,
		End:          l.end,
		LastStable:   l.lastStable(),
		Remote:       l.remote,
		Ledger:       l.ledger,
		LocalStart:   l.localStart(),
		Import:       l.importing,
		foreign:      l.foreign,
		spans:        l.spans,
		Epochs:       l.epochs,
		MaxTimestamp: max(l.rolledMaxTimestamp, l.info.MaxTimestamp),
		Bytes:        l.rolledBytes + l.info.Bytes,
		Whole:        l.isComplete(),
		Marks:        l.marks,
		Compacting:   l.compaction != nil,
		incarnation:  l.incarnation,
		damaged:      len(l.damaged) > 0,
		durableEnd:   l.durableEnd,
		rolled:       l.rolled,
		chunks:       l.tail.chunks,
		active: rolledSegment{
			seg: l.active, info: l.info, entries: l.entries, entriesFrom: l.entriesFrom, aborted: l.aborted,
		},
	}
	v.compactionReach, v.expiredBelow = l.compactionReach, l.expiredBelow
	if l.remote != nil {
		v.MaxTimestamp = max(v.MaxTimestamp, l.remote.MaxTimestamp)
	}
	l.view.Store(v)
	l.watchers.Wake()
}

// Arm makes the next change of the published state fire t.
func (l *Log) Arm(t *host.Trigger) { l.watchers.Arm(t) }

// View returns the published state.
func (l *Log) View() *View { return l.view.Load() }

// Segments returns the number of segments, including the active one.
func (v *View) Segments() int { return len(v.rolled) + 1 }

// segmentAt returns the index of the first rolled segment with End > offset, or else of the active segment. If offset
// is in a hole, that segment has Base > offset.
func (v *View) segmentAt(offset int64) int {
	return sort.Search(len(v.rolled), func(i int) bool { return v.rolled[i].info.End > offset })
}

// segment returns segment i; the active segment is the last.
func (v *View) segment(i int) *rolledSegment {
	if i < len(v.rolled) {
		return v.rolled[i]
	}
	return &v.active
}

// chunksOf returns the chunks of a segment that may be in memory.
func (v *View) chunksOf(g *segment) []*chunk {
	from := sort.Search(len(v.chunks), func(i int) bool { return v.chunks[i].seg.base >= g.base })
	to := sort.Search(len(v.chunks), func(i int) bool { return v.chunks[i].seg.base > g.base })
	if from < to && v.chunks[from].seg != g {
		return nil // the chunks belong to a replaced file with the same base offset
	}
	return v.chunks[from:to]
}

// EpochStart is the first offset of a leader epoch.
type EpochStart struct {
	Epoch int32
	Start int64
}

// epochsFrom trims an epoch history to a new log start. The epoch that contains offset becomes the first, and starts
// there.
func epochsFrom(epochs []EpochStart, offset int64) []EpochStart {
	n := sort.Search(len(epochs), func(i int) bool { return epochs[i].Start > offset })
	if n == 0 {
		return epochs
	}
	out := slices.Clone(epochs[n-1:])
	out[0].Start = offset
	return out
}

// EpochOf returns the leader epoch of a record, -1 when it is not known.
func (v *View) EpochOf(offset int64) int32 {
	n := sort.Search(len(v.Epochs), func(i int) bool { return v.Epochs[i].Start > offset })
	if n == 0 {
		return -1
	}
	return v.Epochs[n-1].Epoch
}

// EpochEnd implements OffsetForLeaderEpoch. It returns the largest known epoch <= epoch and its end offset. If epoch
// precedes all known epochs, it returns epoch and the start of the first. If it is negative or follows them all, it
// returns (-1, -1).
func (v *View) EpochEnd(epoch int32) (int32, int64) {
	n := sort.Search(len(v.Epochs), func(i int) bool { return v.Epochs[i].Epoch > epoch })
	last := len(v.Epochs) - 1
	switch {
	case epoch < 0 || last < 0:
		return -1, -1
	case v.Epochs[last].Epoch == epoch:
		return epoch, v.End
	case n > last:
		return -1, -1
	case n == 0:
		return epoch, v.Epochs[0].Start
	}
	return v.Epochs[n-1].Epoch, v.Epochs[n].Start
}
