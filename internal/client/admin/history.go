package admin

import (
	"math"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
)

// History is the recent past of a cluster in equal steps, the last of which ends at End. A value is -1 where it is unknown.
type History struct {
	End         time.Time `json:"end"`
	StepSeconds float64   `json:"stepSeconds"`
	// Produced and Fetched are bytes per second.
	Produced []float64 `json:"produced"`
	Fetched  []float64 `json:"fetched"`
	// Median and P99 are the latency of Produce requests in seconds, estimated from power-of-two buckets.
	Median []float64 `json:"latencyMedian"`
	P99    []float64 `json:"latencyP99"`
	// Disk is the used percentage of each broker's file system.
	Disk       map[int32][]float64 `json:"diskPercent"`
	LagRecords []float64           `json:"lagRecords"`
	LagSeconds []float64           `json:"lagSeconds"`
}

const historySteps = 60

// History merges the samples of all brokers. It covers an hour, or less if the brokers have not run that long.
func (a Activity) History() *History {
	first, last := int64(math.MaxInt64), int64(0)
	for _, r := range a {
		if n := len(r.Samples); n > 0 {
			first, last = min(first, r.Samples[0].At), max(last, r.Samples[n-1].At)
		}
	}
	step := int64(1000)
	for _, seconds := range []int64{2, 5, 10, 30, 60} {
		if last-first > step*historySteps*5/4 {
			step = seconds * 1000
		}
	}
	h := &History{End: time.UnixMilli(last).UTC(), StepSeconds: float64(step) / 1000, Disk: map[int32][]float64{}}
	for i := int64(historySteps); i >= 0; i-- {
		h.addStep(a, last-(i+1)*step, last-i*step)
	}
	return h
}

// addStep adds the values of a period. A total is unknown unless all of its parts are there: a broker that has stopped
// has lost its samples, and the sum of the others would look like a time of less traffic or lag.
func (h *History) addStep(a Activity, from, to int64) {
	var total traffic
	var current []*adminapi.ActivitySample
	for id, r := range a {
		total.add(r.Samples, from, to)
		disk := -1.0
		if s := sampleAt(r.Samples, from, to); s != nil {
			current = append(current, s)
			if s.DiskBytes > 0 {
				disk = DiskPercent(s)
			}
		}
		h.Disk[id] = append(h.Disk[id], disk)
	}
	if total.sampled == 0 || total.sampled < total.live {
		total = traffic{produced: -1, fetched: -1}
	}
	h.Produced, h.Fetched = append(h.Produced, total.produced), append(h.Fetched, total.fetched)
	h.Median, h.P99 = append(h.Median, quantile(total.latency[:], 0.5)), append(h.P99, quantile(total.latency[:], 0.99))
	records, seconds := totalLag(current)
	h.LagRecords, h.LagSeconds = append(h.LagRecords, records), append(h.LagSeconds, seconds)
}

// traffic is what some brokers have served in a period.
type traffic struct {
	// produced and fetched are bytes per second, and latency counts requests by bucket.
	produced, fetched float64
	latency           [64]float64
	// sampled counts the brokers that are included, and live is the highest number that was running.
	sampled, live int
}

// add includes a broker if its samples overlap the period.
func (t *traffic) add(samples []adminapi.ActivitySample, from, to int64) {
	var in, out, covered float64
	for i := 1; i < len(samples); i++ {
		was, s := &samples[i-1], &samples[i]
		if s.At <= from || was.At >= to {
			continue
		}
		overlap := float64(min(s.At, to) - max(was.At, from))
		share := overlap / float64(max(s.At-was.At, 1))
		in += share * float64(s.Produced-was.Produced)
		out += share * float64(s.Fetched-was.Fetched)
		covered += overlap / 1000
		for b := range min(len(s.Latency), len(was.Latency), len(t.latency)) {
			t.latency[b] += share * float64(s.Latency[b]-was.Latency[b])
		}
		t.live = max(t.live, was.Brokers, s.Brokers)
	}
	if covered > 0 {
		t.produced, t.fetched, t.sampled = t.produced+in/covered, t.fetched+out/covered, t.sampled+1
	}
}

// sampleAt returns the sample that is valid at the end of a period, or nil.
func sampleAt(samples []adminapi.ActivitySample, from, to int64) (latest *adminapi.ActivitySample) {
	for i := range samples {
		if s := &samples[i]; s.At <= to && to-s.At <= max(2*adminapi.ActivityInterval.Milliseconds(), to-from) {
			latest = s
		}
	}
	return latest
}

// totalLag sums the lag in one sample of each broker. It is unknown unless each coordinator is in exactly one of them.
// One is missing if it had no leader or its broker has stopped since, and may be in two while it moves.
func totalLag(samples []*adminapi.ActivitySample) (records, seconds float64) {
	var live, coordinators, coordinated int
	unknown := false
	for _, s := range samples {
		live, coordinators = max(live, s.Brokers), max(coordinators, s.Coordinators)
		coordinated += s.Coordinated
		unknown = unknown || s.LagRecords < 0
		records, seconds = records+float64(max(s.LagRecords, 0)), max(seconds, s.LagSeconds)
	}
	complete := len(samples) >= max(live, 1)
	if coordinators > 0 {
		complete = coordinated == coordinators
	}
	if !complete || (unknown && records == 0) {
		return -1, -1
	}
	return records, seconds
}

// DiskPercent returns how full a broker's file system was.
func DiskPercent(s *adminapi.ActivitySample) float64 {
	return health.UsedPercent(s.DiskBytes, s.FreeBytes)
}

// quantile interpolates within the bucket that holds it, and returns seconds, or -1 without requests.
func quantile(buckets []float64, q float64) float64 {
	rank := 0.0
	for _, n := range buckets {
		rank += q * n
	}
	for i, n := range buckets {
		if n > 0 && rank <= n {
			return math.Ldexp(1+rank/n, adminapi.ActivityFirstBucket+i-1) / 1e9
		}
		rank -= n
	}
	return -1
}
