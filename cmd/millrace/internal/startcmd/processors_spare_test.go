package startcmd

import "testing"

func TestOnlyHeavyWritesBesideIdleCoresGetSpareProcessors(t *testing.T) {
	heavy, busy := sample{used: 0.8, written: 300e6}, sample{used: 1.9, written: 300e6}
	moderate, light := sample{used: 0.8, written: 100e6}, sample{used: 0.1, written: 1e6}
	p := processors{cores: 2}
	for _, phase := range []struct {
		name          string
		load          sample
		samples, want int
	}{
		{"moderate writes", moderate, 50, 2},
		{"heavy writes", heavy, 10, 2 + spareProcessors},
		{"moderate writes after heavy ones", moderate, 50, 2 + spareProcessors},
		{"one busy sample", busy, 1, 2},
		{"heavy writes soon after it", heavy, busySamples - 1, 2},
		{"heavy writes later", heavy, 1, 2 + spareProcessors},
		{"a light load", light, 50, 1},
	} {
		got := 0
		for range phase.samples {
			got = p.choose(phase.load)
		}
		if got != phase.want {
			t.Errorf("%s: got %d processors, want %d", phase.name, got, phase.want)
		}
	}
}

// Go gives a process with a CPU limit of 1 or 1.5 two processors, so the limit itself must decide whether it is busy.
func TestSmallCPULimitsGetNoSpareProcessorsWhenBusy(t *testing.T) {
	for _, c := range []struct {
		quota, used float64
		cores, want int
	}{{1, 0.9, 2, 2}, {1.5, 1.4, 2, 2}, {2.5, 2.3, 3, 3}, {1.5, 0.8, 2, 2 + spareProcessors}, {8, 1.9, 2, 2}} {
		p, got := processors{cores: c.cores, quota: c.quota}, 0
		for range 20 {
			got = p.choose(sample{used: c.used, written: 300e6})
		}
		if got != c.want {
			t.Errorf("%v of %v cores in use: got %d processors, want %d", c.used, c.quota, got, c.want)
		}
	}
}
