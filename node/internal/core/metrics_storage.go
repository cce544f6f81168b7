package core

import (
	"slices"

	"millrace/net/server"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
)

// storageMetrics cover the WAL, checkpoints, partitions and disk space.
func storageMetrics(set *store.Set, o *store.Overview) []Metric {
	wal := set.WAL()
	pressure, space, n := wal.Pressure(), set.Space(), set.Metrics()
	saturated := 0.0
	if slices.ContainsFunc(set.Volumes(), func(v store.Volume) bool { return v.Combining }) {
		saturated = 1
	}
	list := []Metric{
		histogramMetric("millrace_wal_write_seconds", "Time of synchronous writes to the write-ahead log.", wal.WriteLatencies(), 1e-9, bucketsOfTime),
		histogramMetric("millrace_wal_group_bytes", "Bytes that one synchronous write to the write-ahead log makes durable.", wal.GroupSizes(), 1, bucketsOfBytes),
		histogramMetric("millrace_wal_group_appends", "Appends of shards that share one synchronous write to the write-ahead log.", wal.AppendsPerGroup(), 1, bucketsOfCount),
		{
			Name: "millrace_disk_saturated", Help: "1 while the broker combines writes because its disk is at its limit.", Kind: MetricGauge,
			Samples: []Sample{{Value: saturated}},
		},
		{
			Name: "millrace_wal_written_bytes_total", Help: "Bytes written to the write-ahead log, with padding.", Kind: MetricCounter,
			Samples: []Sample{{Value: float64(pressure.Written)}},
		},
		GaugeMetric("millrace_wal_bytes", "Size of the files of the write-ahead log that hold something.", float64(pressure.Bytes)),
		GaugeMetric("millrace_wal_limit_bytes", "Size of the write-ahead log above which produces wait for a checkpoint.", float64(pressure.Limit)),
		CounterMetric("millrace_wal_full_total", "How often requests began to wait because the write-ahead log was full.", MetricCounter, n.LogFull),
		histogramMetric("millrace_checkpoint_seconds", "Time of checkpoints.", n.Checkpoints.Load(), 1e-9, bucketsOfTime),
		histogramMetric("millrace_checkpoint_sync_seconds", "Time of the fsync in a checkpoint.", n.Syncs.Load(), 1e-9, bucketsOfTime),
		GaugeMetric("millrace_space_for_produces", "1 while there is enough free disk space for produce requests, 0 when they are rejected.", BoolValue(space.Produce)),
		GaugeMetric("millrace_space_for_growth", "1 while there is enough free disk space for other operations that take space.", BoolValue(space.Grow)),
		GaugeMetric("millrace_log_bytes", "Size of all segments of the partitions that this node leads.", float64(o.BytesLed)),
		GaugeMetric("millrace_segment_bytes", "Size of all segments here.", float64(o.Bytes)),
		CounterMetric("millrace_leader_unwritten_bytes",
			"Bytes that this broker may acknowledge on its followers' copies before its own disk has them.", MetricGauge, n.UnwrittenBytes),
		{
			Name: "millrace_replication_throttled_seconds_total", Kind: MetricCounter,
			Help:    "Time in which producers were slowed down so that a follower stays within the retained log, summed over shards.",
			Samples: []Sample{{Value: float64(n.Throttled.Load()) / 1e9}},
		},
		histogramMetric("millrace_reassignment_pause_seconds",
			"Time for which a reassigned partition took no writes, counted by its new leader.",
			n.MovePauses.Load(), 1e-9, bucketsOfTime),
		CounterMetric("millrace_filled_bytes_total", "Bytes copied from other brokers for catch-up and repair.", MetricCounter, n.Filled),
		CounterMetric("millrace_linked_bytes_total", "Bytes of partitions that changed their shard on this node without being copied.", MetricCounter, n.Linked),
		CounterMetric("millrace_scrubbed_bytes_total", "Bytes of segments that were read to be checked.", MetricCounter, n.Scrubbed),
		GaugeMetric("millrace_scrub_age_seconds",
			"Time since the end of the last scrub that checked every segment, or -1 if none is known.",
			set.Scrubber.Age().Seconds()),
		CounterMetric("millrace_damaged_segments_total", "Segments found to be corrupt.", MetricCounter, n.Damaged),
	}
	return append(list, writtenTwiceMetric(n))
}

func writtenTwiceMetric(n *shard.Metrics) Metric {
	m := Metric{
		Name: "millrace_written_twice_bytes_total", Kind: MetricCounter,
		Help: "Bytes of batches that were written to the write-ahead log as well as to their segments, by cause.",
	}
	for cause, bytes := range n.WrittenTwice {
		m.Append([][2]string{{"cause", shard.TwiceCause(cause).String()}}, float64(bytes.Load()))
	}
	return m
}

// diskMetrics cover the space and the health of the disk.
func diskMetrics(set *store.Set) []Metric {
	free := Metric{Name: "millrace_disk_free_bytes", Help: "Free space of the file system that holds the data directory.", Kind: MetricGauge}
	total := Metric{Name: "millrace_disk_total_bytes", Help: "Size of the file system that holds the data directory.", Kind: MetricGauge}
	if usage, err := set.DiskUsage(); err == nil {
		free.Samples = []Sample{{Value: float64(usage.Free)}}
		total.Samples = []Sample{{Value: float64(usage.Total)}}
	}
	disk, volumes := set.Disk(), set.Volumes()
	byVolume := func(name, help string, value func(store.Volume) float64) Metric {
		m := Metric{Name: name, Help: help, Kind: MetricGauge}
		for _, v := range volumes {
			m.Samples = append(m.Samples, Sample{Labels: [][2]string{{"volume", v.Name}}, Value: value(v)})
		}
		return m
	}
	return []Metric{
		free, total,
		byVolume("millrace_volume_free_bytes", "Free space of the data volume, and of the WAL's if it has its own.",
			func(v store.Volume) float64 { return float64(v.Free) }),
		byVolume("millrace_volume_total_bytes", "Size of a volume.", func(v store.Volume) float64 { return float64(v.Total) }),
		byVolume("millrace_volume_full", "1 while produce requests are rejected for lack of space on a volume.",
			func(v store.Volume) float64 { return BoolValue(v.Full) }),
		byVolume("millrace_volume_total_inodes", "Inodes of a volume; 0 if its file system reports no limit.",
			func(v store.Volume) float64 { return float64(v.Inodes) }),
		byVolume("millrace_volume_free_inodes", "Free inodes of a volume, less those for the files that the broker has yet to create.",
			func(v store.Volume) float64 { return float64(max(v.FreeInodes-v.PendingFiles, 0)) }),
		byVolume("millrace_volume_inodes_full", "1 while produce requests are rejected for lack of inodes on a volume.",
			func(v store.Volume) float64 { return BoolValue(v.InodesFull) }),
		byVolume("millrace_volume_saturated", "1 if a volume has recently been at its limit of bytes or operations.",
			func(v store.Volume) float64 { return BoolValue(v.Saturated) }),
		byVolume("millrace_volume_stalled", "1 while an operation on a volume hangs.", func(v store.Volume) float64 { return BoolValue(v.Stalled) }),
		byVolume("millrace_volume_oldest_pending_seconds", "Age of the oldest operation on a volume that has not returned.",
			func(v store.Volume) float64 { return v.Oldest.Seconds() }),
		GaugeMetric("millrace_disk_oldest_pending_write_seconds", "Age of the oldest disk write that has not returned.", disk.OldestWrite.Seconds()),
		GaugeMetric("millrace_disk_oldest_pending_read_seconds", "Age of the oldest disk read that has not returned.", disk.OldestRead.Seconds()),
		GaugeMetric("millrace_disk_oldest_pending_other_seconds", "Age of the oldest other disk operation that has not returned, such as a sync.", disk.OldestOther.Seconds()),
		GaugeMetric("millrace_disk_stalled", "1 while a disk operation hangs.", BoolValue(disk.Stalled)),
		GaugeMetric("millrace_disk_demoted", "1 while this broker gives up leadership because its disk is or recently was slow or stalled.", BoolValue(disk.Demoted)),
		GaugeMetric("millrace_withdrawn", "1 while this broker refuses clients because of a stalled disk or stale metadata.", BoolValue(disk.Withdrawn)),
	}
}

// memoryMetrics cover memory use and its limits.
func memoryMetrics(set *store.Set, server *server.Server, buffers *host.Pool) []Metric {
	m := set.Memory()
	uses := []struct {
		name        string
		used, limit int64
	}{
		{"requests", server.Requests.Used(), server.Requests.Limit()},
		{"answers", server.Answers.Used(), server.Answers.Limit()},
		{"segment queue", m.Queued, m.QueuedLimit},
		{"tails", m.Tails, m.TailsLimit},
		{"cache", m.Cached, m.CachedLimit},
	}
	used := Metric{Name: "millrace_memory_bytes", Help: "Memory in use, by purpose.", Kind: MetricGauge}
	limit := Metric{Name: "millrace_memory_limit_bytes", Help: "Memory limit, by purpose.", Kind: MetricGauge}
	for _, u := range uses {
		label := [][2]string{{"use", u.name}}
		used.Append(label, float64(u.used))
		limit.Append(label, float64(u.limit))
	}
	return []Metric{
		used, limit,
		GaugeMetric("millrace_buffers_out_bytes", "Pooled buffer memory in use.", float64(buffers.Out())),
		GaugeMetric("millrace_buffers_kept_bytes", "Pooled buffer memory that is free for reuse.", float64(buffers.Kept())),
	}
}
