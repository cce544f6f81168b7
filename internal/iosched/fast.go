package iosched

import (
	"time"

	"millrace/node/host"
)

const (
	// fastRate is the bandwidth, in bytes per second, from which a volume serves the kernel's read-ahead quickly.
	fastRate = 300 << 20
	// A volume stops counting as fast, for slowFor, once writes of over longWrite have taken maxLongTime more than half
	// of the time.
	longWrite   = 40 * time.Millisecond
	maxLongTime = 150 * time.Millisecond
	slowFor     = time.Minute
)

// speed tells whether a volume is fast enough for consumers to bypass the scheduler. Their pieces cannot use large
// pages, and that takes more CPU than such a volume gains.
type speed struct {
	fast      bool
	slowUntil host.Instant
	// longTime is the excess of long writes as of the end of the last one.
	longTime time.Duration
	longAt   host.Instant
}

func (v *speed) observeRate(bytesPerSecond float64, now host.Instant) {
	v.fast = v.fast || (bytesPerSecond >= fastRate && now >= v.slowUntil)
}

func (v *speed) observeForeground(began, now host.Instant) {
	if now.Sub(began) < longWrite {
		return
	}
	began = max(began, v.longAt)
	v.longTime = max(v.longTime-began.Sub(v.longAt)/2, 0) + now.Sub(began)/2
	v.longAt = now
	if v.longTime > maxLongTime {
		*v = speed{slowUntil: now.Add(slowFor), longAt: now}
	}
}

// Paces reports whether the reads of a class must ask for grants now.
func (s *Scheduler) Paces(c Class) (paces bool) {
	s.lock.Do(func() {
		exempt := c == Read && s.speed.fast && s.throttle.limit == 0
		paces = !exempt && s.contended(s.clock.Now())
	})
	return paces
}
