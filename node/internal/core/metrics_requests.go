package core

import (
	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/host"
)

// phase is a stage of request processing.
type phase uint8

const (
	phaseQueue     phase = iota // received but not started; for Produce, until it is proposed
	phaseHandle                 // running
	phaseWait                   // blocked on new records, other group members or the log
	phaseSync                   // Produce: until it is durable locally
	phaseReplicate              // Produce: then until it is durable on a majority
	phaseApply                  // Produce: then until it is visible
	phaseResponse               // until the response is ready, including earlier ones of the connection
	phaseSend                   // until the kernel has taken the response
	phases
)

var phaseNames = [phases]string{"queue", "handle", "wait", "sync", "replicate", "apply", "answer", "send"}

// apiMetrics are counted for each API.
type apiMetrics struct {
	name     string
	requests *host.Counter
	latency  *host.Histogram         // nanoseconds from receiving the request to the finished response
	phases   [phases]*host.Histogram // nil: the API has no such phase
	// weight is the recent memory size of the API's large responses.
	weight *host.Counter
}

func (m *counters) api(name string, staged bool) *apiMetrics {
	n := &apiMetrics{name: name, requests: host.NewCounter(m.tasks), latency: host.NewHistogram(m.tasks), weight: host.NewCounter(m.tasks)}
	has := []phase{phaseQueue, phaseHandle, phaseWait, phaseSend}
	if staged {
		has = []phase{phaseQueue, phaseSync, phaseReplicate, phaseApply, phaseResponse, phaseSend}
	}
	for _, p := range has {
		n.phases[p] = host.NewHistogram(m.tasks)
	}
	m.apis = append(m.apis, n)
	return n
}

// observe records a request whose response is ready.
func (n *apiMetrics) observe(c *Request) {
	n.requests.Add(1)
	n.latency.Observe(int64(c.ready.Sub(c.Arrived)))
	if n.phases[phaseSync] != nil {
		n.observeStages(c)
		return
	}
	n.phases[phaseQueue].Observe(int64(c.begun.Sub(c.Arrived)))
	n.phases[phaseWait].Observe(int64(c.Waited))
	n.phases[phaseHandle].Observe(int64(c.ready.Sub(c.begun) - c.Waited))
}

// observeStages records the phases of a staged request. A phase that was not reached, or that ended before its predecessor, takes
// no time. A rejected request spends all its time in phaseResponse.
func (n *apiMetrics) observeStages(c *Request) {
	at, t := c.Arrived, c.Times
	for _, s := range [...]struct {
		phase phase
		end   host.Instant
	}{{phaseQueue, t.Proposed}, {phaseSync, t.Durable}, {phaseReplicate, t.Committed}, {phaseApply, t.Applied}} {
		if s.end == 0 {
			continue
		}
		n.phases[s.phase].Observe(int64(max(s.end.Sub(at), 0)))
		at = max(at, s.end)
	}
	n.phases[phaseResponse].Observe(int64(max(c.ready.Sub(at), 0)))
}

// weigh records the memory size of a response. The estimate rises at once and decays slowly.
func (n *apiMetrics) weigh(parts []host.Part) {
	size := server.InMemory(parts)
	switch was := n.weight.Load(); {
	case size > was:
		n.weight.Add(size - was)
	case was > leastWeight:
		n.weight.Add((size - was) / 8)
	}
}

// leastWeight is the size below which the estimate stops decaying.
const leastWeight = 4 << 10

// sent records a request whose response was sent.
func (n *apiMetrics) sent(c *Request) {
	n.phases[phaseSend].Observe(int64(c.Now().Sub(c.ready)))
}

func (m *counters) requestMetrics() []Metric {
	requests := Metric{Name: "millrace_requests_total", Help: "Requests by API.", Kind: MetricCounter}
	latency := Metric{
		Name: "millrace_request_seconds", Kind: MetricHistogram, Buckets: bucketsOfTime,
		Help: "Time from a request being received to its response being ready, by API.",
	}
	parts := Metric{
		Name: "millrace_request_phase_seconds", Kind: MetricHistogram, Buckets: bucketsOfTime,
		Help: "Request latency by API and phase.",
	}
	for _, a := range m.apis {
		n := a.requests.Load()
		requests.Samples = append(requests.Samples, Sample{Labels: [][2]string{{"api", a.name}}, Value: float64(n)})
		if n == 0 {
			continue
		}
		counts := a.latency.Load()
		latency.Samples = append(latency.Samples, Sample{Labels: [][2]string{{"api", a.name}}, Histogram: &counts, Scale: 1e-9})
		for p, h := range a.phases {
			if h == nil {
				continue
			}
			counts := h.Load()
			labels := [][2]string{{"api", a.name}, {"phase", phaseNames[p]}}
			parts.Samples = append(parts.Samples, Sample{Labels: labels, Histogram: &counts, Scale: 1e-9})
		}
	}
	return []Metric{requests, latency, parts, m.errorCounts()}
}

func (m *counters) errorCounts() Metric {
	errors := Metric{Name: "millrace_errors_total", Help: "Errors in Produce and Fetch responses, by error.", Kind: MetricCounter}
	for i, c := range m.errors {
		if v := c.Load(); v > 0 {
			errors.Samples = append(errors.Samples, Sample{Labels: [][2]string{{"error", wire.ErrorCode(i - 1).String()}}, Value: float64(v)})
		}
	}
	return errors
}

// Latency returns the latency histogram of an API that the broker serves, in nanoseconds.
func (b *Broker) Latency(key int16) host.HistogramCounts {
	return b.registry.route(key).metrics.latency.Load()
}
