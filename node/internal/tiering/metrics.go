package tiering

import (
	"millrace/node/internal/core"
	"millrace/node/store"
)

func (s *Service) metrics(*store.Overview) []core.Metric {
	var m core.Families
	var (
		unreadable = m.Add("millrace_remote_unreadable_total", core.MetricCounter, "Reads and checks that found a listed object missing or corrupt.")
		orphans    = m.Add("millrace_remote_orphan_bytes", core.MetricGauge, "Size of the objects that the cluster does not know, at the controller's last search.")
		cache      = m.Add("millrace_remote_cache_bytes", core.MetricGauge, "Memory that holds records from the object store.")
		waiting    = m.Add("millrace_remote_readers_waiting", core.MetricGauge, "Downloads that wait for memory or for a free connection.")
		size       = m.Add("millrace_remote_size_bytes", core.MetricGauge, "Size of the led partitions in the object store.")
		extents    = m.Add("millrace_remote_extents", core.MetricGauge, "Uploaded offset ranges of the led partitions.")
		lagBytes   = m.Add("millrace_remote_copy_lag_bytes", core.MetricGauge, "Bytes of the led partitions that are not uploaded yet.")
		lagTime    = m.Add("millrace_remote_copy_lag_seconds", core.MetricGauge, "Time for which the oldest closed segment has been due for upload.")
	)
	if s.buckets.Tasks == nil {
		return m.List()
	}
	unreadable.Sample(float64(s.unreadable.Load()))
	if bytes := s.orphanBytes.Load(); bytes != nil {
		orphans.Sample(float64(*bytes))
	}
	image := s.broker.Store.Catalog()
	if s.client == nil {
		return m.List()
	}
	used, downloads := s.broker.RemoteCache.Usage()
	cache.Sample(float64(used))
	waiting.Sample(float64(downloads))
	for _, u := range byTopic(s.usage(image)) {
		size.Sample(float64(u.RemoteBytes), "topic", u.Topic)
		extents.Sample(float64(u.Extents), "topic", u.Topic)
		lagBytes.Sample(float64(u.PendingBytes), "topic", u.Topic)
		lagTime.Sample(u.LagSeconds, "topic", u.Topic)
	}
	return m.List()
}
