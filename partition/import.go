package partition

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"

	"millrace/partition/batch"
)

// ImportState records whether a log takes its batches from another cluster or from a backup, instead of from producers.
type ImportState struct {
	// Number identifies the last metadata change that began or ended an import into this log; 0 if there was none.
	Number uint64
	Active bool
	// Matched means that the log has been found to be a prefix of its source since the import began.
	Matched bool
	// Fenced means that a mirror in another cluster has taken over, so that producers are refused.
	Fenced bool
}

// ImportState returns the import state, including unpublished changes. Only the owner calls it.
func (l *Log) ImportState() ImportState { return l.importing }

// SetImportState applies a committed change of the import state. Readers see it after Publish.
func (l *Log) SetImportState(s ImportState) { l.importing, l.dirty = s, true }

// Import appends batches with their own offsets, leader epochs and offset gaps, skipping those that begin below the log
// end. With roll, the first appended batch starts a new segment. It then advances the log end to end and the log start
// to logStart, at most to the log end; neither moves back. If logStart is above the old log end, all producer state is
// discarded first.
func (l *Log) Import(batches []byte, end, logStart int64, roll bool, wall int64) error {
	if logStart > l.end { // the source has deleted records before they were copied, perhaps with the markers of open transactions
		l.ResetProducers()
	}
	l.dropEmptyEpoch()
	err := batch.Batches(batches, func(h *batch.Header, one []byte) error {
		if h.BaseOffset < l.end {
			return nil
		}
		if roll || l.info.Bytes+int64(len(one)) > maxSegmentBytes {
			l.Roll()
			roll = false
		}
		l.skipTo(h, logStart)
		return l.Append(Batch{Bytes: one, Wall: wall})
	})
	if err != nil {
		return err
	}
	l.vacate(end)
	return l.SetLogStart(min(logStart, l.end))
}

// ResetProducers discards the sequence numbers and open transactions of all producers.
func (l *Log) ResetProducers() { l.producers, l.open = NewProducers(), nil }

// dropEmptyEpoch removes the last leader epoch if it has no records. If it stayed, imported batches of lower epochs
// would look corrupt.
func (l *Log) dropEmptyEpoch() {
	if n := len(l.epochs); n > 0 && l.epochs[n-1].Start == l.end {
		l.epochs = slices.Clip(l.epochs[:n-1])
	}
}

// skipTo advances the log end to h.BaseOffset. The gap becomes a vacant segment if it ends at or below logStart, or if
// the batch's relative offsets would overflow 31 bits. Otherwise it becomes part of a sparse active segment.
func (l *Log) skipTo(h *batch.Header, logStart int64) {
	switch {
	case h.BaseOffset == l.end:
	case h.BaseOffset <= logStart || h.LastOffset()-l.info.Base > math.MaxInt32:
		l.vacate(h.BaseOffset)
	default:
		l.resume(h.Size())
		if !l.info.Sparse {
			l.Roll() // the checksum of a sparse segment covers all of its batches
		}
		l.info.Sparse, l.end = true, h.BaseOffset
	}
}

// vacate advances the log end to end. It covers the skipped offsets with a vacant segment, so that they are not a hole.
// It has no effect unless end is above the log end.
func (l *Log) vacate(end int64) {
	if end <= l.end {
		return
	}
	info := emptySegment(l.end)
	info.End, info.Sparse, info.Generation = end, true, l.generations.Add(1)-1
	l.jump(end)
	l.setRolled(append(slices.Clip(l.rolled), l.reopen(info)))
	l.dirty = true
}

// AdoptRemote takes the remote list, leader epochs and log start from m, and advances the log end to the end of the
// last extent. It has no effect if the log end is above 0 or m has no remote list.
func (l *Log) AdoptRemote(m *Manifest) error {
	if l.end > 0 || m.Remote == nil {
		return nil
	}
	l.jump(m.Remote.End())
	l.remote, l.epochs, l.dirty = m.Remote, slices.Clone(m.Epochs), true
	return l.SetLogStart(m.LogStart)
}

// AbortMarkers returns an abort marker for each open transaction, with consecutive offsets from the log end, and the
// offset after them. It does not append them.
func (l *Log) AbortMarkers(leaderEpoch int32, wall int64) (batches []byte, end int64, err error) {
	end = l.end
	for _, o := range l.open {
		p := l.producers.Of(o.producer)
		one, err := batch.EncodeMarker(nil, batch.Header{ProducerID: p.ID, ProducerEpoch: p.Epoch},
			batch.EndMarker{CoordinatorEpoch: max(p.CoordinatorEpoch, 0), First: o.first}, wall)
		if err != nil {
			return nil, 0, err
		}
		batch.StampOffset(one, end, leaderEpoch)
		batches, end = append(batches, one...), end+1
	}
	return batches, end, nil
}

// markersFrom returns the transactions with Marker >= offset. list must be sorted by marker offset.
func markersFrom(list []AbortedTransaction, offset int64) []AbortedTransaction {
	return list[sort.Search(len(list), func(i int) bool { return list[i].Marker >= offset }):]
}

// foreignFirst returns the first offset of the transaction in External.Foreign whose abort marker is at the given
// offset, or -1 if there is none.
func (v *View) foreignFirst(marker int64) int64 {
	if list := markersFrom(v.foreign, marker); len(list) > 0 && list[0].Marker == marker {
		return list[0].First
	}
	return -1
}

func (s ImportState) append(b []byte) []byte {
	flags := byte(0)
	if s.Active {
		flags |= 1
	}
	if s.Matched {
		flags |= 2
	}
	if s.Fenced {
		flags |= 4
	}
	return append(binary.AppendUvarint(b, s.Number), flags)
}

func (f *fields) importState() ImportState {
	number, flags := f.Unsigned(), f.Byte()
	return ImportState{Number: number, Active: flags&1 != 0, Matched: flags&2 != 0, Fenced: flags&4 != 0}
}
