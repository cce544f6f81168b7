package node

import "millrace/node/internal/core"

type (
	// Metric is a metric family in the sense of Prometheus.
	Metric = core.Metric
	// MetricKind is the type of a metric.
	MetricKind = core.MetricKind
	// Sample is one value of a Metric.
	Sample = core.Sample
)

// The metric types.
const (
	MetricCounter   = core.MetricCounter
	MetricGauge     = core.MetricGauge
	MetricHistogram = core.MetricHistogram
)
