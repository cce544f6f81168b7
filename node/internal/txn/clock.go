package txn

import (
	"time"

	"millrace/node/host"
)

// Stored times may be in the future: a clock was ahead when it wrote them. They are never corrected, because the local clock may be the
// wrong one, and because a start time also numbers the transaction and must not fall. Timeouts run on the monotonic clock instead.

// clockTolerance is the difference between a stored and a derived time that rounding and drift explain.
const clockTolerance = time.Second

// startMillis returns the latest time at which the transaction can have begun. After a clock was corrected, startedMilli stays ahead
// in all later transactions of the ID, but updated does not.
func (r *record) startMillis() int64 { return earlier(r.startedMilli, r.updated) }

// earlier returns stored, unless it is clearly after limit.
func earlier(stored, limit int64) int64 {
	if stored-limit > clockTolerance.Milliseconds() {
		return limit
	}
	return stored
}

// deadlineOf returns when an open transaction times out, for a coordinator that has no deadline for it yet.
func (c *Coordinator) deadlineOf(r *record) host.Instant {
	passed := min(max(c.now.WallMillis-c.now.LeadMillis-r.startMillis(), 0), int64(r.timeout))
	return c.now.Instant.Add(time.Duration(int64(r.timeout)-passed) * time.Millisecond)
}

// reportedStart returns the start time of a transaction by the current wall clock.
func (c *Coordinator) reportedStart(id string, r *record) int64 {
	limit := c.now.WallMillis
	l := c.live[id]
	if r.state == Ongoing && l != nil && l.deadline != host.Never {
		limit += l.deadline.Sub(c.now.Instant).Milliseconds() - int64(r.timeout)
	}
	return earlier(r.startMillis(), limit)
}

// futureUpdate is a record whose update time was in the future when a sweep first saw it.
type futureUpdate struct {
	record *record
	seen   host.Instant
}

// idleMillis returns how long a transactional ID has been unused.
func (c *Coordinator) idleMillis(id string, r *record) int64 {
	idle := c.now.WallMillis - c.now.LeadMillis - r.updated
	known := c.future[id]
	switch {
	case known.record == r:
		return max(idle, c.now.Instant.Sub(known.seen).Milliseconds())
	case idle < 0:
		c.future[id] = futureUpdate{r, c.now.Instant}
	default:
		delete(c.future, id)
	}
	return idle
}
