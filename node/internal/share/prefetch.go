package share

import (
	"time"

	"millrace/node/host"
)

// In the acquire mode batch_optimized, Java and franz-go fetch from all brokers at once, and franz-go also while it
// works. Even one slow job for each such fetch can add up to more than a lock. The methods in this file keep a slow
// member of an ordered group at about one load in the whole cluster, without a call between brokers.

const (
	// ShortWait is the wait of an empty fetch whose member has something else to do.
	ShortWait = 5 * time.Millisecond
	// maxHoldingWait limits the wait of a fetch behind which acknowledgements may be queued.
	maxHoldingWait = 500 * time.Millisecond
	// slowLoad is the duration of a load from which its member is slow.
	slowLoad = time.Second
	// staggerStep is the time in which another broker's delivery usually reaches the member.
	staggerStep = 100 * time.Millisecond
)

// Slow reports whether the member's last load took long.
func (p *Pace) Slow() bool { return p.took >= slowLoad }

// MayBeSlow is Slow, but also true for a member that has not been measured.
func (p *Pace) MayBeSlow() bool { return p.took == 0 || p.Slow() }

// Holding reports whether the member still works on its latest load, and how long an empty fetch may wait then.
// A client has one request in flight at a broker, so its acknowledgements wait for that fetch. A member that renews
// its locks manages them itself, and does not count.
func (p *Pace) Holding(c *Config, now host.Instant) (wait time.Duration, holding bool) {
	l := p.latest
	if l == nil || l.ended || l.renewed {
		return 0, false
	}
	age := now.Sub(l.began)
	return min(max(age/4, ShortWait), maxHoldingWait), age < c.LockDuration
}

// Stagger decides whether a fetch may take ready records, or must return empty at a time. The fetch began at began,
// and may wait until deadline. rank is this broker's place among those that the member fetches from.
//
// The first broker delivers at once. Each later one responds a step later, and delivers only if the member then asks
// again, which it does not while it has work. A fetch that has waited does not show that its member is still idle.
func (p *Pace) Stagger(rank int, began, deadline, now host.Instant) (until host.Instant, deliver bool) {
	idle := rank == 0 || began < p.idleUntil
	if idle && now.Sub(began) < staggerStep {
		return 0, true
	}
	until = min(now.Add(time.Duration(rank)*staggerStep), deadline)
	p.idleUntil = max(until, now).Add(slowLoad / 2)
	return until, false
}
