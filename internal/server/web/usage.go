package web

import (
	"cmp"
	"math/bits"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"millrace/node"
	"millrace/node/host"
)

// usage counts the requests of the APIs. Labels come from the routes and from status codes, never from a request.
type usage struct {
	connections, active, streams atomic.Int64

	mu        sync.Mutex
	requests  map[requestKind]int64
	durations map[string]*host.HistogramCounts
}

type requestKind struct {
	api, route string
	status     int
}

func (u *usage) observe(m match, status int, took time.Duration) {
	kind := requestKind{m.group.Name, "other", cmp.Or(status, http.StatusOK)}
	if m.target != nil {
		kind.route = m.target.Pattern
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.requests == nil {
		u.requests, u.durations = map[requestKind]int64{}, map[string]*host.HistogramCounts{}
	}
	u.requests[kind]++
	if m.target != nil && m.target.Stream && m.target.method == http.MethodGet {
		return
	}
	h := u.durations[kind.api]
	if h == nil {
		h = new(host.HistogramCounts)
		u.durations[kind.api] = h
	}
	h.Sum += int64(took)
	h.Buckets[bits.Len64(uint64(took))]++
}

func (u *usage) metrics() []node.Metric {
	requests := node.Metric{Name: "millrace_http_requests_total", Kind: node.MetricCounter, Help: "Requests to the HTTP APIs, by API, route and status code."}
	durations := node.Metric{Name: "millrace_http_request_seconds", Kind: node.MetricHistogram, Buckets: [2]int{14, 35},
		Help: "Duration of requests to the HTTP APIs, by API, without long polls and event streams."}
	u.mu.Lock()
	defer u.mu.Unlock()
	for kind, n := range u.requests {
		labels := [][2]string{{"api", kind.api}, {"code", strconv.Itoa(kind.status)}, {"route", kind.route}}
		requests.Samples = append(requests.Samples, node.Sample{Labels: labels, Value: float64(n)})
	}
	for name, h := range u.durations {
		durations.Samples = append(durations.Samples, node.Sample{Labels: [][2]string{{"api", name}}, Histogram: new(*h), Scale: 1e-9})
	}
	gauge := func(name, help string, v *atomic.Int64) node.Metric {
		return node.Metric{Name: name, Help: help, Kind: node.MetricGauge, Samples: []node.Sample{{Value: float64(v.Load())}}}
	}
	return []node.Metric{requests, durations,
		gauge("millrace_http_connections", "Open HTTP connections.", &u.connections),
		gauge("millrace_http_streams", "Open streams of the HTTP APIs.", &u.streams),
	}
}
