package shares

import (
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/share"
	"millrace/partition/queue"
)

const (
	// maxAsking limits the tasks that ask coordinators, and askTimeout the time of each.
	maxAsking  = 16
	askTimeout = 2 * time.Second
	// askAgain is the pause after a question that has not opened the queue.
	askAgain = 50 * time.Millisecond
	// openAgain is how often Open looks whether the queue is open.
	openAgain = 5 * time.Millisecond
)

// subscription is what a leader has learned from a queue's coordinator.
type subscription struct {
	// confirmed is set if the applied queue is the coordinator's current one. Nothing is delivered before.
	confirmed bool
	// asking is set from the question until the queue is open or the attempt has failed.
	asking bool
	// orders counts the resets and closes. One that overtakes an answer voids it.
	orders int
	// askAt is when the next question may be asked. Until then fetches fail with refusal, or wait if it is NONE.
	askAt   host.Instant
	refusal wire.ErrorCode
}

// Open opens a queue whose partition this broker leads, as a first fetch would. existed is set if it was open before.
func (s *Service) Open(key share.Key, deadline host.Instant) (at share.Position, existed bool) {
	clock := s.broker.Host.Clock
	var before *queue.Queue
	for first := true; clock.Now() < deadline; first = false {
		at = noPosition(wire.ErrNotLeaderOrFollower)
		s.ask(func(l *leader) {
			var q *ledQueue
			if q, at.Error = l.lead(key, false); q == nil {
				return
			}
			applied := q.state.Applied()
			if first {
				before = applied
			}
			if !q.confirmed {
				at.Error = l.confirm(q)
				return
			}
			at.Start, at.Lag = applied.Start, applied.Lag(q.at.Log.View().End)
			existed = before != nil && before.Epoch == applied.Epoch
		})
		if at.Error != wire.ErrNone || at.Start >= 0 {
			return at, existed
		}
		clock.Sleep(openAgain)
	}
	return noPosition(wire.ErrRequestTimedOut), false
}

// confirm begins to confirm a queue unless that is under way. It returns the error for a fetch that should not wait for it.
func (l *leader) confirm(q *ledQueue) wire.ErrorCode {
	if l.now < q.askAt {
		return q.refusal
	}
	if !q.asking {
		q.asking, l.backlog = true, append(l.backlog, q)
		l.askCoordinators()
	}
	return wire.ErrNone
}

func (l *leader) askCoordinators() {
	for len(l.backlog) > 0 && l.asking < maxAsking && !l.closing {
		q := l.backlog[0]
		l.backlog[0], l.backlog = nil, l.backlog[1:]
		if q.ended {
			continue
		}
		l.asking++
		s, orders := l.service, q.orders
		l.broker.Host.Tasks.Go("shares.subscription", func() {
			sub, code := s.subscription(q)
			s.post(func(l *leader) {
				l.asking--
				l.open(q, orders, sub, code)
				l.askCoordinators()
			})
		})
	}
}

// subscription asks a queue's coordinator. If the queue has to be opened, the result has its start offset.
func (s *Service) subscription(q *ledQueue) (share.Subscription, wire.ErrorCode) {
	b := s.broker
	sub, code := s.coordinators.Subscription(q.key, b.Host.Clock.Now().Add(askTimeout))
	if code != wire.ErrNone || sub.Start != share.StartByConfig || isCurrent(q.at.Shard.Queues(q.at.ID).Get(q.key.Group), sub) {
		return sub, code
	}
	// The config may have been set through another broker a moment ago, and the start is computed only once.
	image := b.Store.Catalog()
	if !b.Standalone() {
		if image, code = b.Cluster.ReadCatalog(b.Host.Clock.Now().Add(askTimeout)); code != wire.ErrNone {
			return sub, wire.ErrRequestTimedOut
		}
	}
	reset := groupConfig(b, image, q.key.Group).OffsetReset()
	sub.ByConfig = true
	view := q.at.Log.View()
	switch sub.Start = view.End; {
	case reset.Earliest:
		sub.Start = view.LogStart
	case reset.ByDuration:
		since := max(b.Host.Clock.Wall().Add(-reset.Duration).UnixMilli(), 0)
		found, ok, err := q.at.Log.OffsetForTimeUntil(since, b.Host.Clock.Now().Add(20*time.Second))
		if err != nil {
			return sub, wire.ErrKafkaStorageError
		}
		if ok {
			sub.Start = found.Offset
		}
	}
	return sub, wire.ErrNone
}

func isCurrent(applied *queue.Queue, sub share.Subscription) bool {
	return applied != nil && applied.Epoch.Compare(sub.Epoch) >= 0
}

// open acts on a coordinator's answer to a question that was asked after so many orders.
func (l *leader) open(q *ledQueue, orders int, sub share.Subscription, code wire.ErrorCode) {
	if q.ended {
		return
	}
	finish := func(code wire.ErrorCode) {
		q.asking, q.refusal = false, wire.ErrNone
		q.confirmed = code == wire.ErrNone && orders == q.orders && isCurrent(q.state.Applied(), sub)
		if !q.confirmed && orders == q.orders {
			q.askAt, q.refusal = l.now.Add(askAgain), refusalFor(code)
		}
		q.changed.Wake()
	}
	l.update(q)
	if code != wire.ErrNone || orders != q.orders || isCurrent(q.state.Applied(), sub) || sub.Start < 0 {
		finish(code)
		return
	}
	opened := func(code wire.ErrorCode) {
		finish(code)
		if q.confirmed && sub.ByConfig {
			l.noteSkipped(q)
		}
	}
	l.propose(q, opened, queue.Action{Kind: queue.Open, Group: q.key.Group, Epoch: sub.Epoch, Start: sub.Start})
}

// refusalFor returns the error of a fetch from a queue that could not be opened; NONE if the cause should pass soon.
func refusalFor(code wire.ErrorCode) wire.ErrorCode {
	switch code {
	case wire.ErrGroupIdNotFound, wire.ErrUnknownTopicId:
		return wire.ErrUnknownTopicOrPartition
	case wire.ErrKafkaStorageError:
		return code
	}
	return wire.ErrNone
}
