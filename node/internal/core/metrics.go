package core

import (
	"cmp"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
)

// MetricKind is the type of a metric.
type MetricKind uint8

// The kinds of metrics.
const (
	MetricCounter MetricKind = iota // only grows
	MetricGauge
	MetricHistogram
)

// Metric is a metric family in the sense of Prometheus. A broker always has the same families of its own, and their samples vary.
// Those that clients push come and go.
type Metric struct {
	// Name begins with "millrace_", unless clients push the metric; Help is a sentence.
	Name, Help string
	Kind       MetricKind
	Samples    []Sample
	// Buckets are the exponents of the first and last power of two that a histogram exports, in its own unit. They are fixed,
	// since histograms with different buckets cannot be summed.
	Buckets [2]int
}

// Sample is one number of a Metric.
type Sample struct {
	// Labels are name and value, sorted by name.
	Labels [][2]string
	Value  float64
	// Histogram is set for histograms; Scale is the unit of its values in that of the metric (1e-9: nanoseconds shown
	// as seconds).
	Histogram *host.HistogramCounts
	Scale     float64
}

// Buckets of histograms.
var (
	bucketsOfTime  = [2]int{14, 35} // nanoseconds: 16 µs to 34 s
	bucketsOfBytes = [2]int{12, 26} // 4 KiB to 64 MiB
	bucketsOfCount = [2]int{0, 12}
)

// counters are the request metrics. The server, the shards, the peer links and the WAL have their own.
type counters struct {
	tasks  host.Tasks
	apis   []*apiMetrics // filled before any request
	errors []*host.Counter

	authenticationFailures *authenticationFailures
}

// lastError is the highest error code that is counted on its own.
const lastError = 140

func newCounters(tasks host.Tasks) *counters {
	counter := func() *host.Counter { return host.NewCounter(tasks) }
	m := &counters{
		tasks: tasks, authenticationFailures: newAuthenticationFailures(tasks),
	}
	for range lastError + 2 {
		m.errors = append(m.errors, counter())
	}
	return m
}

// CountError counts an error in a Produce or Fetch response.
func (b *Broker) CountError(code wire.ErrorCode) {
	m := b.counters
	if i := int(code) + 1; code != wire.ErrNone && i >= 0 && i < len(m.errors) {
		m.errors[i].Add(1)
	}
}

// CounterMetric returns a metric with the current value of a host.Counter.
func CounterMetric(name, help string, kind MetricKind, c *host.Counter) Metric {
	return Metric{Name: name, Help: help, Kind: kind, Samples: []Sample{{Value: float64(c.Load())}}}
}

// GaugeMetric returns a gauge with one value.
func GaugeMetric(name, help string, v float64) Metric {
	return Metric{Name: name, Help: help, Kind: MetricGauge, Samples: []Sample{{Value: v}}}
}

// histogramMetric returns a histogram. scale converts its values to the metric's unit.
func histogramMetric(name, help string, counts host.HistogramCounts, scale float64, buckets [2]int) Metric {
	return Metric{Name: name, Help: help, Kind: MetricHistogram, Buckets: buckets, Samples: []Sample{{Histogram: &counts, Scale: scale}}}
}

// familyMetric has a sample for each value of one label.
func familyMetric(name, help string, kind MetricKind, label string, samples ...labelled) Metric {
	m := Metric{Name: name, Help: help, Kind: kind}
	for _, s := range samples {
		m.Samples = append(m.Samples, Sample{Labels: [][2]string{{label, s.label}}, Value: s.value})
	}
	return m
}

type labelled struct {
	label string
	value float64
}

// BoolValue returns the value of a gauge for a condition.
func BoolValue(v bool) float64 {
	if v {
		return 1
	}
	return 0
}

// Metrics returns the current values of all metrics, sorted by name.
func (b *Broker) Metrics() []Metric {
	image := b.Store.Catalog()
	// min.insync.replicas is looked up only for partitions with a replica out of sync.
	overview := b.Store.Overview(func(t *catalog.Topic) int { return b.TopicConfig(image, t).MinInsyncReplicas })
	list := slices.Concat(
		b.counters.requestMetrics(), connectionMetrics(b.Server),
		clusterMetrics(b.Store, &overview), b.membershipMetrics(image, &overview), peerMetrics(b.Store), levelMetrics(image.Level(), b.Store.SupportedLevel(b.Config.NodeID, 0)),
		storageMetrics(b.Store, &overview), diskMetrics(b.Store), memoryMetrics(b.Store, b.Server, b.Host.Buffers),
		compactionMetrics(b.Store),
		b.counters.authenticationFailures.metrics(), b.Quotas.metrics(), b.concurrencyMetrics(), b.registry.metrics(&overview),
	)
	slices.SortStableFunc(list, func(a, b Metric) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// Families collects the metric families of a feature.
type Families []*Metric

// Add adds a family without samples.
func (f *Families) Add(name string, kind MetricKind, help string) *Metric {
	m := &Metric{Name: name, Help: help, Kind: kind}
	*f = append(*f, m)
	return m
}

// List returns the families with their samples.
func (f Families) List() (list []Metric) {
	for _, m := range f {
		list = append(list, *m)
	}
	return list
}

// Sample adds a sample. labels are names and values in turn, sorted by name.
func (m *Metric) Sample(value float64, labels ...string) {
	s := Sample{Value: value}
	for pair := range slices.Chunk(labels, 2) {
		s.Labels = append(s.Labels, [2]string(pair))
	}
	m.Samples = append(m.Samples, s)
}

// Append adds a sample whose labels other samples may share.
func (m *Metric) Append(labels [][2]string, value float64) {
	m.Samples = append(m.Samples, Sample{Labels: labels, Value: value})
}
