package clusteradmin

import (
	"slices"

	"millrace/internal/api/health"
	"millrace/node/internal/core"
)

// healthMetrics counts problems without a request to another broker. Those of the whole cluster are counted by the active
// controller alone, or by every broker while there is none.
func (s *Service) healthMetrics() []core.Metric {
	b := s.broker
	var report Health
	if controller := b.Store.Controller(); controller < 0 || controller == b.Config.NodeID {
		image := b.Store.Catalog()
		report = s.checkReplication(image, true).Report
		health.Add(&report, b.ClusterProblems(image)...)
	}
	health.Add(&report, b.OwnProblems()...)
	counts := map[string]float64{} // read by key only
	for _, p := range slices.Concat(report.Problems, report.Warnings) {
		counts[p.Kind]++
	}
	var m core.Families
	problems := m.Add("millrace_health_problems", core.MetricGauge,
		"Current problems, by kind and severity. A broker counts its own, and the controller also those of the cluster.")
	for _, k := range health.Kinds() {
		if k.Severity != health.Blocker && !k.OnRequest {
			problems.Sample(counts[k.Name], "kind", k.Name, "severity", string(k.Severity))
		}
	}
	return m.List()
}
