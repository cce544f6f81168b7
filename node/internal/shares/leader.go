package shares

import (
	"cmp"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/queue"
)

// Sweeps find what changes without a request: timers, leadership, configs, the log start. One follows every wake of the task,
// but they are at least sweepPause apart, and sweepPausePerQueue for each queue.
const (
	sweepPause         = 20 * time.Millisecond
	sweepPausePerQueue = 20 * time.Microsecond
)

// lateResult is how long a write may still complete after its queue's leadership has ended.
const lateResult = 500 * time.Millisecond

// errUnknownOutcome is the error of a write that may have taken effect.
const errUnknownOutcome = wire.ErrRequestTimedOut

// leader is the state of the task that owns the share sessions and the queues that this broker leads.
type leader struct {
	service *Service
	broker  *core.Broker
	now     host.Instant

	sessions    share.Sessions
	maxSessions int
	queues      map[share.Key]*ledQueue
	all         []*ledQueue // the values of queues, in a deterministic order
	unopened    int         // of all
	watched     []*shard.Shard
	logs        []*partition.Log // watched for announcements
	writes      []*write

	// asking counts the tasks that ask coordinators; backlog waits for one of them.
	asking  int
	backlog []*ledQueue

	transfers []*pendingTransfer
	drains    []pendingDrain
	// draining is set once the broker stops, closing when the task is to end.
	draining, closing bool

	// swept is the time of the last sweep, timer the next deadline that it found.
	swept, timer host.Instant
	// batchesUntil is when the cache of batches is emptied; 0 if no fetch has used it since.
	batchesUntil host.Instant
	// keyBudget limits the memory of all key indexes, and keyAllowance that of each.
	keyBudget, keyAllowance int64
	// announceAt is the earliest time for the next announcement of ready keys.
	announceAt host.Instant
	// failuresChanged is set until a sweep has published failures.
	failures        []jobFailures
	failuresChanged bool
}

// write is an entry in flight, or a ReadIndex.
type write struct {
	queue   *ledQueue
	pending *shard.Pending
	done    func(wire.ErrorCode)
}

func newLeader(s *Service) *leader {
	b := s.broker
	layers := b.Layers(b.Store.Catalog())
	keyBudget := cmp.Or(layers.Int(config.ShareKeyIndexBytes), b.Budgets.KeyIndexes, defaultKeyBudget)
	return &leader{
		service: s, broker: b, queues: map[share.Key]*ledQueue{}, timer: host.Never,
		maxSessions: int(layers.Int("group.share.max.share.sessions")),
		keyBudget:   keyBudget, keyAllowance: share.KeyAllowance(keyBudget, nil),
	}
}

func (l *leader) run() {
	s, set := l.service, l.broker.Store
	set.Watch(s.waiter)
	set.WatchCatalog(s.waiter)
	var work []func(*leader)
	for !l.closing || l.asking > 0 {
		work, _ = s.inbox.Drain(work[:0])
		l.serve(work)
		clear(work)
		next := l.swept.Add(l.sweepPause())
		if l.now >= next {
			l.sweep()
			next = max(l.timer, l.now.Add(l.sweepPause()))
		}
		next = min(next, l.advanceTransfers())
		if !l.closing || l.asking > 0 {
			s.waiter.WaitUntil(next)
		}
	}
	s.inbox.Close()
	work, _ = s.inbox.Drain(nil)
	l.serve(work)
	for _, w := range l.writes {
		w.done(errUnknownOutcome)
	}
	l.watchShards(nil)
	l.unwatchLogs()
	set.Unwatch(s.waiter)
	set.UnwatchCatalog(s.waiter)
	s.stopped.Set(struct{}{})
}

func (l *leader) sweepPause() time.Duration {
	return max(sweepPause, time.Duration(len(l.all))*sweepPausePerQueue)
}

func (l *leader) serve(work []func(*leader)) {
	l.now = l.broker.Host.Clock.Now()
	l.completeWrites()
	for _, f := range work {
		f(l)
	}
}

// propose sends actions to a queue's shard. done runs in this task with the outcome.
func (l *leader) propose(q *ledQueue, done func(wire.ErrorCode), actions ...queue.Action) {
	l.track(q, q.at.Shard.Queue(q.at.ID, actions...), done)
}

func (l *leader) track(q *ledQueue, pending *shard.Pending, done func(wire.ErrorCode)) {
	l.writes = append(l.writes, &write{q, pending, done})
	q.writes++
	pending.Watch(l.service.waiter)
	if _, set := pending.Try(); set {
		l.service.waiter.Wake()
	}
}

// store proposes a write of package share. done, if not nil, gets the outcome and what a take has acquired.
func (l *leader) store(q *ledQueue, w *share.Write, done func(wire.ErrorCode, []share.Delivery)) {
	l.propose(q, func(code wire.ErrorCode) {
		acquired := q.state.Complete(w, code == wire.ErrNone, l.now)
		if code == wire.ErrNone {
			l.service.counters.countWrite(w)
			l.noteFailures(q, w)
		}
		if len(acquired) > 0 {
			q.lockLimitSince = 0
		}
		if done != nil {
			done(code, acquired)
		}
	}, w.Actions...)
}

// completeWrites handles the writes that have an outcome, in the order of their proposals.
func (l *leader) completeWrites() {
	for i := 0; i < len(l.writes); {
		w := l.writes[i]
		q := w.queue
		result, set := w.pending.Try()
		if !set && (!q.ended || l.now < q.endedAt.Add(lateResult)) {
			i++
			continue
		}
		if !set {
			result.Error = errUnknownOutcome
		}
		l.writes = slices.Delete(l.writes, i, i+1)
		q.writes--
		l.update(q)
		if result.Error == wire.ErrKafkaStorageError {
			q.refused = obstacle{result.Message, l.now}
		}
		w.done(result.Error)
		l.settle(q)
	}
}

func (l *leader) sweep() {
	l.swept, l.timer = l.now, host.Never
	var shards []*shard.Shard
	var states []waitState
	l.unopened = 0
	l.shareKeyBudget()
	for _, q := range l.all {
		if at, code := l.broker.Cluster.Lookup(q.key.Topic, q.key.Partition); code != wire.ErrNone || !q.ledAt(at) {
			l.end(q)
		}
		if q.ended {
			continue
		}
		l.update(q)
		q.state.Reconcile(q.at.Log.View().LogStart, l.now)
		l.settle(q)
		if q.state.Applied() == nil {
			l.expireUnopened(q)
		}
		l.timer = min(l.timer, q.state.Next())
		if q.askAt > l.now {
			l.timer = min(l.timer, q.askAt)
		}
		if !slices.Contains(shards, q.at.Shard) {
			shards = append(shards, q.at.Shard)
		}
		l.watchLockLimit(q)
		if w := l.waitState(q); w != (waitState{key: q.key}) {
			states = append(states, w)
		}
	}
	l.all = slices.DeleteFunc(l.all, func(q *ledQueue) bool { return q.ended })
	for _, w := range l.writes {
		if w.queue.ended {
			l.timer = min(l.timer, w.queue.endedAt.Add(lateResult))
		}
	}
	l.expireBatches()
	l.announceReady()
	l.publishFailures()
	l.watchShards(shards)
	l.service.waiting.Store(&states)
}

// watchShards has the task woken by changes of the queues in exactly these shards.
func (l *leader) watchShards(shards []*shard.Shard) {
	for _, s := range l.watched {
		if !slices.Contains(shards, s) {
			s.UnwatchQueues(l.service.waiter)
		}
	}
	for _, s := range shards {
		if !slices.Contains(l.watched, s) {
			s.WatchQueues(l.service.waiter)
			l.service.waiter.Wake() // for what changed before
		}
	}
	l.watched = shards
}

// eachOfGroup calls f with every queue of a group, and then handles what f has made due.
func (l *leader) eachOfGroup(group string, f func(*ledQueue)) {
	for _, q := range l.all {
		if !q.ended && q.key.Group == group {
			l.update(q)
			f(q)
			l.settle(q)
		}
	}
}

// endSession closes a session, and with release ends its member's locks.
func (l *leader) endSession(s *share.Session, release bool) {
	l.sessions.Close(s)
	l.countSessions()
	l.eachOfGroup(s.Member.Group, func(q *ledQueue) {
		if release {
			q.state.Release(s.Member.ID, l.now)
		}
		q.changed.Wake() // the session's fetch may be waiting on another connection
	})
}

func (l *leader) countSessions() {
	gauge := l.service.counters.sessions
	gauge.Add(int64(l.sessions.Len()) - gauge.Load())
}
