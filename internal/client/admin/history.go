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

func (h *History) addStep(a Activity, from, to int64) {
	produced, fetched, records, seconds := -1.0, -1.0, -1.0, -1.0
	var latency [64]float64
	unknown := false
	for id, r := range a {
		var in, out, covered float64
		var latest *adminapi.ActivitySample
		for i := range r.Samples {
			s := &r.Samples[i]
			if s.At <= to && to-s.At <= max(2*adminapi.ActivityInterval.Milliseconds(), to-from) {
				latest = s
			}
			if i == 0 || s.At <= from || r.Samples[i-1].At >= to {
				continue
			}
			was := &r.Samples[i-1]
			overlap := float64(min(s.At, to) - max(was.At, from))
			share := overlap / float64(max(s.At-was.At, 1))
			in, out, covered = in+share*float64(s.Produced-was.Produced), out+share*float64(s.Fetched-was.Fetched), covered+overlap/1000
			for b := range min(len(s.Latency), len(was.Latency), len(latency)) {
				latency[b] += share * float64(s.Latency[b]-was.Latency[b])
			}
		}
		if covered > 0 {
			produced, fetched = max(produced, 0)+in/covered, max(fetched, 0)+out/covered
		}
		disk := -1.0
		if latest != nil && latest.DiskBytes > 0 {
			disk = DiskPercent(latest)
		}
		unknown = unknown || (latest != nil && latest.LagRecords < 0)
		if latest != nil && latest.LagRecords >= 0 {
			records, seconds = max(records, 0)+float64(latest.LagRecords), max(seconds, latest.LagSeconds)
		}
		h.Disk[id] = append(h.Disk[id], disk)
	}
	if unknown && records == 0 {
		records, seconds = -1, -1
	}
	h.Produced, h.Fetched = append(h.Produced, produced), append(h.Fetched, fetched)
	h.Median, h.P99 = append(h.Median, quantile(latency[:], 0.5)), append(h.P99, quantile(latency[:], 0.99))
	h.LagRecords, h.LagSeconds = append(h.LagRecords, records), append(h.LagSeconds, seconds)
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
