package tiering

import (
	"fmt"

	"millrace/node/config"
	"millrace/node/internal/buckets"
	"millrace/partition"
	"millrace/partition/remote"
)

// policy is what the decisions about a topic's partitions depend on.
type policy struct {
	config.Topic
	// maxWaitMs is remote.upload.max.wait.ms.
	maxWaitMs int64
	// partBytes is the size up to which small segments are uploaded together.
	partBytes int64
	// maxExtents is the length of a list from which extents are merged.
	maxExtents int
	claim      buckets.Claim
}

// span is a range of offsets to upload.
type span struct {
	start, end, bytes int64
	// oldest and newest are the times by which retention would judge its first and last segment; wall is remote.Extent.Wall.
	oldest, newest, wall int64
}

func newSpan(start, end, bytes, maxTimestamp, wall int64) span {
	if maxTimestamp < 0 {
		maxTimestamp = wall
	}
	return span{start, end, bytes, maxTimestamp, maxTimestamp, max(wall, 0)}
}

func spanOf(e *remote.Extent) span { return newSpan(e.Start, e.End, e.Bytes, e.MaxTimestamp, e.Wall) }

// join extends a span up to a size. Retention deletes whole extents, so the result is at most a sixteenth of its limits.
func (p *policy) join(s *span, next span, maxBytes int64) bool {
	both := span{s.start, next.end, s.bytes + next.bytes, s.oldest, max(s.newest, next.newest), max(s.wall, next.wall)}
	tooLarge := p.RetentionBytes >= 0 && both.bytes > p.RetentionBytes/16
	tooLong := p.RetentionMs >= 0 && both.newest-both.oldest > p.RetentionMs/16
	if both.bytes > maxBytes || tooLarge || tooLong {
		return false
	}
	*s = both
	return true
}

// backlog describes what a partition has not uploaded.
type backlog struct {
	// next is what to upload now; it is empty if there is nothing. roll says that the active segment should be closed.
	next span
	roll bool
	// rollSmall says that local.retention.bytes=0 wants it closed, but that it would make a small object.
	rollSmall bool
	// bytes is the size of all that is not uploaded, and overdueMs for how long the oldest segment has been due.
	bytes, overdueMs int64
	// reason says why a closed segment cannot be uploaded.
	reason string
}

func (p *policy) backlog(v *partition.View, wall int64) backlog {
	rolled, active := v.SegmentsFrom(v.PendingFrom())
	return p.backlogOf(v, rolled, active, wall)
}

// backlogOf is backlog, given the segments that end after the uploaded offsets.
func (p *policy) backlogOf(v *partition.View, rolled []partition.SegmentInfo, active partition.SegmentInfo, wall int64) (b backlog) {
	b.bytes = active.Bytes
	for i := range rolled {
		b.bytes += rolled[i].Bytes
	}
	switch t := p.Tiering; {
	case !t.Enabled:
		return backlog{reason: "remote.storage.enable is false"}
	case t.CopyDisabled:
		return backlog{bytes: b.bytes, reason: "remote.log.copy.disable is true"}
	case p.Compact:
		return backlog{bytes: b.bytes, reason: "the topic is compacted"}
	case mayBeTruncated(v):
		return backlog{bytes: b.bytes, reason: "its mirror has not found it to be a prefix of the source yet"}
	case active.Bytes > 0:
		b.roll, b.rollSmall = p.rolls(active, wall), t.LocalBytes == 0
	}
	newer := b.bytes
	for i, s := range rolled {
		newer -= s.Bytes
		one, reason := newSpan(max(s.Base, v.PendingFrom()), s.End, s.Bytes, s.MaxTimestamp, s.LastWall), ""
		if p.delays(wall-min(one.newest, one.wall), newer) {
			reason = "remote.copy.lag.ms and remote.copy.lag.bytes delay the upload"
		} else if s.Bytes > 0 {
			b.overdueMs = max(b.overdueMs, wall-s.LastWall-max(p.Tiering.LagMs, 0))
		}
		if s.End > v.LastStable {
			reason = fmt.Sprintf("a transaction is open since offset %d", v.LastStable)
		}
		switch {
		case i == 0 && reason != "":
			b.reason = reason
			return b
		case i == 0:
			b.next = one
			b.next.start = v.PendingFrom()
		case reason != "" || !p.join(&b.next, one, p.partBytes):
			return b
		}
	}
	return b
}

// mayBeTruncated reports whether a mirror may still truncate a partition. It plans that from the extents, which must not change
// until it has happened: a later one could hide that a transaction is aborted, or replace the local records before the cut.
func mayBeTruncated(v *partition.View) bool { return v.Import.Active && !v.Import.Matched }

// rolls reports whether an active segment with records is closed, so that it can be uploaded.
func (p *policy) rolls(active partition.SegmentInfo, wall int64) bool {
	t := p.Tiering
	waitedEnough := wall-active.FirstWall > p.maxWaitMs
	expiredLocally := t.LocalMs >= 0 && wall-active.LastWall > t.LocalMs
	fillsPart := t.LocalBytes == 0 && active.Bytes >= p.partBytes
	return waitedEnough || expiredLocally || fillsPart
}

// delays reports whether the topic's configs keep a segment of some age, with newer bytes after it, from being uploaded.
// A negative limit is off, and the first limit that is reached ends the delay.
func (p *policy) delays(ageMs, newer int64) bool {
	t := p.Tiering
	if t.LagMs < 0 && t.LagBytes < 0 {
		return false
	}
	oldEnough := t.LagMs == 0 || (t.LagMs > 0 && ageMs >= t.LagMs)
	farEnough := t.LagBytes >= 0 && newer >= t.LagBytes
	return !oldEnough && !farEnough
}

// maxMergedBytes limits an extent that replaces small ones.
const maxMergedBytes = 1 << 30

// merge returns the smallest run of extents that can be uploaded again as one, if the list is too long. Every checkpoint of the
// partition repeats the list.
func (p *policy) merge(v *partition.View) (best span) {
	all, width := v.Remote.All(), max(p.maxExtents/32, 2)
	if len(all) <= p.maxExtents || p.Tiering.CopyDisabled {
		return best
	}
	for i := 1; i+width <= len(all); i += width / 2 {
		s, n := spanOf(&all[i]), 1
		s.start = all[i-1].End
		for n < width && p.join(&s, spanOf(&all[i+n]), maxMergedBytes) {
			n++
		}
		if n == width && (best.end == 0 || s.bytes < best.bytes) {
			best = s
		}
	}
	return best
}
