package partition

import (
	"slices"

	"millrace/partition/remote"
)

// Retained is what retention chooses from: a log's remote extents and local segments at one moment.
type Retained struct {
	logStart int64
	// segments has the extents, described as segments, followed by the local segments that end after them. A segment
	// that overlaps the last extent counts as at most one byte. bytes is their total size.
	segments []SegmentInfo
	bytes    int64
}

// Retained describes the log with its unpublished changes. Only the owner calls it.
func (l *Log) Retained() Retained { return retained(l.logStart, l.remote, l.segments()) }

// Retained describes the published state.
func (v *View) Retained() Retained {
	rolled, active := v.SegmentsFrom(-1)
	return retained(v.LogStart, v.Remote, append(rolled, active))
}

func retained(logStart int64, list *remote.List, local []SegmentInfo) Retained {
	r := Retained{logStart: logStart, segments: local}
	if list == nil {
		for i := range local {
			r.bytes += local[i].Bytes
		}
		return r
	}
	r.segments, r.bytes = nil, list.Bytes
	for _, e := range list.Extents {
		r.segments = append(r.segments, SegmentInfo{
			Base: e.Start, End: e.End, Bytes: e.Bytes, MaxTimestamp: e.MaxTimestamp, LastWall: e.Wall,
		})
	}
	for _, s := range local {
		if end := list.End(); s.End > end {
			if s.Base < end {
				s.Bytes = min(s.Bytes, 1) // partly uploaded: counting those bytes twice would delete too much
			}
			r.segments, r.bytes = append(r.segments, s), r.bytes+s.Bytes
		}
	}
	return r
}

// Start returns the log start that retention requires at time wall.
func (r Retained) Start(c RetentionConfig, wall int64) int64 {
	return retentionStart(r.logStart, r.segments, r.bytes, c, wall)
}

// QueueStart returns the highest log start that a queue allows, which needs the offsets from needed on. Its limit is
// a size of the whole log.
func (r Retained) QueueStart(needed, limit, wall int64) int64 {
	return max(needed, r.Start(RetentionConfig{RetentionMs: -1, RetentionBytes: limit}, wall))
}

// TableStart lowers a result of Start, so that the segments stay which have offsets from needed on. It keeps at most
// limit bytes that retention would delete, the newest ones.
func (r Retained) TableStart(start, needed, limit int64) int64 {
	for _, s := range slices.Backward(r.segments) {
		if s.Base >= start {
			continue
		}
		limit -= s.Bytes
		if s.End <= needed || limit < 0 {
			break
		}
		start = s.Base
	}
	return max(start, r.logStart)
}

// HeldFrom returns the first offset that a hold keeps for its reader while the offsets below expired are beyond
// retention. It keeps none of those if the result is not below expired.
func (r Retained) HeldFrom(h Hold, expired, wall int64) int64 {
	if h.Group == "" {
		return max(r.TableStart(expired, h.From, h.Bytes), h.From)
	}
	return r.QueueStart(h.From, h.Bytes, wall)
}

// BytesBetween estimates the size of the offsets from one up to another.
func (r Retained) BytesBetween(from, end int64) (bytes int64) {
	for i := range r.segments {
		bytes += r.segments[i].bytesFrom(from) - r.segments[i].bytesFrom(end)
	}
	return bytes
}

// HeldBytes returns how much of the local segments a hold keeps from retention and from compaction, which may be nil.
// Only a run can tell what compaction would remove, so all unfinished records that it would otherwise visit count.
func (v *View) HeldBytes(h Hold, retention RetentionConfig, compaction *CompactionConfig, wall int64) (bytes int64) {
	r := v.Retained()
	expired := r.Start(retention, wall)
	kept, uncompacted := r.HeldFrom(h, expired, wall), max(v.heldFrom(h), v.Cleaned())
	for i := range v.Segments() {
		s := &v.segment(i).info
		compactable := compaction != nil && i < len(v.rolled)
		switch {
		case s.End > kept && s.End <= expired:
			bytes += s.Bytes
		case compactable && (compaction.MinLagMs == 0 || s.MaxTimestamp <= wall-compaction.MinLagMs):
			bytes += s.bytesFrom(uncompacted)
		}
	}
	return bytes
}
