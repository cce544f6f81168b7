package web

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"millrace/internal/base/human"
	"millrace/internal/base/release"
	"millrace/node"
	"millrace/node/host"
)

// maxScrapes limits the concurrent scrapes with partitions, and those without. Each visits every partition.
const maxScrapes = 2

// metricsHandler serves the metrics of NewRegistry, with the server's own counts. With ?partitions=true it adds those by partition.
func (s *Server) metricsHandler() http.Handler {
	handler := func(partitions bool) http.Handler {
		registry := newRegistry(func() []node.Metric {
			b := s.broker.Load()
			list := append(brokerMetrics(b), s.usage.metrics()...)
			if partitions && b != nil {
				list = append(list, b.PartitionMetrics()...)
			}
			return list
		})
		return promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes})
	}
	plain, detailed := handler(false), handler(true)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch values := r.URL.Query()["partitions"]; {
		case len(values) == 0, slices.Equal(values, []string{"false"}):
			plain.ServeHTTP(w, r)
		case slices.Equal(values, []string{"true"}):
			detailed.ServeHTTP(w, r)
		default:
			http.Error(w, "the parameter partitions must be true or false", http.StatusBadRequest)
		}
	})
}

// NewRegistry collects the metrics of the broker, the Go runtime and the process. The function returns nil while the broker starts.
func NewRegistry(broker func() *node.Broker) *prometheus.Registry {
	return newRegistry(func() []node.Metric { return Metrics(broker()) })
}

func newRegistry(metrics func() []node.Metric) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(brokerCollector{metrics}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return r
}

// brokerCollector queries the broker on every scrape. It is an unchecked collector, because the set of topics changes.
type brokerCollector struct{ metrics func() []node.Metric }

func (c brokerCollector) Describe(chan<- *prometheus.Desc) {}

func (c brokerCollector) Collect(out chan<- prometheus.Metric) {
	for _, m := range c.metrics() {
		// A description costs more than its sample, and the samples of a family nearly always have the same label names.
		var d *prometheus.Desc
		var described []string
		for _, s := range m.Samples {
			names, values := make([]string, len(s.Labels)), make([]string, len(s.Labels))
			for i, l := range s.Labels {
				names[i], values[i] = l[0], labelValue(l[1])
			}
			if d == nil || !slices.Equal(names, described) {
				d, described = prometheus.NewDesc(m.Name, m.Help, names, nil), names
			}
			switch {
			case s.Histogram != nil:
				out <- histogram(d, s, m.Buckets, values)
			case m.Kind == node.MetricCounter:
				out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, s.Value, values...)
			default:
				out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, s.Value, values...)
			}
		}
	}
}

// labelValue quotes a name that has control characters, which the text format would pass on to terminals and line-based tools.
// It also quotes a name that begins with a quote: two names with one value would fail the whole scrape.
func labelValue(name string) string {
	if strings.HasPrefix(name, `"`) || human.OneLine(name) != name {
		return strconv.Quote(name)
	}
	return name
}

// Metrics returns the millrace_* metrics; those of the HTTP server are zero. The broker is nil while it starts.
func Metrics(b *node.Broker) []node.Metric { return append(brokerMetrics(b), new(usage).metrics()...) }

func brokerMetrics(b *node.Broker) []node.Metric {
	v, id := release.ReadBuild(), ""
	up := 0.0
	var list []node.Metric
	if b != nil {
		id, up = strconv.Itoa(int(b.NodeID())), 1
		list = b.Metrics()
	}
	return append(list,
		node.Metric{Name: "millrace_build_info", Help: "Always 1, with the version, the commit and Go's version of this binary, and the node's id.",
			Kind: node.MetricGauge, Samples: []node.Sample{{Value: 1, Labels: [][2]string{
				{"commit", v.Commit}, {"goversion", v.Go}, {"node", id}, {"version", v.Version}}}}},
		node.Metric{Name: "millrace_up", Help: "1 when the broker has started, 0 while it waits for others or recovers.",
			Kind: node.MetricGauge, Samples: []node.Sample{{Value: up}}},
	)
}

// histogram converts power-of-two buckets to cumulative ones in the metric's unit. The exposed range is fixed: smaller values
// count in the first bucket, and larger ones only in the total.
func histogram(d *prometheus.Desc, s node.Sample, shown [2]int, values []string) prometheus.Metric {
	buckets := make(map[float64]uint64, shown[1]-shown[0]+1)
	var total uint64
	for i := range host.HistogramBuckets {
		total += uint64(s.Histogram.Buckets[i])
		if i >= shown[0] && i <= shown[1] {
			buckets[math.Ldexp(1, i)*s.Scale] = total
		}
	}
	return prometheus.MustNewConstHistogram(d, total, float64(s.Histogram.Sum)*s.Scale, buckets, values...)
}
