package partition

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sort"

	"millrace/internal/base/crc"
	"millrace/node/host"
)

// indexEntry points to a batch of a segment.
type indexEntry struct {
	// rel is the batch's base offset minus the segment's.
	rel uint32
	// pos is the batch's position in the segment file.
	pos uint32
	// maxTimestampBefore is the largest timestamp of all earlier batches in the segment.
	maxTimestampBefore int64
}

const (
	indexBlock       = 4096
	indexBlockHeader = 16
	indexEntryBytes  = 16
	indexPerBlock    = (indexBlock - indexBlockHeader) / indexEntryBytes
	indexVersion     = 0
	indexMagic       = 'M'<<24 | 'I'<<16 | 'X'<<8 | indexVersion
	// indexSpread keeps entries at least position/indexSpread bytes apart, so that a 1 GiB segment has about 40,000 at
	// most.
	indexSpread = 8192
	// indexKept is how many of the active segment's latest index entries stay in memory after they are written.
	indexKept = 4096
)

// indexEntryDue reports whether the batch at pos needs an index entry, given that the last indexed batch is at indexed.
func indexEntryDue(pos, indexed int64, interval int) bool {
	return pos > 0 && pos-indexed >= max(int64(interval), pos/indexSpread)
}

// indexWrite holds consecutive index entries to write; first is the number of entries[0] in the index.
type indexWrite struct {
	first   int64
	entries []indexEntry
}

// putIndexBlock writes block number n with up to indexPerBlock entries to b, which is indexBlock long.
func putIndexBlock(b []byte, base int64, n int64, entries []indexEntry) {
	clear(b)
	binary.BigEndian.PutUint32(b, indexMagic)
	binary.BigEndian.PutUint32(b[4:], uint32(n))
	binary.BigEndian.PutUint16(b[8:], uint16(len(entries)))
	for i, e := range entries {
		at := b[indexBlockHeader+i*indexEntryBytes:]
		binary.BigEndian.PutUint32(at, e.rel)
		binary.BigEndian.PutUint32(at[4:], e.pos)
		binary.BigEndian.PutUint64(at[8:], uint64(e.maxTimestampBefore))
	}
	binary.BigEndian.PutUint32(b[12:], indexChecksum(b, base))
}

// indexChecksum covers the block and the base offset of its segment, without the checksum itself.
func indexChecksum(b []byte, base int64) uint32 {
	sum := crc.Checksum(binary.BigEndian.AppendUint64(nil, uint64(base)))
	return crc.Update(crc.Update(sum, b[:12]), b[indexBlockHeader:])
}

// indexEntries decodes an index block and appends its entries to into. It returns false unless b is an intact block n
// of the segment with the given base offset.
func indexEntries(b []byte, base int64, n int64, into []indexEntry) ([]indexEntry, bool) {
	if binary.BigEndian.Uint32(b) != indexMagic || binary.BigEndian.Uint32(b[4:]) != uint32(n) ||
		binary.BigEndian.Uint32(b[12:]) != indexChecksum(b, base) {
		return nil, false
	}
	count := int(binary.BigEndian.Uint16(b[8:]))
	if count > indexPerBlock {
		return nil, false
	}
	for i := range count {
		at := b[indexBlockHeader+i*indexEntryBytes:]
		into = append(into, indexEntry{binary.BigEndian.Uint32(at), binary.BigEndian.Uint32(at[4:]),
			int64(binary.BigEndian.Uint64(at[8:]))})
	}
	return into, true
}

// writeIndex writes entries to a segment's index file. If they start inside a block, it reads the block's earlier
// entries back. If those are missing or invalid, it rebuilds the index from the segment's first size bytes, which must
// already be in the file.
func (s *Shared) writeIndex(g *segment, w indexWrite, size int64) error {
	file, err := s.host.Disk.Open(g.name+indexSuffix, host.Mode{})
	if errors.Is(err, host.ErrNotExist) {
		file, err = s.host.Disk.Create(g.name+indexSuffix, 0, host.Mode{})
	}
	if err != nil {
		return fmt.Errorf("write index of segment %s: %w", g.name, err)
	}
	block := w.first / indexPerBlock
	entries := w.entries
	if within := int(w.first % indexPerBlock); within > 0 {
		have, err := readIndexBlock(file, g.base, block)
		if err == nil && len(have) >= within {
			entries = append(have[:within:within], w.entries...)
		} else {
			s.host.Log.Warn("index is invalid; rebuilding it", "segment", g.name)
			block = 0
			entries, err = s.scanIndex(g, size)
			if errors.Is(err, ErrCorrupt) || errors.Is(err, ErrDropped) {
				s.host.Log.Warn("cannot rebuild an index", "segment", g.name, "error", err)
				return file.Close() // not a write failure: a reader or Verify will report a corrupt segment
			}
			if err != nil {
				file.Close()
				return fmt.Errorf("rebuild index of segment %s: %w", g.name, err)
			}
		}
	}
	err = putIndex(file, g.base, block, entries)
	closeErr := file.Close()
	if err == nil {
		err = closeErr
	}
	if err != nil {
		return fmt.Errorf("write index of segment %s: %w", g.name, err)
	}
	return nil
}

// putIndex writes entries as blocks from number block on.
func putIndex(file host.File, base, block int64, entries []indexEntry) error {
	blocks := (len(entries) + indexPerBlock - 1) / indexPerBlock
	b := make([]byte, blocks*indexBlock)
	for i := range blocks {
		part := entries[i*indexPerBlock : min((i+1)*indexPerBlock, len(entries))]
		putIndexBlock(b[i*indexBlock:(i+1)*indexBlock], base, block+int64(i), part)
	}
	if blocks == 0 {
		return nil
	}
	return file.WriteAt(block*indexBlock, b)
}

var errBadIndex = errors.New("invalid index")

func readIndexBlock(file host.File, base, block int64) ([]indexEntry, error) {
	var b [indexBlock]byte
	if n, err := file.ReadAt(b[:], block*indexBlock); n < len(b) {
		if err == nil || errors.Is(err, io.EOF) {
			err = errBadIndex
		}
		return nil, err
	}
	entries, ok := indexEntries(b[:], base, block, nil)
	if !ok {
		return nil, errBadIndex
	}
	return entries, nil
}

// indexPredicate reports whether an entry is at or before the target of a search. It must be true for a prefix of the
// index and false for the rest.
type indexPredicate func(e indexEntry) bool

// lastMatching returns the last entry that matches. If none does, it returns an entry for the segment's start, and
// false.
func lastMatching(entries []indexEntry, matches indexPredicate) (indexEntry, bool) {
	i := sort.Search(len(entries), func(i int) bool { return !matches(entries[i]) })
	if i == 0 {
		return indexEntry{maxTimestampBefore: -1}, false
	}
	return entries[i-1], true
}

// find is lastMatching over the first count entries of the index file. It returns errBadIndex if the file or a block
// that it reads is missing or invalid.
func (h *handle) find(base, count int64, matches indexPredicate) (indexEntry, bool, error) {
	none := indexEntry{maxTimestampBefore: -1}
	if h.index == nil {
		return none, false, errBadIndex
	}
	blocks := (count + indexPerBlock - 1) / indexPerBlock
	var failed error
	var found []indexEntry
	n := sort.Search(int(blocks), func(i int) bool {
		if failed != nil {
			return true
		}
		entries, err := readIndexBlock(h.index, base, int64(i))
		if err == nil && len(entries) == 0 {
			err = errBadIndex
		}
		if err != nil {
			failed = err
			return true
		}
		if matches(entries[0]) {
			found = entries
			return false
		}
		return true
	})
	if failed != nil {
		return none, false, failed
	}
	if n == 0 {
		return none, false, nil
	}
	last := count - int64(n-1)*indexPerBlock
	if int64(len(found)) > last {
		found = found[:last]
	}
	e, ok := lastMatching(found, matches)
	return e, ok, nil
}
