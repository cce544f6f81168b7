package partition

import (
	"errors"
	"fmt"

	"millrace/internal/base/crc"
	"millrace/internal/storage/iosched"
	"millrace/node/host"
	"millrace/partition/batch"
)

// segmentBuilder writes a new segment file for a fill or compaction. The file has a unique generation, so its name
// never collides with an existing one. It is not safe for concurrent use.
type segmentBuilder struct {
	log     *Log
	class   iosched.Class
	info    SegmentInfo
	seg     *segment
	file    host.File
	entries []indexEntry
	// unsynced is the number of bytes written since the last sync. The next one is due at pieceBytes.
	unsynced, pieceBytes int64
	// aborted are the aborted transactions whose markers were written.
	aborted []AbortedTransaction
}

// initSegment starts an empty segment at base with a new generation. It keeps FirstWall, LastWall and Sparse of w.info.
func (w *segmentBuilder) initSegment(base int64) error {
	l := w.log
	if err := l.awaitDirectory(); err != nil {
		return err
	}
	if !l.dirRef.Acquire() {
		return ErrDropped
	}
	previous := w.info
	w.info = emptySegment(base)
	w.info.FirstWall, w.info.LastWall, w.info.Sparse = previous.FirstWall, previous.LastWall, previous.Sparse
	w.info.Generation = l.generations.Add(1) - 1
	w.entries, w.aborted, w.unsynced = nil, nil, 0
	w.seg = newSegment(l.shared, l.writer, l.dir, l.dirRef, w.info.Base, w.info.Generation, false)
	return nil
}

// write appends complete, verified batches to the file and indexes them. initSegment must have been called.
func (w *segmentBuilder) write(b []byte) error {
	if w.file == nil && len(b) > 0 {
		var err error
		w.seg.exists = true
		w.log.shared.claimInodes(FilesPerSegment)
		if w.file, err = w.log.shared.createFile(w.seg.name+logSuffix, host.Mode{}); err != nil {
			err = fmt.Errorf("create segment %s: %w", w.seg.name, err)
			w.abandon()
			return err
		}
	}
	if err := w.writePieces(b); err != nil {
		return fmt.Errorf("write segment %s: %w", w.seg.name, err)
	}
	for n := 0; n < len(b); {
		h, _ := batch.Parse(b[n:]) // verified by the caller
		w.recordBatch(&h, b[n:])
		n += h.Size()
	}
	return nil
}

// writePieces writes to the page cache, and syncs after each piece. The disk works only during a sync, and a large one
// would stall all durable writes.
func (w *segmentBuilder) writePieces(b []byte) error {
	for at := w.info.Bytes; len(b) > 0; {
		if w.unsynced == 0 {
			w.pieceBytes = w.log.shared.o.Scheduler.PieceBytes()
		}
		n := min(int64(len(b)), w.pieceBytes-w.unsynced)
		if err := w.file.WriteAt(at, b[:n]); err != nil {
			return err
		}
		at, b = at+n, b[n:]
		w.unsynced += n
		if w.unsynced < w.pieceBytes {
			continue
		}
		if err := w.sync(); err != nil {
			return err
		}
	}
	return nil
}

func (w *segmentBuilder) sync() error {
	defer w.log.shared.acquire(w.class, w.unsynced).Done()
	w.unsynced = 0
	return w.file.Sync()
}

// recordBatch updates the index, SegmentInfo and aborted transactions for a batch appended to the file.
func (w *segmentBuilder) recordBatch(h *batch.Header, raw []byte) {
	i := &w.info
	if i.Bytes == 0 {
		i.FirstTimestamp = h.MaxTimestamp
	}
	if indexEntryDue(i.Bytes, i.Indexed, w.log.shared.o.IndexInterval) {
		w.entries = append(w.entries, indexEntry{uint32(h.BaseOffset - i.Base), uint32(i.Bytes), i.MaxTimestamp})
		i.Indexed = i.Bytes
		i.Entries++
	}
	i.MaxTimestamp = max(i.MaxTimestamp, latestOf(h))
	i.Bytes += int64(h.Size())
	i.Transactional = i.Transactional || h.Transactional() || h.Control()
	if h.Control() {
		w.recordAborted(h, raw[:h.Size()])
	}
	i.recordCompacted(h, raw, w.log.shared.verifiedBytes)
}

// recordCompacted updates the earliest delete horizon and, in a sparse segment, the offset checksums for an appended
// batch, which i.Bytes must include.
func (i *SegmentInfo) recordCompacted(h *batch.Header, raw []byte, pieceBytes int64) {
	if horizon, ok := h.Horizon(); ok && horizon > 0 && (i.Horizon == 0 || horizon < i.Horizon) {
		i.Horizon = horizon
	}
	if i.Sparse {
		i.pieces = i.pieces.with(pieceStart{i.Bytes - int64(h.Size()), i.Sum}, pieceBytes)
		i.Sum = crc.Update(i.Sum, raw[:batchPrefixBytes])
	}
}

// finish syncs and closes the file, and writes the index. The checkpoint's SyncAll is not enough for a buffered file,
// because syncfs does not report writeback errors before Linux 5.8. The directory entry becomes durable with the first
// checkpoint that lists the file.
func (w *segmentBuilder) finish() error {
	if w.file == nil {
		return nil
	}
	err := errors.Join(w.sync(), w.file.Close())
	w.file = nil
	if err == nil && len(w.entries) > 0 {
		err = w.log.shared.writeIndex(w.seg, indexWrite{entries: w.entries}, w.info.Bytes)
	}
	w.entries = nil
	if err != nil {
		w.abandon()
		return fmt.Errorf("finish segment: %w", err)
	}
	return nil
}

// abandon deletes the file, unless the log has taken the segment.
func (w *segmentBuilder) abandon() {
	if w.file != nil {
		// A close error is irrelevant, because the file is deleted.
		_ = w.file.Close()
		w.file = nil
	}
	if w.seg != nil {
		w.seg.deleteOnRelease = true
		w.seg.ref.Release()
		w.seg = nil
	}
}
