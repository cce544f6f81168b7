package partition

import (
	"math"
	"slices"
)

// Hold keeps retention and compaction away from the records that a table or a queue has not finished.
type Hold struct {
	// Group is the share group of a queue. It is empty for a table.
	Group string
	// From is the first offset that the reader needs.
	From int64
	// Bytes limits the size of the held records. Beyond it, the oldest segments are compacted first.
	Bytes int64
	// Reason is CompactionBacklog.Held while the hold stops compaction.
	Reason string
}

// WithHolds returns the settings of a compaction of v that removes no held record.
func (c CompactionConfig) WithHolds(v *View, holds []Hold) CompactionConfig {
	c.hold = nil
	for _, h := range holds {
		h.From = v.heldFrom(h)
		if h.From < c.heldFrom() {
			c.hold = new(h)
		}
	}
	return c
}

// heldFrom returns the offset from which a compaction with these settings removes nothing.
func (c *CompactionConfig) heldFrom() int64 {
	if c.hold == nil {
		return math.MaxInt64
	}
	return c.hold.From
}

// heldFrom returns the first offset that a hold protects within its size limit.
func (v *View) heldFrom(h Hold) int64 {
	bytes := v.active.info.bytesFrom(h.From)
	for _, r := range slices.Backward(v.rolled) {
		if r.info.End <= max(h.From, v.LogStart) {
			break
		}
		bytes += r.info.bytesFrom(max(h.From, v.LogStart))
		if bytes > h.Bytes {
			return r.info.End
		}
	}
	return h.From
}

// BytesFrom estimates the size of the local segments from an offset on. A Hold compares it with its limit.
func (v *View) BytesFrom(offset int64) int64 {
	offset = max(offset, v.LogStart)
	bytes := v.active.info.bytesFrom(offset)
	for _, r := range v.rolled {
		bytes += r.info.bytesFrom(offset)
	}
	return bytes
}

// bytesFrom estimates the size of a segment from an offset on, as if its records were of one size. Counting all of it
// would end a hold below segment.bytes at each roll, however little the reader lacks.
func (s *SegmentInfo) bytesFrom(offset int64) int64 {
	switch {
	case offset >= s.End:
		return 0
	case offset <= s.Base:
		return s.Bytes
	}
	return int64(float64(s.Bytes) * float64(s.End-offset) / float64(s.End-s.Base))
}

// HeldFrom returns the offset from which the run must keep tombstones too. CompactOptions.Safe must not exceed it.
func (c *Compaction) HeldFrom() int64 { return c.config.heldFrom() }

// Honors reports whether a run has removed no record that the current holds protect. Their sizes count as of the start
// of the run, whose own steps make the log smaller.
func (c *Compaction) Honors(holds []Hold) bool {
	current := c.config.WithHolds(c.view, holds)
	reached := min(c.options.Safe, c.backlog.From)
	if c.backlog.Offsets > 0 {
		reached = c.end
	}
	return reached <= max(current.heldFrom(), c.view.LogStart)
}
