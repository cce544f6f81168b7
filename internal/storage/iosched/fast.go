package iosched

import (
	"time"

	"millrace/node/host"
)

// LargePage is the size in which consumers read from a fast volume. Smaller pieces take several times the CPU.
const LargePage = 2 << 20

const (
	// While consumers read large pages, the window is at least largePageWindow.
	largePageWindow = 2 * LargePage
	// fastRate is the bandwidth, in bytes per second, from which a volume reads a large page quickly.
	fastRate = 300 << 20
	// A volume stops counting as fast, for slowFor, once writes of over longWrite have taken maxLongTime more than half
	// of the time beside consumers.
	longWrite   = 40 * time.Millisecond
	maxLongTime = 150 * time.Millisecond
	slowFor     = time.Minute
)

// speed tells whether a volume is fast enough for large pages.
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

// ReadBytes is PieceBytes for reads through the page cache. It returns 0 while they need no grants.
func (s *Scheduler) ReadBytes(c Class) (bytes int64) {
	s.lock.Do(func() {
		now := s.clock.Now()
		switch {
		case !s.contended(now):
		case c == Read && s.speed.fast:
			bytes = LargePage
		default:
			bytes = min(s.pieceBytes(now), LargePage)
		}
	})
	return bytes
}

// consumersRead reports whether the class Read has had a grant since shortly before an instant.
func (s *Scheduler) consumersRead(since host.Instant) bool {
	return since.Sub(s.queues[Read].granted) < maxWait
}

// rateLimited reports whether the rate limit applies to a class. A volume may have a quota for writes alone, so
// consumers are exempt until writes stall beside them.
func (s *Scheduler) rateLimited(c Class) bool { return c != Read || !s.speed.fast }
