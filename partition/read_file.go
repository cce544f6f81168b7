package partition

import (
	"fmt"

	"millrace/internal/storage/iosched"
	"millrace/partition/batch"
)

// Files lists the segments from which another replica can fill its holes. It omits empty and corrupt ones. The active
// segment is described at its published size. Any task may call it.
func (l *Log) Files() ([]SegmentInfo, error) {
	v := l.view.Load()
	if v.Dropped {
		return nil, ErrDropped
	}
	var out []SegmentInfo
	for _, info := range v.infos() {
		if info.End > info.Base {
			out = append(out, info)
		}
	}
	return out, nil
}

// FileRange is a run of complete batches from one segment file.
type FileRange struct {
	*Range
	// Position is the file position of the first batch, and Generation the generation of the file.
	Position, Generation int64
}

// ReadFile returns complete batches of one segment file: up to maxBytes, but at least one batch. It starts at position
// or, if position < 0, at the first batch whose last offset is >= offset. The range is empty after the last batch of a
// sparse file.
//
// The receiver must verify the batches. ErrChanged means that the file has left the log or has no such position, and
// ErrDropped that the log is dropped or closed. Any task may call it.
func (l *Log) ReadFile(base, generation, position, offset int64, maxBytes int) (*FileRange, error) {
	v := l.view.Load()
	if v.Dropped {
		return nil, ErrDropped
	}
	i := v.segmentAt(base)
	info := v.segment(i).info
	if info.Base != base || info.Generation != generation {
		return nil, fmt.Errorf("segment %d, generation %d, of %v: %w", base, generation, l.id, ErrChanged)
	}
	r := &Range{View: v}
	r.source = l.shared.pin(v, i)
	if r.source == nil {
		return nil, fmt.Errorf("segment %d, generation %d, of %v was deleted: %w", base, generation, l.id, ErrChanged)
	}
	r.source.class = iosched.Copy
	out := &FileRange{Range: r, Generation: info.Generation}
	err := out.find(position, offset, maxBytes)
	if l.isDropped() {
		err = ErrDropped
	}
	if err != nil {
		r.Release()
		return nil, fmt.Errorf("read segment %d of %v: %w", base, l.id, err)
	}
	return out, nil
}

// BytesBetween returns the size of the local batches with offsets in [from, to). It may read two index blocks. Any task
// may call it.
func (l *Log) BytesBetween(from, to int64) (bytes int64) {
	v := l.view.Load()
	for i := v.segmentAt(from); i < v.Segments() && max(from, v.segment(i).info.Base) < to; i++ {
		info := &v.segment(i).info
		bytes += l.positionOf(info, to) - l.positionOf(info, from)
	}
	return max(bytes, 0)
}

// positionOf returns the size of a segment's batches below an offset. It estimates that if the file cannot be read.
func (l *Log) positionOf(info *SegmentInfo, offset int64) int64 {
	if offset <= info.Base || info.Bytes == 0 {
		return 0
	}
	if offset >= info.End {
		return info.Bytes
	}
	r, err := l.ReadFile(info.Base, info.Generation, -1, offset, 1)
	if err != nil {
		return info.Bytes / (info.End - info.Base) * (offset - info.Base)
	}
	defer r.Release()
	return r.Position
}

// find locates the batches for ReadFile, and sets r.Position, r.Bytes and r.Parts.
func (r *FileRange) find(position, offset int64, maxBytes int) error {
	x := r.source
	var first batch.Header
	var err error
	scanned := position
	switch {
	case position < 0 && offset >= x.seg.base && offset < r.View.segment(r.View.segmentAt(x.seg.base)).info.End:
		position, first, err = x.locate(offset)
		scanned = x.scanStart
	case position == x.size && x.info.Sparse:
		// The end of a sparse file is a valid position, and yields an empty range.
	case position < 0 || position >= x.size:
		return fmt.Errorf("position %d, offset %d of %d bytes: %w", position, offset, x.size, ErrChanged)
	default:
		first, err = x.header(position)
	}
	if err != nil {
		return err
	}
	r.Position = position
	end := x.size
	if position == end { // compaction removed all later batches
		return x.checkSparse(r.View, scanned, end)
	}
	if end-position > int64(maxBytes) {
		if end, _, err = x.boundaryBefore(position, &first, position+int64(maxBytes)); err != nil {
			return err
		}
		if end <= position {
			end = position + int64(first.Size())
		}
	}
	x.releaseReadBuf()
	if err := x.checkSparse(r.View, scanned, end); err != nil {
		return err
	}
	r.Bytes = int(end - position)
	return r.buildParts(position, end)
}
