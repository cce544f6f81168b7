package tiering

import (
	"millrace/node/internal/core"
	"millrace/node/store"
)

func (s *Service) metrics(*store.Overview) []core.Metric {
	var m core.Families
	var (
		available  = m.Add("millrace_remote_available", core.MetricGauge, "1 while the broker can reach the object store and the cluster owns it.")
		requests   = m.Add("millrace_remote_requests_total", core.MetricCounter, "Requests to the object store.")
		traffic    = m.Add("millrace_remote_bytes_total", core.MetricCounter, "Bytes sent to the object store and read from it.")
		latency    = m.Add("millrace_remote_request_seconds", core.MetricHistogram, "Duration of requests to the object store.")
		unreadable = m.Add("millrace_remote_unreadable_total", core.MetricCounter, "Reads and checks that found a listed object missing or corrupt.")
		cache      = m.Add("millrace_remote_cache_bytes", core.MetricGauge, "Memory that holds records from the object store.")
		waiting    = m.Add("millrace_remote_readers_waiting", core.MetricGauge, "Downloads that wait for memory or for a free connection.")
		backup     = m.Add("millrace_backup_timestamp_seconds", core.MetricGauge, "When the last complete backup began.")
		size       = m.Add("millrace_remote_size_bytes", core.MetricGauge, "Size of the led partitions in the object store.")
		extents    = m.Add("millrace_remote_extents", core.MetricGauge, "Uploaded offset ranges of the led partitions.")
		lagBytes   = m.Add("millrace_remote_copy_lag_bytes", core.MetricGauge, "Bytes of the led partitions that are not uploaded yet.")
		lagTime    = m.Add("millrace_remote_copy_lag_seconds", core.MetricGauge, "Time for which the oldest closed segment has been due for upload.")
	)
	if latency.Buckets = [2]int{20, 35}; s.Client == nil {
		return m.List()
	}
	if available.Sample(0); s.standing.Load().err == nil {
		available.Samples[0].Value = 1
	}
	for _, kind := range s.Client.Stats {
		requests.Sample(float64(kind.Succeeded.Load()), "kind", kind.Kind, "result", "ok")
		requests.Sample(float64(kind.Failed.Load()), "kind", kind.Kind, "result", "error")
		traffic.Sample(float64(kind.Bytes.Load()), "kind", kind.Kind)
		latency.Samples = append(latency.Samples, core.Sample{Labels: [][2]string{{"kind", kind.Kind}}, Histogram: new(kind.Nanoseconds.Load()), Scale: 1e-9})
	}
	used, downloads := s.broker.RemoteCache.Usage()
	cache.Sample(float64(used))
	waiting.Sample(float64(downloads))
	unreadable.Sample(float64(s.unreadable.Load()))
	image := s.broker.Store.Catalog()
	var backups Backups
	if image.Document(BackupDocument, &backups); !backups.Time.IsZero() {
		backup.Sample(float64(backups.Time.Unix()))
	}
	for _, u := range byTopic(s.usage(image)) {
		size.Sample(float64(u.RemoteBytes), "topic", u.Topic)
		extents.Sample(float64(u.Extents), "topic", u.Topic)
		lagBytes.Sample(float64(u.PendingBytes), "topic", u.Topic)
		lagTime.Sample(u.LagSeconds, "topic", u.Topic)
	}
	return m.List()
}
