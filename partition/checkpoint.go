package partition

import (
	"fmt"
	"slices"

	"millrace/node/host"
)

// Format versions of an encoded checkpoint, from feature level 2 on and at level 1. The package comment describes them.
const (
	checkpointVersion         = 3
	checkpointVersionLevelOne = 2
)

// Checkpoint is a log's metadata as of one applied entry. Recovery starts from it.
type Checkpoint struct {
	ID                        ID
	LogStart, End, LastStable int64
	// Held lists the offset ranges that Segments cover, sorted and disjoint.
	Held []OffsetRange
	// Epochs are the leader epochs, ascending.
	Epochs []EpochStart
	// Segments are sorted and disjoint; the last one is active. Recovery truncates files to their Bytes. Offsets
	// between two segments, or between the log start and the first, are not stored locally.
	Segments []SegmentInfo
	// Damaged lists the corrupt files. Their offsets are not held; they are kept so that valid batches can be salvaged.
	Damaged []SegmentInfo
	// Generations is the next unused file generation.
	Generations int64
	// Marks record how far the log is compacted.
	Marks []CleanMark
	// Producers is the encoded table of producers.
	Producers []byte
	// Aborted lists the aborted transactions whose markers are in Segments, sorted by marker offset.
	Aborted []AbortedTransaction
	External
}

// SegmentInfo describes a segment file.
type SegmentInfo struct {
	// The segment covers the offsets [Base, End). Base is part of the file name.
	Base, End int64
	// Generation distinguishes files with the same Base. It is 0 for files that apply writes.
	Generation int64
	// Bytes is the total size of the segment's batches. The file may be longer.
	Bytes int64
	// Entries is the number of its index entries.
	Entries int64
	// MaxTimestamp is the largest timestamp in the segment, and FirstTimestamp the largest in its first batch; -1 if
	// none.
	MaxTimestamp, FirstTimestamp int64
	// FirstWall and LastWall are the entry times of its first and last batch; -1 when it is empty.
	FirstWall, LastWall int64
	// Indexed is the position that the last index entry points to; 0 if there is none.
	Indexed int64
	// Sparse is true if compaction or an import may have left offset gaps. A sparse segment may have no batches and no
	// file.
	Sparse bool
	// Sum is the offset checksum of a sparse segment: a CRC of every batch's base offset, length and leader epoch,
	// which the batch CRC does not cover.
	Sum uint32
	// Transactional is true if the segment may contain transactional batches or markers.
	Transactional bool
	// Horizon is the earliest delete horizon of the segment's tombstones and markers, in Unix milliseconds; 0 if none.
	Horizon int64
	// pieces has intermediate values of Sum. Checkpoints store them since feature level 11.
	pieces pieceList
}

// CleanMark records that the log is compacted below Offset: each key occurs at most once there. All tombstones between
// the previous mark and this one have a delete horizon <= Horizon.
type CleanMark struct{ Offset, Horizon int64 }

const (
	flagSparse        = 1
	flagTransactional = 2
)

func (s *SegmentInfo) flags() (flags int64) {
	if s.Sparse {
		flags |= flagSparse
	}
	if s.Transactional {
		flags |= flagTransactional
	}
	return flags
}

func emptySegment(base int64) SegmentInfo {
	return SegmentInfo{Base: base, End: base, MaxTimestamp: -1, FirstTimestamp: -1, FirstWall: -1, LastWall: -1}
}

// valid reports whether the checkpoint's offsets, segments and marks are in range and in order.
func (c *Checkpoint) valid() bool {
	if c.LogStart < 0 || c.LogStart > c.End || c.LastStable < c.LogStart || c.LastStable > c.End || len(c.Segments) == 0 {
		return false
	}
	last := int64(0)
	for i := range c.Segments {
		s := &c.Segments[i]
		if s.Base < last || !s.valid() || s.Generation >= c.Generations {
			return false
		}
		last = s.End
	}
	for i := range c.Damaged {
		if s := &c.Damaged[i]; !s.valid() || s.Generation >= c.Generations {
			return false
		}
	}
	if n := len(c.Aborted); n > 0 && c.Aborted[n-1].Marker >= c.End {
		return false
	}
	for i, m := range c.Marks {
		descends := i > 0 && (m.Offset < c.Marks[i-1].Offset || m.Horizon < c.Marks[i-1].Horizon)
		if m.Offset > c.End || descends {
			return false
		}
	}
	return last == c.End
}

func (s *SegmentInfo) valid() bool {
	inRange := s.Base >= 0 && s.End >= s.Base && s.Bytes >= 0 && s.Bytes <= maxSegmentBytes && s.Entries >= 0 &&
		s.Indexed <= s.Bytes && s.Generation >= 0
	hasNoRecords := s.End == s.Base || (s.Sparse && s.Bytes == 0)
	return inRange && (s.Bytes == 0) == hasNoRecords && s.pieces.valid(s.Bytes)
}

// vacant reports whether the segment covers offsets but has no batches, and therefore no file.
func (s *SegmentInfo) vacant() bool { return s.Bytes == 0 && s.End > s.Base }

// CheckpointImage is a checkpoint in a form that costs nothing for the segments and producers that have not changed.
// It is immutable.
type CheckpointImage struct {
	// rest has no Producers, and only the active one of the Segments.
	rest Checkpoint
	// rolled are the other segments. Successive images share the slice until one of them changes.
	rolled    []SegmentInfo
	producers ProducersImage
}

// ImageOf returns the image of c, with producers in place of c.Producers.
func ImageOf(c Checkpoint, producers ProducersImage) CheckpointImage {
	last := len(c.Segments) - 1
	rolled := c.Segments[:last]
	c.Segments, c.Producers = []SegmentInfo{c.Segments[last]}, nil
	return CheckpointImage{rest: c, rolled: rolled, producers: producers}
}

// whole returns the checkpoint with all segments and the encoded producers.
func (m *CheckpointImage) whole() Checkpoint {
	c := m.rest
	c.Segments, c.Producers = slices.Concat(m.rolled, c.Segments), m.producers.Encode(nil)
	return c
}

// PendingCheckpoint is a checkpoint whose segment writes are in flight.
type PendingCheckpoint struct {
	image   CheckpointImage
	written *host.Future[error]
}

// Wait blocks until all data that the checkpoint describes is written. The caller must then make it durable with
// Disk.SyncAll. Any task may call it.
func (p *PendingCheckpoint) Wait() (Checkpoint, error) {
	image, err := p.WaitImage()
	if err != nil {
		return Checkpoint{}, err
	}
	return image.whole(), nil
}

// WaitImage is like Wait, but neither copies the segments nor encodes the producers.
func (p *PendingCheckpoint) WaitImage() (CheckpointImage, error) {
	if err := p.written.Get(); err != nil {
		return CheckpointImage{}, fmt.Errorf("checkpoint %v: %w", p.image.rest.ID, err)
	}
	return p.image, nil
}
