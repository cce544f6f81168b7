package trial

import (
	"testing"
	"time"

	"millrace/sim"
)

// withLasting is a plan of three brokers that ends with a lasting fault. The seed chooses the victim and the other end
// of the link.
func withLasting(kind string, seed uint64) *Plan {
	p := planWith(seed, 3)
	x := &LastingPlan{Kind: kind, Node: 1 + int(seed%3), Other: 1 + int((seed+1+seed/3%2)%3), How: sim.Kill}
	if kind == lastingDistant {
		x.RoundTrip = 500 * time.Millisecond
	}
	if kind == lastingHungDisk {
		x.Hangs = diskHangs[seed%uint64(len(diskHangs))]
	}
	if x.slowsDisks() {
		x.Delay = maxDiskDelay >> (seed % 4)
	}
	p.setLasting(x)
	return p
}

// TestLastingFaults injects each kind of lasting fault into each of three brokers.
func TestLastingFaults(t *testing.T) {
	seeds := uint64(1)
	if long() {
		seeds = 3
	}
	for _, kind := range lastingKinds[:sample(uint64(len(lastingKinds)), 1)] {
		for seed := range seeds {
			if r := Run(seed, Options{Plan: withLasting(kind, seed)}); r.Err != nil || r.Fired[kind] != 1 {
				t.Errorf("%s, seed %d: injected %d times, want once; error: %.600v", kind, seed, r.Fired[kind], r.Err)
			}
		}
	}
}
