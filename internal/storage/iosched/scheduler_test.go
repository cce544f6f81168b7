package iosched

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/sim"
)

const quotaInterval = 100 * time.Millisecond

// volume is a model of a device beside a producer that writes 32 KiB every 4 ms.
type volume struct {
	host.Host
	*Scheduler
	rate int64
	// With quota, the volume has no queue until it has used the bytes of a quotaInterval.
	quota     bool
	busyUntil host.Instant
	latencies []time.Duration
	served    [classes]int64
}

func (v *volume) do(g Grant, bytes int64) {
	now := v.Clock.Now()
	floor := func(t host.Instant) host.Instant { return t }
	if v.quota {
		floor = func(t host.Instant) host.Instant { return t - t%host.Instant(quotaInterval) }
	}
	v.busyUntil = max(v.busyUntil, floor(now)).Add(time.Duration(bytes * int64(time.Second) / v.rate))
	v.Clock.Sleep(max(floor(v.busyUntil).Sub(now), 0) + 500*time.Microsecond)
	g.Done()
}

func (v *volume) produce() {
	for {
		v.Clock.Sleep(4 * time.Millisecond)
		v.Tasks.Go("write", func() {
			began := v.Clock.Now()
			v.do(v.Foreground(32<<10), 32<<10)
			v.latencies = append(v.latencies, v.Clock.Now().Sub(began))
		})
	}
}

func (v *volume) start(c Class) {
	for range 4 {
		v.Tasks.Go(c.String(), func() {
			for {
				n := v.PieceBytes()
				v.do(v.Acquire(c, n), n)
				v.served[c] += n
			}
		})
	}
}

// measure lets the scheduler adapt, and returns the producer's p99 and the used share of the spare bandwidth.
func (v *volume) measure(adapt, length time.Duration) (p99 time.Duration, share float64) {
	v.Clock.Sleep(adapt)
	v.latencies, v.served = nil, [classes]int64{}
	v.Clock.Sleep(length)
	slices.Sort(v.latencies)
	for _, bytes := range v.served {
		share += float64(bytes) / length.Seconds() / float64(v.rate-250*32<<10)
	}
	return v.latencies[len(v.latencies)*99/100], share
}

func simulate(seed uint64, script func(*volume) error) (err error) {
	world := sim.New(seed, sim.Options{YieldTime: time.Nanosecond, Keep: 0.99, Steps: math.MaxUint64, Limit: time.Hour})
	defer world.Close()
	world.AddNode("n").Boot(func(h host.Host) {
		v := &volume{Host: h, Scheduler: New(h), rate: 125 << 20}
		h.Tasks.Go("producer", v.produce)
		if err := script(v); err != nil {
			world.Fail(err)
		}
		world.Stop()
	})
	return world.Run()
}

func followCapacity(quota bool) func(seed uint64) error {
	return func(seed uint64) error {
		return simulate(seed, func(v *volume) error {
			v.quota = quota
			v.start(Copy)
			for _, mib := range []int64{125, 40, 500} {
				v.rate = mib << 20
				if p99, share := v.measure(10*time.Second, 30*time.Second); p99 > 25*time.Millisecond || share < 0.8 {
					return fmt.Errorf("%d MiB/s: got a p99 of %v at %.2f of the spare bandwidth, want 25ms at 0.8",
						mib, p99, share)
				}
			}
			return nil
		})
	}
}

func TestFollowsTheCapacity(t *testing.T) {
	for _, quota := range []bool{false, true} {
		if err := followCapacity(quota)(1); err != nil {
			t.Errorf("quota %v: %.200v", quota, err)
		}
	}
}

func TestClassesShareByWeight(t *testing.T) {
	err := simulate(1, func(v *volume) error {
		for c := range classes {
			v.start(c)
		}
		v.measure(time.Second, 3*time.Second)
		if s := v.served; slices.Min(s[:]) == 0 || s[Segments] < 2*s[Copy] || s[Copy] < 2*s[Scrub] {
			return fmt.Errorf("got %v bytes, want some for each class, in about the ratio %v", s, weights)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func passHungOperation(seed uint64) error {
	return simulate(seed, func(v *volume) error {
		v.Acquire(Read, 2*idleFactor*maxWindow)
		if _, granted := v.AcquireUnless(Copy, 1, v.Tasks.NewWaiter(), func() bool { return true }); granted {
			return fmt.Errorf("got a grant beyond the window, want the request cancelled")
		}
		v.start(Segments)
		v.measure(time.Second, time.Second)
		if v.served[Segments] == 0 {
			return fmt.Errorf("got no segment writes beside a hung read, want some")
		}
		return nil
	})
}

func TestHungOperationStopsNoOtherWork(t *testing.T) {
	if err := passHungOperation(1); err != nil {
		t.Error(err)
	}
}
