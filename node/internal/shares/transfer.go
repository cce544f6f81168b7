package shares

import (
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/internal/share"
	"millrace/node/shard"
)

const (
	// transferWait limits how long a planned transfer of leadership waits for acknowledgements.
	transferWait = 5 * time.Second
	// transferTime is how long deliveries stay paused for a transfer that does not succeed.
	transferTime = time.Second
)

// The values of Service.stopping.
const (
	awaitingAcknowledgements = 1
	closingConnections       = 2
)

// pendingTransfer pauses the deliveries of a shard whose leadership is to move.
type pendingTransfer struct {
	shard *shard.Shard
	to    int32
	// until is the end of the wait for acknowledgements, and once begun is set, of the pause.
	until host.Instant
	begun bool
}

// pendingDrain is a stopping broker's wait for acknowledgements.
type pendingDrain struct {
	until host.Instant
	done  *host.Future[struct{}]
}

// transfer transfers a shard's leadership once its share consumers have acknowledged what they hold.
func (s *Service) transfer(from *shard.Shard, to int32) {
	if !s.inUse() || s.stopping.Load() > 0 || !s.post(func(l *leader) { l.transfer(from, to) }) {
		from.Transfer(to)
	}
}

func (l *leader) transfer(from *shard.Shard, to int32) {
	i := slices.IndexFunc(l.transfers, func(t *pendingTransfer) bool { return t.shard == from })
	if i < 0 {
		l.transfers = append(l.transfers, &pendingTransfer{shard: from, to: to, until: l.now.Add(transferWait)})
		l.wakeFetches()
	} else if t := l.transfers[i]; t.begun {
		from.Transfer(to)
	} else {
		t.to = to
	}
}

// drain stops all deliveries, and waits until the consumers have acknowledged what they hold. A deadline that has passed means
// that the connections are about to be closed.
func (s *Service) drain(deadline host.Instant) {
	if !s.inUse() {
		return
	}
	stage := int64(awaitingAcknowledgements)
	if deadline <= s.broker.Host.Clock.Now() {
		stage = closingConnections
	}
	s.stopping.Add(max(stage-s.stopping.Load(), 0))
	done := host.NewFuture[struct{}](s.broker.Host.Tasks)
	if s.post(func(l *leader) {
		l.draining, l.drains = true, append(l.drains, pendingDrain{deadline, done})
		l.wakeFetches()
	}) {
		done.GetUntil(deadline)
	}
}

func (l *leader) wakeFetches() {
	for _, q := range l.all {
		q.changed.Wake()
	}
}

// paused reports whether a shard's queues deliver nothing because its leadership is about to end.
func (l *leader) paused(s *shard.Shard) bool {
	return l.draining || slices.ContainsFunc(l.transfers, func(t *pendingTransfer) bool { return t.shard == s })
}

// advanceTransfers ends the waits that are over, and returns the next deadline.
func (l *leader) advanceTransfers() host.Instant {
	next := host.Never
	l.transfers = slices.DeleteFunc(l.transfers, func(t *pendingTransfer) bool {
		if !t.begun && (l.now >= t.until || !l.awaits(t.shard)) {
			t.shard.Transfer(t.to)
			t.begun, t.until = true, l.now.Add(transferTime)
		}
		if l.now >= t.until || !t.shard.Status().Serving {
			l.service.waiter.Wake() // for the sweep that resumes the deliveries
			return true
		}
		next = min(next, t.until)
		return false
	})
	l.drains = slices.DeleteFunc(l.drains, func(d pendingDrain) bool {
		return l.now >= d.until || (!l.awaits(nil) && d.done.Set(struct{}{}))
	})
	return next
}

// awaits reports whether acknowledgements are to be expected for the queues of a shard, or with nil of any shard.
func (l *leader) awaits(s *shard.Shard) bool {
	return slices.ContainsFunc(l.all, func(q *ledQueue) bool {
		present := func(member string) bool { return l.sessions.Get(share.Member{Group: q.key.Group, ID: member}) != nil }
		return !q.ended && (s == nil || q.at.Shard == s) && (q.reading || q.state.Awaits(present))
	})
}
