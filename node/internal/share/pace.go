package share

import (
	"time"

	"millrace/node/host"
)

// orderedWorkTime is how much work a fetch of an ordered group should get. It is far below a lock, because most clients
// acknowledge only after the last job of a fetch, and all its keys wait until then. It also leaves a margin for jobs
// that become slower.
const orderedWorkTime = 500 * time.Millisecond

// Pace measures how fast a member finishes what one broker delivers to it, and limits its fetches accordingly.
// The zero value is that of a new member.
type Pace struct {
	// limit is the number of records that a fetch may get; 0 until a measurement has set it.
	limit int64
	// took is the duration of the last load that has ended; 0 if none has.
	took time.Duration
	// fixed estimates the part of a load's duration that does not depend on its size.
	fixed time.Duration
	// latest is the last load that was delivered.
	latest *Load
	// expired is a load with expired locks. It ends with the member's next fetch, which shows how long it took.
	expired *Load
	// idleUntil is the time until which a new fetch shows that the member has no work from another broker.
	idleUntil host.Instant
}

// Load is the records that one fetch has locked, in all its partitions. Its methods accept nil, which stands for
// records that are not measured.
type Load struct {
	pace  *Pace
	began host.Instant
	// settled counts the records that were accepted, released or rejected.
	records, settled, accepted int64
	renewed, ended             bool
}

// NewLoad returns the load of a fetch, for Write.Load. It is nil if p is.
func (p *Pace) NewLoad() *Load {
	if p == nil {
		return nil
	}
	return &Load{pace: p}
}

// Limit returns how many records a fetch that arrives now may get. limited is false if it gets what it asks for.
func (p *Pace) Limit(c *Config, now host.Instant) (records int64, limited bool) {
	if p.expired != nil {
		p.measureExpired(c, now)
	}
	if !c.Ordered {
		return p.limit, p.limit > 0
	}
	// The jobs after a pause may be of another kind than those that were measured.
	if p.latest != nil && now.Sub(p.latest.began) > c.LockDuration {
		p.limit = 0
	}
	return max(p.limit, 1), true
}

// measure sets the limit after a load was settled in time. It at most doubles, since a few jobs are a poor sample.
// Only accepted records count: a job that fails at once says nothing about the time that it needs to succeed.
func (p *Pace) measure(l *Load, c *Config, now host.Instant) {
	p.took = max(now.Sub(l.began), time.Microsecond)
	if l.records == 1 || p.took < p.fixed {
		p.fixed = p.took
	}
	grown := max(p.limit, 2*l.accepted)
	switch {
	case c.Ordered:
		// A member with a thread pool or a slow link takes as long for one record as for many, and must get more too.
		target := min(max(orderedWorkTime, p.fixed*5/2), c.LockDuration/3)
		p.limit = min(grown, p.within(target, l.accepted))
	case p.limit > 0:
		p.limit = max(p.limit, min(grown, p.within(c.LockDuration*3/4, l.accepted)))
	}
}

// measureExpired lowers the limit to what the member would have finished in half a lock, or did finish in time.
func (p *Pace) measureExpired(c *Config, now host.Instant) {
	l := p.expired
	p.expired = nil
	p.took = max(now.Sub(l.began), c.LockDuration)
	p.limit = max(p.within(c.LockDuration/2, l.records), l.settled*3/4)
	if c.Ordered {
		p.limit = 1
	}
}

// within returns how many records the member finishes in a time, if it needs p.took for so many. It is at least 1.
func (p *Pace) within(d time.Duration, records int64) int64 {
	return max(int64(float64(records)*float64(d)/float64(p.took)), 1)
}

// lock adds records whose locks begin now.
func (l *Load) lock(records int64, now host.Instant) {
	if l == nil {
		return
	}
	l.records += records
	l.began = now
	l.pace.latest = l
	l.pace.idleUntil = 0
}

// acknowledge notes a valid acknowledgement of some records.
func (l *Load) acknowledge(records int64, t AckType, c *Config, now host.Instant) {
	if l == nil || l.ended {
		return
	}
	switch t {
	case Renew:
		l.renewed = true
		return
	case Accept:
		l.accepted += records
	}
	l.settled += records
	if l.settled >= l.records {
		l.ended = true
		l.pace.measure(l, c, now)
	}
}

// unlock notes that a lock has ended without an acknowledgement.
func (l *Load) unlock(why ending) {
	if l == nil || l.ended {
		return
	}
	l.ended = true
	if why == expired {
		l.pace.expired = l
	}
}
