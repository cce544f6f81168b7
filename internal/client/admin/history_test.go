package admin

import (
	"math"
	"slices"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
)

// steady returns the report of a broker that is sampled every 15 seconds in [from, to], receives rate bytes per second, and sends twice that.
func steady(from, to, rate int64) *adminapi.ActivityReport {
	r := new(adminapi.ActivityReport)
	for at := from; at <= to; at += 15 {
		r.Samples = append(r.Samples, adminapi.ActivitySample{
			At: at * 1000, Produced: (at - from) * rate, Fetched: 2 * (at - from) * rate, DiskBytes: 1000, FreeBytes: 1000 - rate,
			LagRecords: rate, LagSeconds: float64(rate),
		})
	}
	return r
}

func wantValues(t *testing.T, what string, got []float64, want ...float64) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-9 }) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestHistoryMergesBrokers(t *testing.T) {
	// Broker 2 samples at other times, and has started half an hour later. Broker 3 stopped sampling after ten minutes.
	h := Activity{1: steady(10000, 13600, 100), 2: steady(11807, 13600, 20), 3: steady(10000, 10600, 3)}.History()
	if h.StepSeconds != 60 || h.End.Unix() != 13600 || len(h.Produced) != 61 {
		t.Fatalf("got %d steps of %v s up to %d, want 61 of 60 s up to 13600", len(h.Produced), h.StepSeconds, h.End.Unix())
	}
	pick := func(v []float64) []float64 { return []float64{v[0], v[1], v[20], v[31], v[60]} }
	wantValues(t, "produced", pick(h.Produced), -1, 103, 100, 120, 120)
	wantValues(t, "fetched", pick(h.Fetched), -1, 206, 200, 240, 240)
	wantValues(t, "lag in records", pick(h.LagRecords), 103, 103, 100, 120, 120)
	wantValues(t, "lag in seconds", pick(h.LagSeconds), 100, 100, 100, 100, 100)
	wantValues(t, "disk 2", pick(h.Disk[2]), -1, -1, -1, 2, 2)
	wantValues(t, "disk 3", pick(h.Disk[3]), 0.3, 0.3, -1, -1, -1)
	wantValues(t, "latency without requests", pick(h.P99), -1, -1, -1, -1, -1)
}

// counting sets the numbers of brokers and coordinators in the samples of a period. The cluster has three coordinators.
func counting(r *adminapi.ActivityReport, from, to int64, brokers, coordinated int) *adminapi.ActivityReport {
	for i := range r.Samples {
		if s := &r.Samples[i]; s.At >= from*1000 && s.At <= to*1000 {
			s.Brokers, s.Coordinators, s.Coordinated = brokers, 3, coordinated
		}
	}
	return r
}

func TestLostSamplesAreGaps(t *testing.T) {
	// Broker 2 was down from second 11200 to 12400, and broker 1 took over its coordinators after five minutes.
	first := counting(steady(10000, 13600, 100), 10000, 13600, 2, 1)
	counting(first, 11200, 11500, 1, 1)
	counting(first, 11500, 12400, 1, 3)
	second := counting(steady(12400, 13600, 20), 12400, 13600, 2, 2)
	pick := func(v []float64) []float64 { return []float64{v[10], v[22], v[30], v[50]} }
	h := Activity{1: first, 2: second}.History()
	wantValues(t, "produced", pick(h.Produced), -1, 100, 100, 120)
	wantValues(t, "lag in records", pick(h.LagRecords), -1, -1, 100, 120)
	wantValues(t, "lag in seconds", pick(h.LagSeconds), -1, -1, 100, 100)

	h = Activity{1: first}.History()
	wantValues(t, "produced while broker 2 does not respond", pick(h.Produced), -1, 100, 100, -1)
	wantValues(t, "lag while broker 2 does not respond", pick(h.LagRecords), -1, -1, 100, -1)

	h = Activity{1: first, 2: counting(second, 12400, 13600, 2, 3)}.History()
	wantValues(t, "lag of a coordinator that two brokers have counted", h.LagRecords[50:51], -1)
}

func TestHistoryOfAYoungBroker(t *testing.T) {
	h := Activity{1: steady(10000, 10030, 100)}.History()
	wantValues(t, "steps shorter than the sampling interval", h.Produced, slices.Concat(slices.Repeat([]float64{-1}, 31), slices.Repeat([]float64{100}, 30))...)
	wantValues(t, "no samples", Activity{1: {}}.History().Produced, slices.Repeat([]float64{-1}, 61)...)
}

func TestHistoryLatency(t *testing.T) {
	r := &adminapi.ActivityReport{Samples: []adminapi.ActivitySample{{At: 1000, Latency: []int64{500, 0, 0}}, {At: 2000, Latency: []int64{500, 80, 20}}}}
	h := Activity{1: r}.History()
	// Bucket 1 is [16384, 32768) ns. The median is request 50 of its 80, and the 99th percentile request 19 of the 20 in bucket 2.
	wantValues(t, "median and p99 in ns", []float64{math.Round(h.Median[60] * 1e9), math.Round(h.P99[60] * 1e9)}, 16384+10240, 32768+31130)
}

func TestFillingDisk(t *testing.T) {
	report := func(percents ...int64) *adminapi.ActivityReport {
		r := new(adminapi.ActivityReport)
		for i, used := range percents {
			r.Samples = append(r.Samples, adminapi.ActivitySample{At: int64(i) * 1000, DiskBytes: 100 << 30, FreeBytes: (100 - used) << 30})
		}
		return r
	}
	a := Activity{1: report(95, 89, 90, 93), 2: report(95, 89)}
	warnings := health.OfUsage(health.DiskFilling, 1, 100<<30, 7<<30)
	got := Client{}.Diagnose(t.Context(), &health.Report{Warnings: warnings}, a)
	if len(got) != 1 || got[0].Kind != "disk-filling" || !got[0].Warning || got[0].Message != "the disk of broker 1 is 93% full" || !got[0].Since.Equal(time.Unix(2, 0)) {
		t.Errorf("got %+v, want one warning: broker 1 is 93%% full, since second 2", got)
	}
}
