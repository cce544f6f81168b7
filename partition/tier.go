package partition

import (
	"errors"
	"fmt"
	"slices"
	"sort"

	"millrace/partition/batch"
	"millrace/partition/remote"
)

// Remote returns the remote list, including unpublished changes, or nil if there are no extents. Only the owner calls
// it.
func (l *Log) Remote() *remote.List { return l.remote }

// RemoteDir returns the key prefix of the partition's objects in the object store.
func (id ID) RemoteDir() string { return remote.Dir(remote.Topics, id.Topic, id.Index) }

// neededFrom returns the offset from which a replica must store the records locally: the log start or the end of the
// remote list, whichever is higher.
func (l *Log) neededFrom() int64 { return max(l.logStart, l.remote.End()) }

// PendingFrom returns the first offset at or above LogStart that is not in the object store.
func (v *View) PendingFrom() int64 { return max(v.LogStart, v.Remote.End()) }

// localStart computes View.LocalStart. Segments before a gap are not read even if they are stored locally, because the
// gap may hide the markers of their transactions.
func (l *Log) localStart() int64 {
	end := l.neededFrom()
	if end == l.logStart {
		return end
	}
	start := min(l.info.Base, end)
	i := sort.Search(len(l.rolled), func(i int) bool { return l.rolled[i].info.Base >= start })
	for ; i > 0 && l.rolled[i-1].info.End >= start; i-- {
		if !l.hasHoles {
			i = 1
		}
		start = l.rolled[i-1].info.Base
	}
	return max(start, l.logStart)
}

// ChangeRemote applies a committed change of the remote list or the ledger. remote.Clear also advances the log start to
// c.LogStart, and is ignored unless the list is frozen (remote.List.Frozen).
func (l *Log) ChangeRemote(c remote.Change) error {
	l.dirty = true
	switch c.Kind {
	case remote.Add:
		l.ledger, l.remote = l.ledger.Add(l.remote, c.Extent, l.logStart)
	case remote.Begin:
		l.ledger = l.ledger.WithPending(&c.Extent.Upload)
	case remote.Abandon:
		l.ledger = l.ledger.WithPending(nil)
	case remote.Drop:
		l.ledger = l.ledger.DropThrough(c.Extent.Upload)
	case remote.Freeze, remote.Unfreeze:
		l.remote = remote.NewList(l.remote.All(), c.Kind == remote.Freeze)
	case remote.Clear:
		if l.remote != nil && l.remote.Frozen {
			l.shrinkRemote(nil)
			return l.SetLogStart(c.LogStart)
		}
	}
	return nil
}

// shrinkRemote replaces the remote list, and records in the ledger which extents have left it.
func (l *Log) shrinkRemote(next *remote.List) {
	l.ledger, l.remote = l.ledger.Retire(l.remote, next), next
}

// EvictionEnd returns the offset below which the remote list covers the records, and local retention c does not keep
// them. It returns false if no rolled segment ends there or earlier, while the list is frozen (remote.List.Frozen), and
// while a compaction waits for a checkpoint.
func (l *Log) EvictionEnd(c RetentionConfig, wall int64) (int64, bool) {
	if l.remote == nil || l.remote.Frozen || l.compaction != nil || len(l.rolled) == 0 {
		return 0, false
	}
	start, total := l.localStart(), int64(0)
	local := slices.DeleteFunc(l.segments(), func(s SegmentInfo) bool { return s.End <= start })
	for i := range local {
		total += local[i].Bytes
		// A record that a client has dated ahead must not keep this segment, and all later ones, on the disk.
		local[i].MaxTimestamp = min(local[i].MaxTimestamp, local[i].LastWall)
	}
	below := min(retentionStart(start, local, total, c, wall), l.remote.End())
	return below, l.rolled[0].info.End <= below
}

// Evict removes the rolled segments below both EvictionEnd and limit, and reports whether there were any. The files
// stay until a checkpoint with the remote list is durable.
func (l *Log) Evict(c RetentionConfig, wall, limit int64) bool {
	below, due := l.EvictionEnd(c, wall)
	below = min(below, limit)
	if !due || l.rolled[0].info.End > below {
		return false
	}
	l.deleteBelow(below)
	l.dirty = true
	l.Publish()
	return true
}

// SegmentsFrom describes the rolled segments that end after an offset, and the active one.
func (v *View) SegmentsFrom(offset int64) (rolled []SegmentInfo, active SegmentInfo) {
	for _, r := range v.rolled[v.segmentAt(offset):] {
		rolled = append(rolled, r.info)
	}
	return rolled, v.active.info
}

// Scan passes verified batches to do, from the one that contains offset up to the batch boundary end, with the aborted
// transactions that overlap them. Each read waits up to 30 seconds for the object store. The bytes are valid only
// during the call.
func (l *Log) Scan(offset, end int64, do func(batches []byte, aborted []AbortedTransaction) error) error {
	return l.scanSpan(offset, end, false, do)
}

// ScanCommitted is like Scan, with the errors of ReadCommitted. It requires end <= View.LastStable.
func (l *Log) ScanCommitted(offset, end int64, do func(batches []byte, aborted []AbortedTransaction) error) error {
	return l.scanSpan(offset, end, true, do)
}

func (l *Log) scanSpan(offset, end int64, committed bool, do func(batches []byte, aborted []AbortedTransaction) error) error {
	var b []byte
	verified := fileID{base: -1}
	for offset < end {
		var r *Range
		if err := l.awaitRemote(func() (err error) {
			r, err = l.ReadSpan(offset, end, scanBytes, true, committed)
			return err
		}); err != nil {
			return err
		}
		if committed && end > r.View.LastStable {
			r.Release()
			return fmt.Errorf("offset %d of %v is not stable: %w", end-1, l.id, ErrOffsetOutOfRange)
		}
		var err error
		// Only the checksum of a whole sparse segment proves its offsets.
		if x := r.source; x != nil && x.info.Sparse && nameOf(&x.info) != verified {
			verified, err = nameOf(&x.info), x.checkAll(r.View)
		}
		if err == nil {
			b, err = r.verified(b[:0], offset)
		}
		if err != nil && r.source != nil && !l.isDropped() {
			l.reportCorrupt(r.View, r.View.segmentAt(r.Next-1), err)
		}
		aborted := r.Aborted(offset)
		r.Release()
		if err == nil {
			err = do(b, aborted)
		}
		if err != nil {
			return err
		}
		offset = r.Next
	}
	return nil
}

// verified appends the range's batches to b, which must be empty. If they are from a local segment, it checks their
// CRCs, offsets and leader epochs. offset is used only in the error message.
func (r *Range) verified(b []byte, offset int64) ([]byte, error) {
	b, err := r.appendTo(b)
	if err != nil || r.source == nil {
		return b, err
	}
	first, err := batch.Parse(b)
	at, n := scanPosition{next: first.BaseOffset, sparse: r.source.info.Sparse}, 0
	if err == nil {
		n, err = r.View.verifyBatches(b, &at)
	}
	if err != nil || n < len(b) || (!at.sparse && at.next != r.Next) {
		return b, fmt.Errorf("the batches from offset %d on are invalid (%v): %w", offset, err, ErrCorrupt)
	}
	return b, nil
}

var errExtentFull = errors.New("the extent has reached its size")

// UploadTo uploads the batches from w.Upload().Start up to the batch boundary end as one extent. It finishes w, or
// abandons it if a read or write fails. If maxBytes > 0, the extent ends early after the write that reaches that size,
// so it may be larger. Any task may call it.
func (l *Log) UploadTo(w *remote.Writer, end, wall, maxBytes int64) (remote.Extent, error) {
	var all []remote.Aborted
	seen, written := map[int64]bool{}, int64(0)
	err := l.Scan(w.Upload().Start, end, func(batches []byte, aborted []AbortedTransaction) error {
		if first, err := batch.Parse(batches); err == nil && maxBytes > 0 && written >= maxBytes {
			end = first.BaseOffset
			return errExtentFull
		}
		for _, a := range aborted {
			if !seen[a.Marker] {
				seen[a.Marker] = true
				all = append(all, remote.Aborted{ProducerID: a.ProducerID, First: a.First, Marker: a.Marker})
			}
		}
		written += int64(len(batches))
		return w.Write(batches)
	})
	if err != nil && err != errExtentFull {
		w.Abandon()
		return remote.Extent{}, err
	}
	w.SetHistory(l.View().History().Until(end))
	return w.Finish(end, wall, all)
}
