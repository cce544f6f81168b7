package core

import "millrace/internal/storage/retrying"

// AddBucketRequests adds the families PREFIX_requests_total, PREFIX_bytes_total and PREFIX_request_seconds, with the samples
// of stats, which may be nil. store names the object store in their help texts.
func (f *Families) AddBucketRequests(prefix, store string, stats []retrying.Stats) {
	var (
		requests = f.Add(prefix+"_requests_total", MetricCounter, "Requests to "+store+".")
		traffic  = f.Add(prefix+"_bytes_total", MetricCounter, "Bytes sent to "+store+" and read from it.")
		latency  = f.Add(prefix+"_request_seconds", MetricHistogram, "Duration of requests to "+store+".")
	)
	latency.Buckets = [2]int{20, 35}
	for _, kind := range stats {
		requests.Sample(float64(kind.Succeeded.Load()), "kind", kind.Kind, "result", "ok")
		requests.Sample(float64(kind.Failed.Load()), "kind", kind.Kind, "result", "error")
		traffic.Sample(float64(kind.Bytes.Load()), "kind", kind.Kind)
		latency.Samples = append(latency.Samples,
			Sample{Labels: [][2]string{{"kind", kind.Kind}}, Histogram: new(kind.Nanoseconds.Load()), Scale: 1e-9})
	}
}
