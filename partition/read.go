package partition

import (
	"encoding/binary"
	"fmt"
	"slices"

	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/remote"
)

// Range is a run of complete batches, ready to be sent. The first contains the requested offset or, after compaction,
// is the next one above it. The memory and files that Parts refer to stay valid until Release.
type Range struct {
	Parts []host.Part
	// Bytes is the size of all parts.
	Bytes int
	// Next is the offset after the last batch of the range.
	Next int64
	// Timestamp is the greatest timestamp of the first batch. It is 0 if the range is empty.
	Timestamp int64
	// View is the view that was read. A fetch response takes its high watermark and log start from it.
	View *View

	source *segmentReader
	// block and index are set instead of source if the batches are from the object store.
	block *remote.Pin
	index *remote.Index
}

// Release unpins the range's segment and buffers. Parts must not be used afterwards.
func (r *Range) Release() {
	if r.block != nil {
		r.block.Release()
		r.block, r.Parts = nil, nil
	}
	if r.source != nil {
		r.source.close()
		r.source, r.Parts = nil, nil
	}
}

// OverFileLimit reports whether the range holds a segment open while readers together hold more than twice Options.OpenFiles. A
// caller that collects ranges must then release them before it reads more.
func (r *Range) OverFileLimit() bool {
	if r.source == nil || r.source.handle == nil {
		return false
	}
	s := r.source.shared
	return s.files.handles.Load() > 2*int64(s.o.OpenFiles)
}

// Read returns up to maxBytes of complete batches, starting with the one that contains offset. With atLeastOne it
// returns the first batch even if that is larger. A range never spans segments, and is empty at the log end.
//
// It returns ErrOffsetOutOfRange unless LogStart <= offset <= End, ErrMissing in a hole, ErrDropped or ErrCorrupt.
// Instead of waiting for the object store, it starts a download and returns a *remote.Loading error.
func (l *Log) Read(offset int64, maxBytes int, atLeastOne bool) (*Range, error) {
	return l.read(offset, maxBytes, atLeastOne, false)
}

// ReadCommitted is like Read, but stops at the last stable offset; from there to the log end the range is empty. It
// also returns ErrMissing if the segment is transactional and a later hole may hide a marker.
func (l *Log) ReadCommitted(offset int64, maxBytes int, atLeastOne bool) (*Range, error) {
	return l.read(offset, maxBytes, atLeastOne, true)
}

func (l *Log) read(offset int64, maxBytes int, atLeastOne, committed bool) (*Range, error) {
	for {
		v := l.view.Load()
		stop := v.End
		if committed {
			stop = v.LastStable
		}
		switch {
		case v.Dropped:
			return nil, ErrDropped
		case offset < v.LogStart || offset > v.End:
			return nil, fmt.Errorf("read offset %d of %v, which holds %d to %d: %w",
				offset, l.id, v.LogStart, v.End, ErrOffsetOutOfRange)
		}
		r, retry, err := l.readView(v, offset, stop, maxBytes, atLeastOne, committed)
		if l.isDropped() {
			r.Release()
			return nil, ErrDropped
		}
		if err != nil {
			return nil, fmt.Errorf("read offset %d of %v: %w", offset, l.id, err)
		}
		if !retry {
			return r, nil
		}
	}
}

// readView reads batches in [offset, stop) from v, skipping segments that have none left after compaction. retry is
// true if a segment has been deleted since v was published; the caller must then load a newer view.
func (l *Log) readView(v *View, offset, stop int64, maxBytes int, atLeastOne, committed bool) (r *Range, retry bool, err error) {
	r = &Range{View: v, Next: offset}
	for at := offset; at < stop; at = r.Next {
		if at < v.LocalStart {
			if past, err := l.readRemote(r, at, stop, maxBytes, atLeastOne); !past {
				return r, false, err
			}
			continue
		}
		i := v.segmentAt(at)
		info := &v.segment(i).info
		if info.Base > at {
			return r, false, ErrMissing
		}
		if info.vacant() {
			r.Next = info.End
			continue
		}
		if committed && v.undecidable(at) {
			return r, false, ErrMissing
		}
		r.source = l.shared.pin(v, i)
		if r.source == nil {
			return r, true, nil
		}
		past, err := r.find(at, min(stop, info.End), stop >= info.End, maxBytes, atLeastOne)
		if err != nil {
			r.Release()
			if !l.isDropped() {
				l.reportCorrupt(v, i, err)
			}
			return r, false, err
		}
		if !past {
			break
		}
	}
	return r, false, nil
}

// isDropped reports whether the log is dropped or closed. Readers must check it after reading: closing discards the
// unwritten tail, so a concurrent read may have found a short file or zero padding instead of batches.
func (l *Log) isDropped() bool { return l.view.Load().Dropped }

// find sets r to the batches in [offset, stop) of the pinned segment. stop is the segment's end if all is true, and
// otherwise a batch boundary. past is true if there are no such batches; the caller then continues at r.Next.
func (r *Range) find(offset, stop int64, all bool, maxBytes int, atLeastOne bool) (past bool, err error) {
	x := r.source
	start, first, err := x.locate(offset)
	if err != nil {
		return false, err
	}
	scanned, limit := x.scanStart, x.size
	if !all {
		if limit, _, err = x.locate(stop); err != nil {
			return false, err
		}
	}
	if start == limit {
		if err := x.checkSparse(r.View, scanned, limit+1); err != nil {
			return false, err
		}
		r.Next = stop
		r.Release()
		return true, nil
	}
	end, next := limit, stop
	if limit-start > int64(maxBytes) {
		if end, next, err = x.boundaryBefore(start, &first, start+int64(maxBytes)); err != nil {
			return false, err
		}
		if end == start && atLeastOne {
			end, next = start+int64(first.Size()), first.LastOffset()+1
		}
	}
	x.releaseReadBuf()
	if end == start {
		r.Next = first.BaseOffset
		r.Release()
		return false, nil
	}
	// The header at end may be the one that has set the limit.
	if err := x.checkSparse(r.View, scanned, end+1); err != nil {
		return false, err
	}
	r.Bytes, r.Next, r.Timestamp = int(end-start), next, first.MaxTimestamp
	if err := r.buildParts(start, end); err != nil {
		return false, err
	}
	r.pinBaseOffset(first.BaseOffset)
	return false, nil
}

// pinBaseOffset has the first batch's base offset sent from memory, as verified, instead of read from the file again.
// No CRC covers that field, and a corrupt value would make the consumer skip the wrong records.
func (r *Range) pinBaseOffset(base int64) {
	const width = 8
	if p := &r.Parts[0]; p.File != nil && p.Len > width {
		p.Off, p.Len = p.Off+width, p.Len-width
		r.Parts = slices.Insert(r.Parts, 0, host.Part{Bytes: binary.BigEndian.AppendUint64(nil, uint64(base))})
	}
}

// boundaryBefore returns the position of the last batch boundary in [start, target], and the next offset at that
// boundary. first is the header of the batch at start.
func (x *segmentReader) boundaryBefore(start int64, first *batch.Header, target int64) (int64, int64, error) {
	pos, next := start, first.BaseOffset
	e, err := x.lookup(func(e indexEntry) bool { return int64(e.pos) <= target })
	if err != nil {
		return 0, 0, err
	}
	if int64(e.pos) > start {
		pos, next = int64(e.pos), x.seg.base+int64(e.rel)
	}
	for pos < target {
		h, err := x.nextHeader(pos, next)
		if err != nil {
			return 0, 0, err
		}
		if pos+int64(h.Size()) > target {
			break
		}
		pos, next = pos+int64(h.Size()), h.LastOffset()+1
	}
	return pos, next, nil
}

// buildParts sets r.Parts to the segment's bytes [start, end): from chunks where they are in memory, otherwise from the
// file.
func (r *Range) buildParts(start, end int64) error {
	x := r.source
	r.Parts = make([]host.Part, 0, 2)
	for pos := start; pos < end; {
		i, until := x.chunkAt(pos)
		until = min(until, end)
		if i >= 0 {
			at := x.chunks[i].at
			r.Parts = append(r.Parts, host.Part{Bytes: x.chunks[i].mem[pos-at : until-at : until-at]})
			pos = until
			continue
		}
		if pos >= x.sendable {
			if err := r.copyLast(pos, until); err != nil {
				return err
			}
			pos = until
			continue
		}
		until = min(until, x.sendable)
		if err := r.fromFile(pos, until); err != nil {
			return err
		}
		pos = until
	}
	return nil
}

// copyLast adds bytes of the active segment's partial last block as a copy read from the file. That block will be
// rewritten, so sendfile must not be used for it.
func (r *Range) copyLast(pos, end int64) error {
	x := r.source
	if x.copied == nil {
		x.copied = x.shared.host.Buffers.Get(int(end - pos))
	}
	if pos < x.seg.unverifiedBytes {
		h, err := x.file(false)
		if err == nil {
			err = x.checkOnce(r.View, h, pos, end)
		}
		if err != nil {
			return err
		}
	}
	b := x.copied.Bytes()[:end-pos]
	r.Parts = append(r.Parts, host.Part{Bytes: b})
	return x.read(b, pos)
}

func (r *Range) fromFile(pos, end int64) error {
	if !r.source.rolled {
		r.source.shared.cacheBudget.missed.Add(end - pos)
	}
	h, err := r.source.file(false)
	if err != nil {
		return err
	}
	if n := len(r.Parts); n > 0 && r.Parts[n-1].File != nil && r.Parts[n-1].Off+r.Parts[n-1].Len == pos {
		r.Parts[n-1].Len += end - pos
	} else {
		r.Parts = append(r.Parts, host.Part{File: h.file, Off: pos, Len: end - pos})
	}
	// Bytes that no durable checkpoint covers are copied instead of sent by sendfile. Pages queued on a socket outlive
	// a killed process, and the truncation at the next start would zero them.
	r.Parts[len(r.Parts)-1].Copy = end > r.View.checkpointed(&r.source.info)
	// Detect a short file now. During the send, it would break the connection in the middle of a response.
	size, err := h.file.Size()
	if err != nil {
		return err
	}
	if size < end {
		return fmt.Errorf("segment %s has %d bytes, it should have %d: %w", r.source.seg.name, size, end, ErrCorrupt)
	}
	r.source.load(h, pos, end)
	return r.source.checkOnce(r.View, h, pos, end)
}
