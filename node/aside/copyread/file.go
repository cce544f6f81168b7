package copyread

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/crc"
	"millrace/node/aside"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// A page ends once it has pageBytes, or once scanBytes were examined for it.
	pageBytes = 1 << 20
	scanBytes = 16 << 20
	// maxBatchBytes limits what a corrupt length can allocate, and keeps a page within a client's limit for responses.
	maxBatchBytes = 64 << 20
	readAhead     = 256 << 10
	// magicAt is the position of a batch's format version. The bytes before it make up partition.SegmentInfo.Sum.
	magicAt = 16
)

// fileScan reads one page of a segment file.
type fileScan struct {
	file host.File
	info partition.SegmentInfo
	// size is that of the batches, or that of the file if it is truncated.
	size int64
	at   adminapi.CopyCursor
	// buffer has the file's bytes from bufferAt on.
	buffer   []byte
	bufferAt int64
	examined int
}

func (r Reader) readFile(s partition.SegmentInfo, at adminapi.CopyCursor, from int64) (*adminapi.CopyPage, error) {
	if s.Bytes == 0 { // compaction has removed all its records
		return &adminapi.CopyPage{Start: s.Base, End: s.End}, nil
	}
	name := s.Path(aside.Dir(r.Copy.ID))
	file, err := r.Copy.Open(r.Disk, s)
	if errors.Is(err, host.ErrNotExist) {
		return &adminapi.CopyPage{Problem: name + " is missing"}, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	at.Offset = max(at.Offset, s.Base)
	scan := fileScan{file: file, info: s, size: min(size, s.Bytes), at: at}
	page, err := scan.page(from)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if page.Problem != "" {
		page.Problem = name + " " + page.Problem
	}
	return page, nil
}

// page returns the next run of valid batches, without those below the offset from.
func (s *fileScan) page(from int64) (*adminapi.CopyPage, error) {
	page := &adminapi.CopyPage{Start: s.at.Offset, End: s.at.Offset, Next: &s.at}
	for collected := 0; s.at.Position < s.size; {
		if collected >= pageBytes || s.examined >= scanBytes {
			return page, nil
		}
		h, valid, err := s.batch()
		switch {
		case err != nil:
			return nil, err
		case valid == nil && s.at.Searching:
			s.at.Position++
			s.examined++
			continue
		case valid == nil:
			page.Problem = "has corrupt batches"
			s.at.Position++
			s.at.Searching = true
			return page, nil
		case s.at.Searching:
			page.Start = h.BaseOffset
		}
		page.End = h.LastOffset() + 1
		s.at = adminapi.CopyCursor{
			Position: s.at.Position + int64(len(valid)), Offset: page.End, Sum: crc.Update(s.at.Sum, valid[:magicAt]),
		}
		if page.End > from {
			page.Batches = append(page.Batches, slices.Clone(valid))
			collected += len(valid)
		}
	}
	s.finish(page)
	return page, nil
}

// finish completes the last page of the file.
func (s *fileScan) finish(page *adminapi.CopyPage) {
	page.Next = nil
	switch {
	case s.size < s.info.Bytes:
		page.Problem = "is truncated"
	case !s.info.Sparse || s.at.Searching:
	case s.at.Sum != s.info.Sum:
		page.Problem = "fails its offset checksum, so its offsets may be wrong"
	default:
		page.End = s.info.End // compaction has removed the records after the last batch
	}
}

// batch returns the batch at the cursor, or nil if there is no valid one. The bytes are valid until the next call.
func (s *fileScan) batch() (h batch.Header, valid []byte, _ error) {
	left := s.size - s.at.Position
	if left < batch.HeaderSize {
		return h, nil, nil
	}
	b, err := s.peek(batch.HeaderSize)
	if err != nil || b[magicAt] != batch.Magic {
		return h, nil, err
	}
	h, malformed := batch.Parse(b)
	if malformed != nil || int64(h.Size()) > min(left, maxBatchBytes) || !s.offsetsFit(&h) {
		return h, nil, nil
	}
	s.examined += h.Size()
	b, err = s.peek(int(min(int64(h.Size()+batch.HeaderSize), left)))
	if err != nil || batch.CheckCRC(b[:h.Size()]) != nil || s.overtakes(&h, b[h.Size():]) {
		return h, nil, err
	}
	return h, b[:h.Size()], nil
}

// overtakes reports whether a batch skips offsets that the following header has. Its base offset may then be corrupt,
// and would hide the batches that really have those offsets.
func (s *fileScan) overtakes(h *batch.Header, following []byte) bool {
	next, err := batch.Parse(following)
	return err == nil && h.BaseOffset > s.at.Offset && next.BaseOffset > s.at.Offset && next.BaseOffset <= h.LastOffset()
}

// offsetsFit reports whether a batch can follow the previous one. No CRC covers its base offset. This also rejects
// what another partition has left in a reused file, since files are reused only for higher offsets.
func (s *fileScan) offsetsFit(h *batch.Header) bool {
	if h.BaseOffset < s.at.Offset || h.LastOffsetDelta < 0 || int64(h.LastOffsetDelta) >= s.info.End-h.BaseOffset {
		return false
	}
	return h.BaseOffset == s.at.Offset || s.info.Sparse || s.at.Searching
}

// peek returns n bytes at the cursor, which must be within the file.
func (s *fileScan) peek(n int) ([]byte, error) {
	if s.at.Position+int64(n) > s.bufferAt+int64(len(s.buffer)) {
		size := int(min(int64(max(n, readAhead)), s.size-s.at.Position))
		s.buffer, s.bufferAt = slices.Grow(s.buffer[:0], size)[:size], s.at.Position
		if _, err := io.ReadFull(io.NewSectionReader(s.file, s.bufferAt, int64(size)), s.buffer); err != nil {
			return nil, err
		}
	}
	return s.buffer[s.at.Position-s.bufferAt:][:n], nil
}
