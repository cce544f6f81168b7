package reassignment

import (
	"time"

	"millrace/node/host"
	"millrace/node/store"
)

const (
	// In a cluster of more than store.MaxFullMesh brokers, the balancer plans joinPause after the last join, and at most
	// maxJoinDelay after the first.
	joinPause    = 5 * time.Second
	maxJoinDelay = time.Minute
)

// joinDelay postpones plans while brokers keep joining. A plan for each would create replica sets that the next one
// outdates, and every set costs its brokers links and heartbeats.
type joinDelay struct{ until, latest host.Instant }

// observe takes the previous and the current number of brokers.
func (d *joinDelay) observe(now host.Instant, before, brokers int) {
	if brokers <= max(before, store.MaxFullMesh) {
		return
	}
	if now >= d.until {
		d.latest = now.Add(maxJoinDelay)
	}
	d.until = min(now.Add(joinPause), d.latest)
}
