package iosched

import (
	"cmp"
	"time"

	"millrace/node/host"
)

const (
	// The target latency is twice the base latency plus one of these delays.
	volumeDelay = 2 * time.Millisecond
	linkDelay   = 4 * time.Millisecond
	// sampleTime is the least busy time that a sample covers.
	sampleTime = 20 * time.Millisecond
	// The base latency is the lowest of the last one or two periods of baseTime.
	baseTime = 10 * time.Second
	// Each period begins with one small piece in flight, for drainTargets times the target. A lasting queue would
	// count as base latency, and raise the target without end.
	drainTargets = 4
	maxWindow    = 16 << 20
)

// window learns how much background work may be in flight.
type window struct {
	bytes, minBytes int64
	delay           time.Duration
	// base is the latency without a queue. nextBase is the lowest latency since baseSince.
	base, nextBase        time.Duration
	baseSince, drainUntil host.Instant
	sample                sample
	advanced              host.Instant
}

// sample describes the operations since the window was last adjusted.
type sample struct {
	// busy is the time with any operation in flight, and cost that of the completed ones.
	busy time.Duration
	cost int64
	// latency is the sum of so many observed latencies.
	latency   time.Duration
	latencies int
	// full is set if a request has waited for the window.
	full bool
}

// target returns the latency that background work may cause.
func (w *window) target() time.Duration { return 2*w.base + w.delay }

// advance accounts for the time since its last call.
func (w *window) advance(now host.Instant, busy bool) {
	if busy {
		w.sample.busy += now.Sub(w.advanced)
	}
	w.advanced = now
}

func (w *window) observeLatency(took time.Duration, now host.Instant) {
	// The periods of all windows begin together, since the links to several sources share a network interface.
	if period := now - now%host.Instant(baseTime); period != w.baseSince {
		w.base, w.nextBase, w.baseSince = w.nextBase, 0, period
		w.drainUntil = now.Add(min(drainTargets*w.target(), maxWait))
	}
	w.base = min(cmp.Or(w.base, took), took)
	w.nextBase = min(cmp.Or(w.nextBase, took), took)
	w.sample.latency += took
	w.sample.latencies++
}

// completed counts an operation, and adjusts the window at the end of a sample. It then returns the sample's cost per
// second, and otherwise 0.
func (w *window) completed(cost int64) (rate float64) {
	s, target := &w.sample, w.target()
	s.cost += cost
	if s.busy < max(sampleTime, 2*target) {
		return 0
	}
	rate = float64(s.cost) / s.busy.Seconds()
	mean := s.latency / time.Duration(max(s.latencies, 1))
	switch {
	case mean > 2*target:
		w.bytes /= 2
	case mean > target:
		w.bytes -= w.bytes / 8
	case s.full && s.latencies > 0:
		w.bytes += w.bytes / 4
	}
	// The volume has shown that it completes this much within the target.
	proven := int64(rate * target.Seconds())
	w.bytes = min(max(w.bytes, proven, w.minBytes), maxWindow)
	*s = sample{}
	return rate
}
