package share

import (
	"iter"
	"math"
	"time"

	"millrace/node/host"
	"millrace/partition/queue"
)

// Config is the effective configuration of a queue.
type Config struct {
	LockDuration  time.Duration
	DeliveryLimit int16
	MaxLocks      int64
	// Backoff is the delay before the first redelivery. It doubles with each further one, up to MaxBackoff.
	Backoff, MaxBackoff time.Duration
	// Renew allows the renewal of locks.
	Renew bool
	// DeadLetters is set if the group has a dead letter topic.
	DeadLetters bool
	// Committed is set for read_committed.
	Committed bool
	// ByTimestamp delays each record until its timestamp.
	ByTimestamp bool
	// Ordered keeps the order of each key.
	Ordered bool
	// MaxWaiting limits the entries of the schedule, or if Ordered is set the waiting records. MaxRanges limits the ranges of the
	// replicated state. 0 is no limit.
	MaxWaiting, MaxRanges int
	// MaxKeyBytes limits the memory of the index of keys. 0 is no limit.
	MaxKeyBytes int64
	// Compacted is set for a compacted topic.
	Compacted bool
}

// backoff returns the delay after a record's count-th delivery.
func (c *Config) backoff(count int16) time.Duration {
	d := c.Backoff
	for ; count > 1 && d > 0 && d < c.MaxBackoff; count-- {
		d *= 2
	}
	return min(d, c.MaxBackoff)
}

// retryAfter is how long a queue proposes nothing by itself after a write has failed.
const retryAfter = 100 * time.Millisecond

// Queue is the state of a queue during one leadership.
type Queue struct {
	config  Config
	applied *queue.Queue
	// generation counts the opens, resets and closes. Plans and writes of an earlier generation are void.
	generation int
	busy       spanMap[struct{}]
	locks      spanMap[lock]
	takes      []*Write // in flight
	// waits has every available offset, including those that are not written yet.
	waits schedule
	// origins has the spans in which released records were first delivered, for at most maxOrigins of them.
	origins spanMap[Span]
	// unreadable has the spans whose read has failed, with the time of the next attempt.
	unreadable spanMap[host.Instant]
	// delayedEnd is the offset after the last record that was found to wait for its timestamp.
	delayedEnd int64
	// cursor is where the next plan begins to look for due records.
	cursor int64
	// next is no later than the next lock deadline or due time.
	next    host.Instant
	retryAt host.Instant
	// order is nil unless the queue is open and ordered. replays counts the replays in flight.
	order   *keyOrder
	replays int
	wall    wallTime
}

const maxOrigins = 10_000

// NewQueue returns the state of a new leader. Call Update before anything else.
func NewQueue() *Queue { return &Queue{next: host.Never} }

// Applied returns the state given to Update; nil if the queue is not open.
func (q *Queue) Applied() *queue.Queue { return q.applied }

// Config returns the configuration given to Update.
func (q *Queue) Config() Config { return q.config }

// Update sets the applied state, nil if there is none, and the configuration.
func (q *Queue) Update(applied *queue.Queue, c Config, now host.Instant) {
	if q.config.ByTimestamp && !c.ByTimestamp {
		q.waits.changeTimestamps(func(wait) wait { return noWait })
	}
	was := q.applied
	q.applied, q.config = applied, c
	switch {
	case applied == was:
	case applied == nil || was == nil || applied.Epoch != was.Epoch:
		*q = Queue{
			config: c, applied: applied, generation: q.generation + 1, next: host.Never,
			replays: q.replays, wall: q.wall,
		}
		if applied != nil {
			q.inherit(now)
		}
	default:
		finished := Span{0, applied.Start}
		q.locks.clear(finished)
		q.origins.clear(finished)
		q.unreadable.clear(finished)
		if applied.Start > 0 {
			q.waits.clear(finished)
		}
		if q.order != nil {
			q.syncKeys(finished)
			q.syncLetters()
		}
	}
	if c.Ordered != (q.order != nil) {
		q.discardKeys(now)
	}
	if q.order != nil {
		q.fitKeys(now)
	}
}

// inherit starts the timers of the locks and back-offs that an earlier leader began.
func (q *Queue) inherit(now host.Instant) {
	for r := range q.applied.Scan(0) {
		s := Span{r.First, r.End}
		switch {
		case r.Until != 0:
			q.inheritTimer(r)
		case r.State == queue.Locked:
			q.setLock(s, lock{owner: r.Owner, deadline: now.Add(q.config.LockDuration), inherited: true, origin: s})
		case r.State == queue.Available && r.Count > 0 && r.Cause != queue.NoCause:
			q.backOff(s, r.Count, now)
			q.setOrigin(s)
		case r.State == queue.Available:
			q.waits.set(s, noWait)
		}
	}
	q.waits.set(Span{q.applied.Next, math.MaxInt64}, noWait)
}

// backOff schedules records that have come back from their count-th delivery.
func (q *Queue) backOff(s Span, count int16, now host.Instant) {
	if d := q.config.backoff(count); d > 0 {
		q.setWait(s, backoffUntil(now.Add(d)))
	} else {
		q.waits.set(s, noWait)
	}
}

func (q *Queue) setWait(s Span, w wait) {
	q.waits.set(s, w)
	q.next = min(q.next, w.due())
}

func (q *Queue) setOrigin(s Span) {
	q.origins.set(s, s)
	q.origins = q.origins[max(len(q.origins)-maxOrigins, 0):]
}

// Replayed schedules the records that a queue.Again may have made available. Update must have been called since.
func (q *Queue) Replayed(spans []queue.Span, now host.Instant) {
	if q.applied == nil {
		return
	}
	q.discardKeys(now) // the index only grows at its end
	for _, s := range spans {
		for part, r := range q.ranges(Span{s.First, s.End}) {
			if r.State == queue.Available && r.Count == 0 {
				q.waits.set(part, noWait)
			}
		}
	}
}

// Reconcile discards what is known of records that were finished without a Write, and must follow every change of the applied state
// soon. Most are below the log start, which dead letters can keep above the start of the queue.
func (q *Queue) Reconcile(logStart int64, now host.Instant) {
	if q.applied != nil && q.applied.Start < logStart {
		q.waits.clear(Span{0, logStart})
		q.unreadable.clear(Span{0, logStart})
	}
	if q.order != nil {
		q.reconcileKeys(logStart, now)
	}
}

// WallClockJumped moves the due times of timestamps after the wall clock has jumped ahead by d, or back.
func (q *Queue) WallClockJumped(d time.Duration, now host.Instant) {
	q.waits.changeTimestamps(func(w wait) wait { return timestampAt(w.due().Add(-d)) })
	q.next = min(q.next, now)
}

// ranges yields the applied ranges within s, from the start offset on. What was never delivered is available.
func (q *Queue) ranges(s Span) iter.Seq2[Span, queue.Range] {
	return func(yield func(Span, queue.Range) bool) {
		if s.Len() <= 0 {
			return
		}
		for r := range q.applied.Scan(s.First) {
			if r.First >= s.End || !yield(Span{max(s.First, r.First), min(s.End, r.End)}, r) {
				return
			}
		}
		if first := max(s.First, q.applied.Next); first < s.End {
			yield(Span{first, s.End}, queue.Range{First: first, End: s.End, State: queue.Available})
		}
	}
}

// idle is ranges without the busy offsets.
func (q *Queue) idle(s Span) iter.Seq2[Span, queue.Range] {
	return func(yield func(Span, queue.Range) bool) {
		for piece, busy := range q.busy.pieces(s) {
			if busy != nil {
				continue
			}
			for part, r := range q.ranges(piece) {
				if !yield(part, r) {
					return
				}
			}
		}
	}
}
