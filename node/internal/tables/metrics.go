package tables

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/storage/retrying"
	"millrace/node/internal/core"
	"millrace/node/store"
)

func (s *Service) metrics(*store.Overview) []core.Metric {
	const on = "On the controller: "
	var m core.Families
	var (
		paused      = m.Add("millrace_table_paused", core.MetricGauge, on+"1 while an Iceberg table waits for an operator.")
		lag         = m.Add("millrace_table_lag_records", core.MetricGauge, on+"stable offsets that the table lacks.")
		seconds     = m.Add("millrace_table_lag_seconds", core.MetricGauge, on+"time since the table was last complete. Up to the commit interval is normal.")
		atRisk      = m.Add("millrace_table_partitions_at_risk", core.MetricGauge, on+"partitions in which retention or compaction is about to remove records that the table lacks.")
		missing     = m.Add("millrace_table_missing_records", core.MetricGauge, on+"offsets that were deleted before they reached the table.")
		rows        = m.Add("millrace_table_rows", core.MetricGauge, on+"rows of the table.")
		errorRows   = m.Add("millrace_table_error_rows", core.MetricGauge, on+"rows with a kafka_error.")
		files       = m.Add("millrace_table_files", core.MetricGauge, on+"data files of the table.")
		maintenance = m.Add("millrace_table_maintenance_failing", core.MetricGauge, on+"1 if the last merge, expiry or deletion has failed.")
		commits     = m.Add("millrace_table_commits_total", core.MetricCounter, on+"commits of new records or columns.")
		failures    = m.Add("millrace_table_failures_total", core.MetricCounter, on+"attempts to update the table that failed for at least one partition.")
	)
	for _, c := range s.committers.Peek().All {
		p, measured, labels := c.published.Peek(), c.lag.Peek(), []string{"topic", c.name}
		paused.Sample(core.BoolValue(p.status.State == adminapi.TablePaused), labels...)
		seconds.Sample(s.now().Sub(p.completeAt).Seconds(), labels...)
		maintenance.Sample(core.BoolValue(p.maintenance != nil), labels...)
		commits.Sample(float64(p.commits), labels...)
		failures.Sample(float64(p.failures), labels...)
		if p.position == nil {
			continue
		}
		lag.Sample(float64(measured.offsets), labels...)
		atRisk.Sample(float64(measured.atRisk), labels...)
		missing.Sample(float64(p.position.Missing), labels...)
		rows.Sample(float64(p.status.Rows), labels...)
		errorRows.Sample(float64(p.status.ErrorRows), labels...)
		files.Sample(float64(p.status.Files), labels...)
	}
	m.AddBucketRequests("millrace_table_bucket", "the object store of the tables", s.requestStats())
	return m.List()
}

// requestStats returns nil until tables are used: a single broker has a bucket by default, and most never write to it.
func (s *Service) requestStats() []retrying.Stats {
	if s.bucket == nil || !s.tasks.Used() {
		return nil
	}
	return s.bucket.Stats
}
