package shares

import (
	"fmt"
	"time"

	"millrace/node/host"
	"millrace/node/internal/share"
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
		l.lookAtUnread(q)
		next = q.lookAt
	}
	l.timer = min(l.timer, next)
}

// lookAtUnread finds out whether the next records wait for their timestamps. No fetch reads them at the lock limit.
// The read is small and rare, since it holds up the leader task.
func (l *leader) lookAtUnread(q *ledQueue) {
	if l.now < q.lookAt {
		return
	}
	q.lookAt, q.unreadEarly = l.now.Add(reportFor), false
	if !q.state.Config().ByTimestamp {
		return
	}
	unread := share.Span{First: max(q.state.Unread(), q.at.Log.View().LocalStart), End: q.deliverable(l.now).End}
	oldest := ageSearch{timestamp: noTimestamp}
	l.service.scanAges(&oldest, q.at.Log, q.state.Applied(), unread, ageTailBytes)
	q.unreadEarly = oldest.timestamp > l.broker.Host.Clock.Wall().UnixMilli()
}

// locksHeld says that the lock limit has stopped the delivery of available records, or returns "".
func (q *ledQueue) locksHeld(now host.Instant) string {
	if q.lockLimitSince == 0 || now.Sub(q.lockLimitSince) < lockPatience || !q.atLockLimit() {
		return ""
	}
	applied := q.state.Applied()
	waiting := applied.Locked() + applied.Archiving() + q.state.Delayed(now) + q.state.BehindKey(now)
	end := q.deliverable(now).End
	if q.unreadEarly {
		end = min(end, q.state.Unread())
	}
	if applied.Lag(end) <= waiting {
		return ""
	}
	return fmt.Sprintf("no records are delivered: %d are locked, and %s is %d; "+
		"if HTTP workers have died with them, run `millrace queue unlock`",
		applied.Locked(), maxLocksConfig, q.state.Config().MaxLocks)
}
