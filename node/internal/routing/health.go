package routing

import (
	"fmt"

	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// failures returns why this broker sends records over links that should go through the bucket.
func (s *Service) failures() (all []string) {
	if s.broker.Relay == nil {
		return []string{"replicates over links instead of the bucket: " + errNoBucket.Error()}
	}
	for _, f := range s.broker.Relay.Fallbacks() {
		all = append(all, fmt.Sprintf("replicates to broker %d over the link instead of the bucket: %v", f.Node, f.Reason))
	}
	if err := s.broker.Relay.DeletionRefusal(); err != nil {
		all = append(all, fmt.Sprintf("cannot delete the objects of replication, so the bucket grows: %v", err))
	}
	return all
}

func (s *Service) ownProblems(image *catalog.Image) []health.Problem {
	if !hasRoutedShard(image) {
		return nil
	}
	return problemsOf(s.broker.Config.NodeID, s.failures())
}

func problemsOf(broker int32, reasons []string) (all []health.Problem) {
	for _, reason := range reasons {
		all = append(all, health.ReplicationRoute.Problem(health.OnBroker(broker), fmt.Sprintf("broker %d %s", broker, reason)))
	}
	return all
}

func (s *Service) metrics(*store.Overview) []core.Metric {
	var m core.Families
	var (
		requests  = m.Add("millrace_route_requests_total", core.MetricCounter, "Requests to the object store for replication.")
		traffic   = m.Add("millrace_route_bytes_total", core.MetricCounter, "Bytes uploaded and downloaded for replication.")
		failures  = m.Add("millrace_route_failures_total", core.MetricCounter, "Failures of the route through the bucket to a follower, including failed probes.")
		late      = m.Add("millrace_route_late_commits_total", core.MetricCounter, "Times that a shard in mixed mode has fed all followers over links because a commit was late.")
		fallbacks = m.Add("millrace_route_fallbacks", core.MetricGauge, "Followers that are fed over the link because the bucket has failed repeatedly, or the broker has none.")
		memory    = m.Add("millrace_route_memory_bytes", core.MetricGauge, "Memory of the uploads and downloads of replication.")
		refused   = m.Add("millrace_route_deletions_refused", core.MetricGauge, "1 while the object store refuses to delete the objects of replication.")
		versions  = m.Add("millrace_route_keeps_versions", core.MetricGauge, "1 if the bucket keeps deleted objects as old versions.")
	)
	r := s.broker.Relay
	if r == nil {
		if image := s.broker.Store.Catalog(); hasRoutedShard(image) {
			fallbacks.Sample(float64(image.Brokers.Len() - 1))
		}
		return m.List()
	}
	stats := r.Stats()
	requests.Sample(float64(stats.Puts.Load()), "kind", "put")
	requests.Sample(float64(stats.Gets.Load()), "kind", "get")
	requests.Sample(float64(stats.Deletes.Load()), "kind", "delete")
	requests.Sample(float64(stats.Lists.Load()), "kind", "list")
	traffic.Sample(float64(stats.PutBytes.Load()), "kind", "put")
	traffic.Sample(float64(stats.GetBytes.Load()), "kind", "get")
	failures.Sample(float64(stats.Failures.Load()))
	late.Sample(float64(stats.LateCommits.Load()))
	fallbacks.Sample(float64(len(r.Fallbacks())))
	memory.Sample(float64(stats.UploadMemory.Load()), "kind", "put")
	memory.Sample(float64(stats.DownloadMemory.Load()), "kind", "get")
	refused.Sample(core.BoolValue(r.DeletionRefusal() != nil))
	versions.Sample(core.BoolValue(r.KeepsVersions()))
	return m.List()
}
