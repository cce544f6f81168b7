package namespaces

import (
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// metrics has the label prefix, because Kubernetes gives every series the label namespace.
func (s *Service) metrics(*store.Overview) []core.Metric {
	var m core.Families
	stored := m.Add("millrace_namespace_bytes", core.MetricGauge,
		"Bytes of a namespace's topics on all brokers' disks, with replicas. Only the controller reports it.")
	maxBytes := m.Add("millrace_namespace_max_bytes", core.MetricGauge, "Budget of a namespace, if it has one.")
	full := m.Add("millrace_namespace_full", core.MetricGauge,
		"1 while a namespace has used up its budget, so that its producers are refused.")
	partitions := m.Add("millrace_namespace_partitions", core.MetricGauge, "Partitions of a namespace's topics.")
	maxPartitions := m.Add("millrace_namespace_max_partitions", core.MetricGauge,
		"Limit on the partitions of a namespace, if it has one.")
	image := s.broker.Store.Catalog()
	if image.Namespaces.Len() == 0 {
		return m.List()
	}
	sizes, surveys := s.surveyed.Load(), s.broker.IsController()
	for _, n := range image.Namespaces.All {
		if surveys && sizes != nil && sizes.covers(n) {
			stored.Sample(float64(sizes.Namespaces[n.Prefix].Bytes), "prefix", n.Prefix)
		}
		if n.MaxBytes > 0 {
			var refuses float64
			if image.BudgetOf(n) == catalog.BudgetFull {
				refuses = 1
			}
			maxBytes.Sample(float64(n.MaxBytes), "prefix", n.Prefix)
			full.Sample(refuses, "prefix", n.Prefix)
		}
		partitions.Sample(float64(image.PartitionsIn(n)), "prefix", n.Prefix)
		if n.MaxPartitions > 0 {
			maxPartitions.Sample(float64(n.MaxPartitions), "prefix", n.Prefix)
		}
	}
	return m.List()
}

// covers reports whether a namespace existed at the time of the survey.
func (s *Sizes) covers(n *catalog.Namespace) bool {
	_, existed := s.image.Namespace(n.Prefix)
	return existed
}
