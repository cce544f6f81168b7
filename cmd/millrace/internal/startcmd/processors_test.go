package startcmd

import (
	"runtime/metrics"
	"testing"
	"time"
)

func TestProcessors(t *testing.T) {
	quiet, busy := sample{used: 0.1, woken: 1000, slow: 3}, sample{used: 0.9, woken: 1000}
	stuck := sample{used: 0.1, woken: 1000, slow: 100}
	var p processors
	looks := func(n int, l sample, want bool) {
		t.Helper()
		for i := range n {
			if got := p.next(l); got != want {
				t.Fatalf("look %d: one processor %v", i, got)
			}
		}
	}
	looks(quietSamples-1, quiet, false)
	looks(100, quiet, true)
	looks(1, busy, false)
	looks(quietSamples-1, quiet, false)
	looks(1, quiet, true)
	looks(1, busy, false)
	looks(quietSamples-1, quiet, false)
	looks(1, busy, false) // the calm begins anew
	looks(quietSamples-1, stuck, false)
	looks(1, stuck, true) // with all processors a long wait has other reasons
	for held := minBackoff; held <= 400; held *= 2 {
		looks(1, stuck, false)
		looks(held-1, quiet, false)
		looks(20, quiet, true)
	}
	looks(2*maxBackoff, quiet, true)
	looks(1, busy, false) // one processor was enough for long: what was held against it is forgotten
	looks(quietSamples-1, quiet, false)
	looks(1, quiet, true)
	for range 20 {
		p.next(stuck)
		for range maxBackoff {
			p.next(quiet)
		}
		if !p.one {
			t.Fatal("never tried again")
		}
	}
}

func TestOnlySustainedWritesAndDelaysNeedAllProcessors(t *testing.T) {
	var p processors
	for i := range 100 {
		l := sample{used: 0.2, written: 45e6, woken: 200}
		if i%25 == 20 { // a new WAL file
			l.written, l.slow = l.written+640e6, 10
		}
		if !p.next(l) && i >= quietSamples {
			t.Fatalf("sample %d of a moderate load: got all processors, want one", i)
		}
	}
	for i := range 100 {
		if p.next(sample{used: 0.2, written: 600e6}) && i >= 2 {
			t.Fatalf("sample %d at the disk's limit: got one processor, want all", i)
		}
	}
}

func TestBurstsAreSeenSoon(t *testing.T) {
	var p processors
	idle := func(looks int, want time.Duration) {
		t.Helper()
		for range looks {
			p.next(sample{})
		}
		if got := p.interval(sample{}); got != want {
			t.Errorf("the next look comes after %v, want %v", got, want)
		}
	}
	idle(quietSamples, idleInterval)
	p.next(sample{used: 1})
	idle(alertSamples/2, sampleInterval)
	idle(alertSamples/2, idleInterval)
}

func TestSuddenLoadOnALargeMachine(t *testing.T) {
	for cores, want := range map[int]time.Duration{2: time.Second, 8: sampleInterval, 32: sampleInterval} {
		p := processors{cores: cores}
		for range 2 * alertSamples {
			p.next(sample{})
		}
		if !p.one {
			t.Fatalf("%d cores: got all processors at rest, want one", cores)
		}
		got, load := p.interval(sample{}), sample{used: 1}
		for p.next(load) {
			got += p.interval(load)
		}
		if got != want {
			t.Errorf("%d cores: got a load on one processor for %v, want %v", cores, got, want)
		}
	}
}

// TestCountWaits checks that the runtime still provides the scheduling latency histogram.
func TestCountWaits(t *testing.T) {
	s := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	before, _, _ := countWaits(s)
	for end := time.Now().Add(30 * time.Second); ; {
		woken := make(chan struct{})
		go close(woken)
		<-woken
		if after, slow, _ := countWaits(s); after > before && slow < after {
			return
		}
		if time.Now().After(end) {
			t.Fatal("no task was ever counted")
		}
	}
}

func TestSerialLoadsUseOneProcessor(t *testing.T) {
	for _, c := range []struct {
		load        string
		sample      sample
		least, most int
	}{
		{"one waiting client", sample{used: 0.55, wakeups: 20_000, queue: 0.1}, 9990, 10_000},
		{"ten clients", sample{used: 0.7, wakeups: 50_000, queue: 1.6}, 1, 30},
		{"a slow disk", sample{used: 0.5, wakeups: 20_000, woken: 250, slow: 50}, 1, 30},
		{"large fetches", sample{used: 0.6, wakeups: 2000}, 0, 0},
		{"a whole core", sample{used: 1, wakeups: 50_000}, 0, 0},
	} {
		var p processors
		got := 0
		for range 10_000 {
			if p.next(c.sample) {
				got++
			}
		}
		if got < c.least || got > c.most {
			t.Errorf("%s: got %d of 10000 samples on one processor, want %d to %d", c.load, got, c.least, c.most)
		}
	}
}
