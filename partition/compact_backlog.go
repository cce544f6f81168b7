package partition

import (
	"cmp"
	"math"
)

// CompactionConfig are the topic's settings for compaction.
type CompactionConfig struct {
	// MinDirtyRatio is min.cleanable.dirty.ratio.
	MinDirtyRatio float64
	// MinLagMs and MaxLagMs are min.compaction.lag.ms and max.compaction.lag.ms, DeleteRetentionMs delete.retention.ms.
	MinLagMs, MaxLagMs, DeleteRetentionMs int64
	// SegmentBytes is segment.bytes. It limits the total size of the segments that are merged into one file.
	SegmentBytes int64
	// clockLeadMs is set by WithClocks.
	clockLeadMs int64
	// hold is set by WithHolds, to the one that protects the lowest offset.
	hold *Hold
}

// WithClocks returns the settings of a compaction that deletes by the time wall, while the local clock shows own.
// Delete horizons count from the local clock, so that they are not early if the other time is the wrong one.
func (c CompactionConfig) WithClocks(own, wall int64) CompactionConfig {
	c.clockLeadMs = own - wall
	return c
}

// horizon returns the delete horizon of a tombstone that is compacted at the given time. It saturates at a century from
// then: the horizon becomes the batch's base timestamp, from which clients compute the timestamps of its records, some
// of them in floating point.
func (c *CompactionConfig) horizon(wall int64) int64 {
	const century = 100 * 365 * 24 * 3600 * 1000
	return wall + c.clockLeadMs + min(c.DeleteRetentionMs, century)
}

// CompactionBacklog describes how much of a log can be compacted now, and whether a run is due.
type CompactionBacklog struct {
	// Clean is the number of bytes already compacted, and Dirty the number that can be compacted now. Offsets is To -
	// From.
	Clean, Dirty, Offsets int64
	// Waiting is the size of the segment at To if it is blocked because no durable checkpoint covers it; otherwise 0.
	Waiting int64
	// [From, To) is the dirty offset range that can be compacted now.
	From, To int64
	// Due is true if a run should start, because DirtyDue, Expired or Overlong is.
	Due bool
	// DirtyDue is true if the dirty range exceeds min.cleanable.dirty.ratio or max.compaction.lag.ms.
	DirtyDue bool
	// Overlong is true if a delete horizon is further away than delete.retention.ms.
	Overlong bool
	// Expired is true if a compacted segment has a tombstone or marker whose delete horizon has passed.
	Expired bool
	// Held explains why compaction cannot proceed beyond To. It is empty if no rolled segment is blocked.
	Held string
}

// Ratio returns the dirty ratio, Dirty / (Clean + Dirty), or 0 if both are 0.
func (d *CompactionBacklog) Ratio() float64 {
	if d.Clean+d.Dirty == 0 {
		return 0
	}
	return float64(d.Dirty) / float64(d.Clean+d.Dirty)
}

// CompactionBacklog computes the compaction backlog. The range ends at the first segment that is active, extends beyond
// the last stable offset, has a held record, is not covered by a durable checkpoint, or has a record younger than
// min.compaction.lag.ms. It is empty if the log is dropped, or has holes, remote extents or a compaction that waits for
// a checkpoint.
func (v *View) CompactionBacklog(c CompactionConfig, wall int64) CompactionBacklog {
	from := v.Cleaned()
	d := CompactionBacklog{From: from, To: from}
	switch {
	case v.Dropped:
		return d
	case v.Compacting:
		d.Held = "it was compacted; the new segments replace the old ones at the next checkpoint"
		return d
	case v.Remote != nil:
		d.Held = "the partition has records in remote storage"
		return d
	case !v.Whole:
		d.Held = "the replica is missing records and is being repaired"
		return d
	}
	oldest := int64(math.MaxInt64)
	for _, r := range v.rolled {
		s := &r.info
		if s.End <= v.LogStart {
			continue
		}
		if s.End <= from {
			d.Expired = d.Expired || s.expired(wall)
			d.Overlong = d.Overlong || s.Horizon > c.horizon(wall)
			d.Clean += s.Bytes
			continue
		}
		d.Held = v.blockedReason(s, c, wall)
		if d.Held == blockedByCheckpoint {
			d.Waiting = s.Bytes
		}
		if d.Held != "" {
			break
		}
		if s.Base < from { // a full key map ended the last run in this segment: assume half is clean
			d.Clean += s.Bytes / 2
			d.Dirty += s.Bytes - s.Bytes/2
		} else {
			d.Dirty += s.Bytes
		}
		if s.FirstTimestamp > 0 {
			oldest = min(oldest, s.FirstTimestamp)
		}
		d.To = s.End
	}
	d.Offsets = d.To - d.From
	late := c.MaxLagMs > 0 && oldest < math.MaxInt64 && oldest < wall-c.MaxLagMs
	d.DirtyDue = d.Offsets > 0 && (late || d.Ratio() > c.MinDirtyRatio)
	if n := len(v.Marks); n > 0 && v.Marks[n-1].Horizon > c.horizon(wall) {
		d.Overlong = true
	}
	d.Due = d.DirtyDue || d.Expired || d.Overlong
	return d
}

// expired reports whether a delete horizon in the segment has passed.
func (s *SegmentInfo) expired(wall int64) bool { return s.Horizon > 0 && s.Horizon <= wall }

const blockedByCheckpoint = "it is not covered by a checkpoint yet"

// blockedReason returns why a segment cannot be compacted yet, or "" if it can.
func (v *View) blockedReason(s *SegmentInfo, c CompactionConfig, wall int64) string {
	newest := s.MaxTimestamp
	if newest < 0 {
		newest = s.LastWall
	}
	switch {
	case s.End > v.LastStable:
		return "a transaction is open"
	case s.End > c.heldFrom():
		return cmp.Or(c.hold.Reason, "a reader has not finished its records")
	case s.Generation == 0 && s.End > v.durableEnd.base:
		return blockedByCheckpoint
	case c.MinLagMs > 0 && newest > wall-c.MinLagMs:
		return "its newest record is younger than min.compaction.lag.ms"
	}
	return ""
}

// segmentGroup is a list of adjacent segments that compaction merges into one file.
type segmentGroup []*rolledSegment

func (g segmentGroup) bytes() (sum int64) {
	for _, r := range g {
		sum += r.info.Bytes
	}
	return sum
}

// spans reports whether the group's offsets and entry times stay within their limits if a segment joins it.
func (g segmentGroup) spans(r *rolledSegment, mergeMs int64) bool {
	first := &g[0].info
	if r.info.End-first.Base > math.MaxInt32 {
		return false
	}
	return mergeMs == 0 || r.info.LastWall-first.FirstWall <= mergeMs
}

// groupBytes returns the size limit of a group.
func (c *CompactionConfig) groupBytes() int64 {
	if c.SegmentBytes <= 0 {
		return math.MaxInt32
	}
	return min(c.SegmentBytes, math.MaxInt32)
}

// groups splits the rolled segments that overlap [LogStart, end) into groups. A segment joins the previous group if
// their total size fits segment.bytes, their offset range fits 31 bits, and their entry times fit mergeMs, unless that
// is 0.
func (v *View) groups(end int64, c CompactionConfig, mergeMs int64) (out []segmentGroup) {
	limit := c.groupBytes()
	var bytes int64
	for _, r := range v.rolled {
		if r.info.End <= v.LogStart {
			continue
		}
		if r.info.Base >= end {
			break
		}
		n := len(out)
		if n == 0 || bytes+r.info.Bytes > limit || !out[n-1].spans(r, mergeMs) {
			out = append(out, nil)
			n, bytes = n+1, 0
		}
		out[n-1] = append(out[n-1], r)
		bytes += r.info.Bytes
	}
	return out
}
