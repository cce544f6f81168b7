package config

import (
	"slices"
	"strconv"
)

// Topic is a topic's effective configuration. Times are in milliseconds, sizes are in bytes, and -1 means no
// limit.
type Topic struct {
	Compact, Delete   bool
	RetentionMs       int64
	RetentionBytes    int64
	SegmentBytes      int64
	SegmentMs         int64
	SegmentJitterMs   int64
	IndexBytes        int64
	MaxMessageBytes   int
	MaxRecordBytes    int // of compressed batches, after decompression
	LogAppendTime     bool
	TimestampAfterMs  int64
	TimestampBeforeMs int64
	// Compression is "producer", "uncompressed" or the name of a codec; Level is the one for that codec.
	Compression       string
	Level             int
	MinInsyncReplicas int
	// Unclean permits a partition to resume without acknowledged records that no replica has.
	Unclean bool
	// MinDirtyRatio and the times of compaction matter when Compact is set.
	MinDirtyRatio                         float64
	MinLagMs, MaxLagMs, DeleteRetentionMs int64
	// KeySchema and ValueSchema configure schema validation on produce.
	KeySchema, ValueSchema SchemaValidation
	// DeadLetters says that share groups may write dead letters to the topic.
	DeadLetters bool
	// DeliverAtTimestamp says that share groups get a record no earlier than its timestamp.
	DeliverAtTimestamp bool
	// Reordering permits new partitions while an ordered share group has unfinished records.
	Reordering bool
	Tiering    Tiering
	// RetentionPaused suspends RetentionMs and RetentionBytes.
	RetentionPaused bool
	// MaxHoldBytes permits and limits the retention holds of share groups, unless it is -1.
	MaxHoldBytes int64
}

// Topic computes the effective configuration of a topic with the given overrides.
func (l Layers) Topic(overrides Values) Topic {
	text := func(name string) string {
		s, _ := l.topic(TopicKey(name), overrides)
		return s.Value
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(text(name), 10, 64)
		return n
	}
	policies := split(text("cleanup.policy"))
	t := Topic{
		Compact:           slices.Contains(policies, "compact"),
		Delete:            slices.Contains(policies, "delete"),
		RetentionMs:       number("retention.ms"),
		RetentionBytes:    number("retention.bytes"),
		SegmentBytes:      number("segment.bytes"),
		SegmentMs:         number("segment.ms"),
		SegmentJitterMs:   number("segment.jitter.ms"),
		IndexBytes:        number("segment.index.bytes"),
		MaxMessageBytes:   int(number("max.message.bytes")),
		MaxRecordBytes:    int(number("max.decompressed.message.bytes")),
		LogAppendTime:     text("message.timestamp.type") == "LogAppendTime",
		TimestampAfterMs:  number("message.timestamp.after.max.ms"),
		TimestampBeforeMs: number("message.timestamp.before.max.ms"),
		Compression:       text("compression.type"),
		MinInsyncReplicas: int(number("min.insync.replicas")),
		Unclean:           text("unclean.leader.election.enable") == "true",
		MinLagMs:          number("min.compaction.lag.ms"),
		MaxLagMs:          number("max.compaction.lag.ms"),
		DeleteRetentionMs: number("delete.retention.ms"),
		MaxHoldBytes:      number(ShareMaxHold),
		Reordering:        text(ShareReordering) == "true",
	}
	t.MinDirtyRatio, _ = strconv.ParseFloat(text("min.cleanable.dirty.ratio"), 64)
	t.KeySchema, t.ValueSchema = keySchemaConfigs.effective(overrides), valueSchemaConfigs.effective(overrides)
	t.DeadLetters, t.DeliverAtTimestamp = text(AcceptsDeadLetters) == "true", text(shareDeliverAt) == "timestamp"
	t.Tiering, t.RetentionPaused = tieringOf(text, number), text(RetentionPaused) == "true"
	if small := number("internal.segment.bytes"); small > 0 {
		t.SegmentBytes = small
	}
	switch t.Compression {
	case "gzip", "lz4", "zstd":
		t.Level = int(number("compression." + t.Compression + ".level"))
	}
	return t
}
