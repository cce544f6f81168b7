package partition

import (
	"encoding/binary"
	"hash/crc32"
	"math"
)

const (
	// maxSegmentBytes limits a segment file, because index positions have 32 bits. Kafka's segment.bytes has 31.
	maxSegmentBytes = math.MaxUint32
	// kafkaEntryBytes is the size of an entry in Kafka's offset index. It converts segment.index.bytes to an entry
	// count.
	kafkaEntryBytes = 8
	// futureEntryMs is how far an entry time must be in the future to count as that of a wrong clock.
	futureEntryMs = 86_400_000
)

// RollConfig are the topic's settings for segments; 0 means no limit.
type RollConfig struct {
	// SegmentBytes is segment.bytes, SegmentMs segment.ms, IndexBytes segment.index.bytes.
	SegmentBytes int64
	SegmentMs    int64
	IndexBytes   int64
	// JitterMs is segment.jitter.ms. Jittered applies it.
	JitterMs int64
}

// Jittered returns the settings of one partition: SegmentMs is shortened by a fraction of JitterMs that is derived from
// the partition's id, so that partitions roll at different times and every leader of one partition decides alike.
func (c RollConfig) Jittered(id ID) RollConfig {
	if maxJitter := min(c.JitterMs, c.SegmentMs); maxJitter > 0 {
		share := float64(crc32.ChecksumIEEE(binary.BigEndian.AppendUint32(id.Topic[:], uint32(id.Index)))) / (1 << 32)
		c.SegmentMs = max(c.SegmentMs-int64(share*float64(maxJitter)), 1)
	}
	c.JitterMs = 0
	return c
}

// RetentionConfig are the topic's settings for retention; negative values mean no limit.
type RetentionConfig struct {
	RetentionMs, RetentionBytes int64
}

// Incoming holds the properties of a new batch that RollNeeded depends on.
type Incoming struct {
	LastOffset   int64
	MaxTimestamp int64
	Bytes        int64
}

// Tail holds the properties of the active segment that RollNeeded depends on. The leader copies it at the start of its
// term, and calls Add for each batch that it proposes.
type Tail struct {
	Base           int64
	Bytes          int64
	Entries        int64
	FirstTimestamp int64
	FirstWall      int64
	Indexed        int64
}

// RollNeeded reports whether the batch must start a new segment, by Kafka's rules: the segment's size, offset range or
// index would exceed its limit, or the segment is older than segment.ms. The age is the timestamp of b minus that of
// the first batch. If the first batch has no timestamp, entry times are used instead. An empty segment is never rolled.
func (t *Tail) RollNeeded(b Incoming, c RollConfig, wall int64) bool {
	limit := int64(maxSegmentBytes)
	if c.SegmentBytes > 0 {
		limit = min(limit, c.SegmentBytes)
	}
	if t.Bytes == 0 {
		return false
	}
	if t.Bytes+b.Bytes > limit || b.LastOffset-t.Base > math.MaxInt32 {
		return true
	}
	if c.IndexBytes > 0 && (t.Entries+1)*kafkaEntryBytes > c.IndexBytes {
		return true
	}
	if c.SegmentMs <= 0 {
		return false
	}
	if t.FirstWall-wall > futureEntryMs {
		return true // its age would stay negative until the time of the wrong clock
	}
	if t.FirstTimestamp >= 0 {
		return b.MaxTimestamp-t.FirstTimestamp > c.SegmentMs
	}
	return wall-t.FirstWall > c.SegmentMs
}

// Room returns how many bytes of batches RollNeeded is certain to put into one segment, and up to which timestamp, if
// they follow an active segment and their first record has the given timestamp. The result also holds if retention
// deletes the active segment first. Jitter that Jittered has not applied counts in full.
func (c RollConfig) Room(active SegmentInfo, timestamp int64) (bytes, maxTimestamp int64) {
	span := int64(math.MaxInt64)
	if c.SegmentMs > 0 {
		span = c.SegmentMs - min(c.JitterMs, c.SegmentMs)
	}
	timestamp = max(timestamp, 0)
	if active.Bytes > 0 && active.FirstTimestamp < 0 && c.SegmentMs > 0 {
		return 0, 0 // it rolls by the clock
	}
	rollsFirst := c.SegmentMs > 0 && timestamp-active.FirstTimestamp > c.SegmentMs
	if active.Bytes == 0 || rollsFirst {
		active = SegmentInfo{FirstTimestamp: timestamp}
	}
	bytes = maxSegmentBytes - active.Bytes
	if c.SegmentBytes > 0 {
		bytes = min(bytes, c.SegmentBytes-active.Bytes)
	}
	if c.IndexBytes > 0 {
		bytes = min(bytes, (c.IndexBytes/kafkaEntryBytes-active.Entries-1)*defaultIndexInterval)
	}
	bytes = min(bytes, math.MaxInt32-(active.End-active.Base)) // each offset takes more than a byte
	first := max(min(timestamp, active.FirstTimestamp), 0)
	return max(bytes, 0), first + min(span, math.MaxInt64-first)
}

// Add updates t for a proposed batch with the given base offset.
func (t *Tail) Add(base int64, b Incoming, roll bool, wall int64) {
	if roll || t.Bytes == 0 {
		*t = Tail{Base: base, FirstTimestamp: b.MaxTimestamp, FirstWall: wall}
	}
	if indexEntryDue(t.Bytes, t.Indexed, defaultIndexInterval) {
		t.Entries, t.Indexed = t.Entries+1, t.Bytes
	}
	t.Bytes += b.Bytes
}

// retentionStart returns the new log start (>= start) after deleting the oldest segments that exceed retention.bytes or
// retention.ms. total is the size of all segments. A non-empty active segment can expire too. The scan stops at a hole,
// because the size and age of missing records are unknown.
//
// A segment that was written while the clock was far ahead has no known age either. It expires with the first later
// segment whose entry time has expired too, since it was written before that one.
func retentionStart(start int64, segments []SegmentInfo, total int64, c RetentionConfig, wall int64) int64 {
	over := int64(-1)
	if c.RetentionBytes >= 0 {
		over = total - c.RetentionBytes
	}
	at, undated := start, false
	for i := range segments {
		s := &segments[i]
		if s.Base > at {
			break
		}
		if s.vacant() { // no records, so neither size nor age
			at = s.End
			continue
		}
		large := s.Bytes > 0 && over >= s.Bytes
		newest := s.MaxTimestamp
		if newest < 0 {
			newest = s.LastWall
		}
		if undated {
			newest = max(newest, s.LastWall)
		}
		old := c.RetentionMs >= 0 && s.LastWall >= 0 && wall-newest > c.RetentionMs
		undated = !large && !old && max(s.FirstWall, s.LastWall)-wall > futureEntryMs
		if undated {
			at, over = s.End, -1
			continue
		}
		if !large && !old {
			break
		}
		over -= s.Bytes
		at, start = s.End, s.End
	}
	return start
}
