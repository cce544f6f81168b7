package core

import "millrace/node/store"

// compactionMetrics cover the backlog, progress and failures of log compaction.
func compactionMetrics(set *store.Set) []Metric {
	status, counters := set.Cleaner.Status(), set.Cleaner.Counters()
	var failing, blocked float64
	for _, stuck := range set.Cleaner.Stuck() {
		if stuck.Err != nil {
			failing++
		} else {
			blocked++
		}
	}
	total := func(name, help string, value int64) Metric {
		return Metric{Name: name, Help: help, Kind: MetricCounter, Samples: []Sample{{Value: float64(value)}}}
	}
	return []Metric{
		GaugeMetric("millrace_compaction_dirty_bytes", "Size of the closed segments that are not compacted yet and could be.", float64(status.Dirty)),
		GaugeMetric("millrace_compaction_backlog_bytes", "The dirty bytes of partitions whose compaction is due.", float64(status.Due)),
		GaugeMetric("millrace_compaction_max_dirty_ratio", "Highest dirty ratio of a partition here.", status.MaxDirtyRatio),
		GaugeMetric("millrace_compaction_temporary_bytes", "Disk space that running compactions use besides the log.", float64(status.Temporary())),
		{
			Name: "millrace_compaction_stuck_partitions", Help: "Partitions whose compaction is due and cannot finish, by reason: error or space.",
			Kind: MetricGauge, Samples: []Sample{
				{Labels: [][2]string{{"reason", "error"}}, Value: failing},
				{Labels: [][2]string{{"reason", "space"}}, Value: blocked},
			},
		},
		total("millrace_compaction_read_bytes_total", "Bytes that compaction has read.", status.Read),
		total("millrace_compaction_written_bytes_total", "Bytes that compaction has written.", status.Written),
		total("millrace_compaction_runs_total", "Finished compactions of a partition.", counters.Runs.Load()),
		total("millrace_compaction_failures_total", "Compactions that ended with an error.", counters.Failed.Load()),
		total("millrace_compaction_removed_records_total", "Records that compaction has removed.", counters.Removed.Load()),
	}
}
