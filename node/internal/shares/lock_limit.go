package shares

import (
	"fmt"
	"time"

	"millrace/node/host"
)

// lockPatience is how long a queue may be at its lock limit without a delivery before it counts as blocked. Busy queues
// reach the limit too, and default locks expire in half this time.
const lockPatience = time.Minute

const maxLocksConfig = "share.partition.max.record.locks"

func (q *ledQueue) atLockLimit() bool {
	applied := q.state.Applied()
	return applied != nil && applied.Locked() >= q.state.Config().MaxLocks
}

// watchLockLimit notes when a queue has reached its lock limit. It keeps the sweeps going meanwhile, since records that
// are produced later wake no sweep.
func (l *leader) watchLockLimit(q *ledQueue) {
	if !q.atLockLimit() {
		q.lockLimitSince = 0
		return
	}
	if q.lockLimitSince == 0 {
		q.lockLimitSince = l.now
	}
	next := q.lockLimitSince.Add(lockPatience)
	if next <= l.now {
		next = l.now.Add(reportFor)
	}
	l.timer = min(l.timer, next)
}

// locksHeld says that the lock limit has stopped the delivery of available records, or returns "".
func (q *ledQueue) locksHeld(now host.Instant) string {
	if q.lockLimitSince == 0 || now.Sub(q.lockLimitSince) < lockPatience || !q.atLockLimit() {
		return ""
	}
	applied := q.state.Applied()
	waiting := applied.Locked() + applied.Archiving() + q.state.Delayed(now) + q.state.BehindKey(now)
	if applied.Lag(q.deliverable(now).End) <= waiting {
		return ""
	}
	return fmt.Sprintf("no records are delivered: %d are locked, and %s is %d; "+
		"if HTTP workers have died with them, run `millrace queue unlock`",
		applied.Locked(), maxLocksConfig, q.state.Config().MaxLocks)
}
