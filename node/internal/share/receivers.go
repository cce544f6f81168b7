package share

import (
	"time"

	"millrace/node/host"
)

// receiversKept is how long workers without a session still count after their wait.
const receiversKept = 10 * time.Second

// Receivers estimates how many workers without a session read a queue, so that members leave them a share of its keys.
// Their waits end just when keys become ready, so the recent maximum counts.
type Receivers struct {
	waiting, peak int
	peakUntil     host.Instant
}

// Join begins a wait.
func (r *Receivers) Join() { r.waiting++ }

// Leave ends a wait.
func (r *Receivers) Leave(now host.Instant) {
	if r.waiting == r.Count(now) {
		r.peak, r.peakUntil = r.waiting, now.Add(receiversKept)
	}
	r.waiting--
}

// Count returns the estimate.
func (r *Receivers) Count(now host.Instant) int {
	if now < r.peakUntil {
		return max(r.waiting, r.peak)
	}
	return r.waiting
}
