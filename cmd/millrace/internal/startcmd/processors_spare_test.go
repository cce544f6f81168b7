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
