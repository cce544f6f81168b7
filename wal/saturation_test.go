package wal

import (
	"testing"
	"time"

	"millrace/node/host"
)

func TestSaturationDetector(t *testing.T) {
	const ms = time.Millisecond
	// A phase repeats, for its length, 50 writes that take fast and one that takes slow.
	type phase struct {
		length, fast, slow time.Duration
		appends            int
		bytes              int64
	}
	throttled := phase{1000 * ms, ms / 2, 75 * ms, 4, 128 << 10}
	for _, c := range []struct {
		name   string
		phases []phase
		want   Saturation
	}{
		{"fast disk", []phase{{1000 * ms, ms, 10 * ms, 4, 128 << 10}}, Saturation{}},
		{"every write slow", []phase{{1000 * ms, 10 * ms, 20 * ms, 4, 128 << 10}}, Saturation{}},
		{"one stall", []phase{{ms, ms, 900 * ms, 4, 128 << 10}}, Saturation{}},
		{"bandwidth", []phase{throttled}, Saturation{Bandwidth: true}},
		{"operations", []phase{{1000 * ms, ms, 50 * ms, 4, 2 << 10}}, Saturation{GroupInterval: maxGroupInterval}},
		{"congestion removed", []phase{throttled, {1200 * ms, ms, ms, 4, 128 << 10}}, Saturation{Bandwidth: true}},
		{"load dropped", []phase{throttled, {1200 * ms, ms, ms, 4, 1 << 10}}, Saturation{}},
		{"period over", []phase{throttled, {2000 * ms, ms, ms, 4, 128 << 10}}, Saturation{}},
	} {
		var d saturationDetector
		var now host.Instant
		for _, p := range c.phases {
			write := func(took time.Duration) {
				d.observe(now, now.Add(took), p.appends, written{p.bytes, p.bytes, p.bytes})
				now = now.Add(took)
			}
			for end := now.Add(p.length); now < end; write(p.slow) {
				for range 50 {
					write(p.fast)
				}
			}
		}
		if d.Saturation != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, d.Saturation, c.want)
		}
	}
}

func TestRoundsStayOnlyWhereTheyGain(t *testing.T) {
	const k, took = 1 << 10, 10 * time.Millisecond
	for _, c := range []struct {
		disk          string
		without, with written
		least, most   float64
	}{
		{"short of bandwidth", written{600 * k, 600 * k, 600 * k}, written{950 * k, 150 * k, 950 * k}, 0.95, 1},
		{"the segments fall behind", written{1200 * k, 1200 * k, 0}, written{950 * k, 150 * k, 950 * k}, 0.95, 1},
		{"slow to flush", written{1000 * k, 800 * k, 1000 * k}, written{800 * k, 150 * k, 800 * k}, 0.001, 0.03},
	} {
		d := saturationDetector{fastest: time.Millisecond}
		const writes = 30_000
		inRounds := 0.0
		for i := range writes {
			began, bytes := host.Instant(time.Duration(i)*took), c.without
			if d.Bandwidth {
				inRounds++
				bytes = c.with
			}
			d.observe(began, began.Add(took), 4, bytes)
		}
		if got := inRounds / writes; got < c.least || got > c.most {
			t.Errorf("%s: got %.3f of the time in rounds, want %g to %g", c.disk, got, c.least, c.most)
		}
	}
}

// Thousands of partitions gain nothing from rounds, but their segment writes must still be large and paced.
func TestDiskStaysCongestedAfterALostTrial(t *testing.T) {
	const k, took = 1 << 10, 10 * time.Millisecond
	d := saturationDetector{fastest: time.Millisecond}
	var now host.Instant
	write := func(took time.Duration) (saturated bool) {
		bytes := written{600 * k, 600 * k, 600 * k}
		if d.Bandwidth {
			bytes = written{500 * k, 500 * k, 500 * k}
		}
		d.observe(now, now.Add(took), 4, bytes)
		now = now.Add(took)
		return d.Bandwidth || now < d.congestedUntil
	}
	for i := range 3000 {
		if saturated := write(took); !saturated && i > 100 {
			t.Fatalf("slow write %d: got a disk that is not saturated, want a saturated one", i)
		}
	}
	for range 5000 {
		write(time.Millisecond)
	}
	if write(time.Millisecond) {
		t.Error("got a saturated disk after 5 s of fast writes, want none")
	}
}
