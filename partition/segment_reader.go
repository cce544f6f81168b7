package partition

import (
	"fmt"
	"sort"

	"millrace/internal/storage/iosched"
	"millrace/node/host"
	"millrace/partition/batch"
)

// readAhead is how much of a file a scan over batch headers reads at once.
const readAhead = 16 << 10

// segmentReader reads one pinned segment as of a view: from chunks that are still in memory, otherwise from the file.
// It keeps the chunks and the file handle that it acquires until close. It is not safe for concurrent use.
type segmentReader struct {
	shared *Shared
	seg    *segment
	// entries holds the in-memory index entries, from number entriesFrom on. Earlier ones are in the index file.
	entries     []indexEntry
	entriesFrom int64
	// size is the segment's length, and sendable <= size the prefix that sendfile may be used for. It excludes the
	// active segment's partial last block: when that is rewritten with direct I/O, a page queued on a socket cannot be
	// invalidated, and would stay in the page cache with stale bytes.
	size, sendable int64
	info           SegmentInfo
	rolled         bool
	chunks         []*chunk
	states         []chunkState
	handle         *handle
	// readBuf is the read-ahead buffer. It starts at file position readBufAt.
	readBuf   *host.Buffer
	readBufAt int64
	copied    *host.Buffer
	// scanStart is the position of the first header that the last call of locate has read.
	scanStart int64
	// class is that of the reader's disk operations. They are not scheduled if awaited is set.
	class   iosched.Class
	awaited bool
	// written is the length of a prefix that is known to be in the file, and may be read ahead.
	written int64
}

type chunkState uint8

const (
	chunkUntried chunkState = iota
	chunkAcquired
	chunkEvicted
)

// pin returns a reader for segment i of v. It returns nil if the segment has been released, in which case a newer view
// exists.
func (s *Shared) pin(v *View, i int) *segmentReader {
	r := v.segment(i)
	if !r.seg.ref.Acquire() {
		return nil
	}
	x := &segmentReader{shared: s, seg: r.seg, entries: r.entries, entriesFrom: r.entriesFrom, size: r.info.Bytes,
		sendable: r.info.Bytes, info: r.info, rolled: i < len(v.rolled), chunks: v.chunksOf(r.seg)}
	if !x.rolled {
		x.sendable = blockFloor(x.size)
	}
	if !v.afterCheckpoint(&x.info) {
		x.written = min(v.checkpointed(&x.info), x.sendable)
	}
	x.states = make([]chunkState, len(x.chunks))
	return x
}

// close releases the reader's chunks, buffers and file handle, and unpins the segment.
func (x *segmentReader) close() {
	for i, s := range x.states {
		if s == chunkAcquired {
			x.chunks[i].ref.Release()
		}
	}
	if x.handle != nil {
		x.handle.ref.Release()
	}
	if x.copied != nil {
		x.copied.Release()
	}
	x.releaseReadBuf()
	x.seg.ref.Release()
}

func (x *segmentReader) releaseReadBuf() {
	if x.readBuf != nil {
		x.readBuf.Release()
		x.readBuf = nil
	}
}

// chunkAt acquires the chunk that contains pos and returns its index, or -1 if pos must be read from the file. The
// result applies to all positions in [pos, end).
func (x *segmentReader) chunkAt(pos int64) (i int, end int64) {
	i = sort.Search(len(x.chunks), func(i int) bool { return x.chunks[i].at > pos }) - 1
	end = x.size
	if i+1 < len(x.chunks) {
		end = min(end, x.chunks[i+1].at)
	}
	if i < 0 {
		return -1, end
	}
	if last := x.chunks[i].at + int64(len(x.chunks[i].mem)); pos >= last {
		return -1, end
	} else if last < end {
		end = last
	}
	if x.states[i] == chunkUntried {
		x.states[i] = chunkEvicted
		if x.chunks[i].ref.Acquire() {
			x.states[i] = chunkAcquired
		}
	}
	if x.states[i] == chunkEvicted {
		return -1, end
	}
	return i, end
}

// file returns the segment's file handle, acquiring it on first use. withIndex reopens a handle that lacks the index
// file.
func (x *segmentReader) file(withIndex bool) (*handle, error) {
	if x.handle != nil && (!withIndex || x.handle.index != nil) {
		return x.handle, nil
	}
	h, err := x.shared.acquireHandle(x.seg, withIndex)
	if err != nil {
		return nil, err
	}
	if x.handle != nil {
		x.handle.ref.Release()
	}
	x.handle = h
	return h, nil
}

// read fills p with the bytes at pos. It requires pos+len(p) <= x.size.
func (x *segmentReader) read(p []byte, pos int64) error {
	for len(p) > 0 {
		i, end := x.chunkAt(pos)
		n := int(min(int64(len(p)), end-pos))
		if i >= 0 {
			copy(p[:n], x.chunks[i].mem[pos-x.chunks[i].at:])
		} else {
			h, err := x.file(false)
			if err != nil {
				return err
			}
			x.load(h, pos, pos+int64(n))
			if err := h.readFull(x.seg, p[:n], pos); err != nil {
				return err
			}
		}
		p, pos = p[n:], pos+int64(n)
	}
	return nil
}

// peek returns n bytes at pos, which stay valid until the next call. It reads ahead in the file.
func (x *segmentReader) peek(pos int64, n int, scratch []byte) ([]byte, error) {
	i, end := x.chunkAt(pos)
	if i >= 0 && end-pos >= int64(n) {
		return x.chunks[i].mem[pos-x.chunks[i].at:][:n], nil
	}
	if i >= 0 || end-pos < int64(n) { // the bytes span a chunk boundary
		return scratch[:n], x.read(scratch[:n], pos)
	}
	if x.readBuf == nil || pos < x.readBufAt || pos+int64(n) > x.readBufAt+int64(len(x.readBuf.Bytes())) {
		if x.readBuf == nil {
			x.readBuf = x.shared.host.Buffers.Get(readAhead)
		}
		x.readBuf.Resize(int(min(end-pos, readAhead)))
		if err := x.read(x.readBuf.Bytes(), pos); err != nil {
			x.releaseReadBuf()
			return nil, err
		}
		x.readBufAt = pos
	}
	return x.readBuf.Bytes()[pos-x.readBufAt:][:n], nil
}

// header reads and parses the header of the batch at pos. It does not verify the CRC.
func (x *segmentReader) header(pos int64) (batch.Header, error) {
	if x.size-pos < batch.HeaderSize {
		return batch.Header{}, x.corrupt(pos, nil)
	}
	var scratch [batch.HeaderSize]byte
	b, err := x.peek(pos, batch.HeaderSize, scratch[:])
	if err != nil {
		return batch.Header{}, err
	}
	return x.parse(b, pos)
}

// parse decodes the header in b, which was read at pos. It returns ErrCorrupt if the batch would extend beyond the
// segment or has impossible offsets.
func (x *segmentReader) parse(b []byte, pos int64) (batch.Header, error) {
	if len(b) < batch.HeaderSize {
		return batch.Header{}, x.corrupt(pos, nil)
	}
	h, err := batch.Parse(b)
	if err != nil || pos+int64(h.Size()) > x.size || h.BaseOffset < x.seg.base || h.LastOffsetDelta < 0 {
		return h, x.corrupt(pos, err)
	}
	return h, nil
}

func (x *segmentReader) corrupt(pos int64, err error) error {
	if err != nil {
		return fmt.Errorf("segment %s holds no batch at %d (%v): %w", x.seg.name, pos, err, ErrCorrupt)
	}
	return fmt.Errorf("segment %s holds no batch at %d: %w", x.seg.name, pos, ErrCorrupt)
}

// batch reads the whole batch at pos into memory of its own and checks its CRC.
func (x *segmentReader) batch(pos int64, h *batch.Header) ([]byte, error) {
	b := make([]byte, h.Size())
	if err := x.read(b, pos); err != nil {
		return nil, err
	}
	if err := batch.CheckCRC(b); err != nil {
		return nil, x.corrupt(pos, err)
	}
	return b, nil
}

// lookup returns the last index entry that matches, or an entry for the segment's start if none does.
func (x *segmentReader) lookup(matches indexPredicate) (indexEntry, error) {
	start := indexEntry{maxTimestampBefore: -1}
	if len(x.entries) > 0 && matches(x.entries[0]) {
		e, _ := lastMatching(x.entries, matches)
		return e, nil
	}
	if x.entriesFrom == 0 {
		return start, nil
	}
	e, found, err := x.findInFile(matches)
	if err != nil {
		// An unusable index does not fail the read: the caller scans from the segment's start.
		x.shared.host.Log.Warn("cannot use an index", "segment", x.seg.name, "error", err)
		if x.rolled {
			x.shared.repairIndex(x.seg, x.size)
		}
		return start, nil
	}
	if !found {
		return start, nil
	}
	return e, nil
}

func (x *segmentReader) findInFile(matches indexPredicate) (indexEntry, bool, error) {
	h, err := x.file(true)
	if err != nil {
		return indexEntry{}, false, err
	}
	return h.find(x.seg.base, x.entriesFrom, matches)
}

// locate returns the position and header of the first batch whose last offset is >= offset. If a sparse segment has no
// such batch, it returns x.size.
func (x *segmentReader) locate(offset int64) (int64, batch.Header, error) {
	rel := uint32(max(0, min(offset-x.seg.base, 1<<32-1)))
	e, err := x.lookup(func(e indexEntry) bool { return e.rel <= rel })
	if err != nil {
		return 0, batch.Header{}, err
	}
	x.scanStart = int64(e.pos)
	for pos, next := int64(e.pos), x.seg.base+int64(e.rel); ; {
		if x.info.Sparse && pos == x.size {
			return pos, batch.Header{}, nil
		}
		h, err := x.nextHeader(pos, next)
		if err != nil || h.LastOffset() >= offset {
			return pos, h, err
		}
		pos, next = pos+int64(h.Size()), h.LastOffset()+1
	}
}

// nextHeader reads the header at pos and, unless the segment is sparse, requires its base offset to equal next. No CRC
// covers a base offset, so a client could not detect its corruption.
func (x *segmentReader) nextHeader(pos, next int64) (batch.Header, error) {
	h, err := x.header(pos)
	if err == nil && h.BaseOffset != next && !x.info.Sparse {
		err = x.corrupt(pos, fmt.Errorf("found offset %d, expected %d", h.BaseOffset, next))
	}
	return h, err
}

// scanIndex recomputes the index entries for a segment's first size bytes, verifying the CRC of each batch.
func (s *Shared) scanIndex(g *segment, size int64) ([]indexEntry, error) {
	x := &segmentReader{shared: s, seg: g, size: size, sendable: size, awaited: true}
	if !g.ref.Acquire() {
		return nil, ErrDropped
	}
	defer x.close()
	var out []indexEntry
	indexed, greatest := int64(0), int64(-1)
	for pos := int64(0); pos < size; {
		h, err := x.header(pos)
		if err != nil {
			return nil, err
		}
		if _, err := x.batch(pos, &h); err != nil {
			return nil, err
		}
		if indexEntryDue(pos, indexed, s.o.IndexInterval) {
			out = append(out, indexEntry{uint32(h.BaseOffset - g.base), uint32(pos), greatest})
			indexed = pos
		}
		greatest = max(greatest, latestOf(&h))
		pos += int64(h.Size())
	}
	return out, nil
}

// latestOf returns the greatest timestamp of the records of a batch, -1 when it has none.
func latestOf(h *batch.Header) int64 {
	if h.Count == 0 {
		return -1
	}
	return h.MaxTimestamp
}

// repairIndex rebuilds a rolled segment's index and waits for the write. It returns no error, because reads work
// without one.
func (s *Shared) repairIndex(g *segment, size int64) {
	entries, err := s.scanIndex(g, size)
	if err != nil {
		s.host.Log.Warn("cannot rebuild an index", "segment", g.name, "error", err)
		return
	}
	done := host.NewFuture[error](s.host.Tasks)
	g.writer.post(writeOp{kind: writeIndex, seg: g, index: indexWrite{entries: entries}, size: size, done: done})
	done.Get()
}
