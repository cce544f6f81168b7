package scrub

import (
	"time"

	"millrace/node/host"
)

const (
	// minRate covers 720 GB in a day.
	minRate = 8 << 20
	// longestPass leaves two days of a week for a busy volume and for restarts.
	longestPass = 5 * 24 * time.Hour
	// maxCatchUp limits the delay that a pass makes up for, so that a pause is not followed by a long burst.
	maxCatchUp = 100 * time.Millisecond
)

// Pace spreads the reads of a pass evenly. The volume's scheduler may slow them further. The zero value is no limit.
type Pace struct {
	rate int64
	due  host.Instant
}

// NewPace returns the pace for a broker with so many bytes. A configured rate, in bytes per second, takes precedence
// unless it is 0. A negative one means no limit.
func NewPace(configured, bytes int64) Pace {
	if configured != 0 {
		return Pace{rate: configured}
	}
	return Pace{rate: max(minRate, bytes/int64(longestPass/time.Second))}
}

// Delay returns how long to wait before a read. The time of the earlier reads counts towards it.
func (p *Pace) Delay(bytes int, now host.Instant) time.Duration {
	if p.rate <= 0 {
		return 0
	}
	p.due = max(p.due, now.Add(-maxCatchUp)).Add(time.Duration(int64(bytes) * int64(time.Second) / p.rate))
	return max(p.due.Sub(now), 0)
}
