package share

import (
	"iter"
	"slices"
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
	waits      spanMap[wait]
	takes      []*Write // in flight
	// next is no later than the next lock deadline or due time.
	next    host.Instant
	retryAt host.Instant
}

// wait is what the leader remembers of available records.
type wait struct {
	due         host.Instant
	byTimestamp bool
	// origin is the span in which the records were first delivered; empty if that is unknown.
	origin Span
}

// NewQueue returns the state of a new leader. Call Update before anything else.
func NewQueue() *Queue { return &Queue{next: host.Never} }

// Applied returns the state given to Update; nil if the queue is not open.
func (q *Queue) Applied() *queue.Queue { return q.applied }

// Config returns the configuration given to Update.
func (q *Queue) Config() Config { return q.config }

// Update sets the applied state, nil if there is none, and the configuration.
func (q *Queue) Update(applied *queue.Queue, c Config, now host.Instant) {
	if q.config.ByTimestamp && !c.ByTimestamp {
		q.waits = slices.DeleteFunc(q.waits, func(e spanEntry[wait]) bool { return e.value.byTimestamp })
	}
	was := q.applied
	q.applied, q.config = applied, c
	switch {
	case applied == was:
	case applied == nil || was == nil || applied.Epoch != was.Epoch:
		*q = Queue{config: c, applied: applied, generation: q.generation + 1, next: host.Never}
		if applied != nil {
			q.inherit(now)
		}
	default:
		finished := Span{0, applied.Start}
		q.locks.clear(finished)
		q.waits.clear(finished)
	}
}

// inherit starts the timers of the locks and back-offs that an earlier leader began.
func (q *Queue) inherit(now host.Instant) {
	for _, r := range q.applied.Ranges {
		s := Span{r.First, r.End}
		switch {
		case r.State == queue.Locked:
			q.setLock(s, lock{owner: r.Owner, deadline: now.Add(q.config.LockDuration), inherited: true, origin: s})
		case r.State == queue.Available && r.Count > 0 && r.Cause != queue.NoCause:
			q.setWait(s, wait{due: now.Add(q.config.backoff(r.Count)), origin: s})
		}
	}
}

func (q *Queue) setWait(s Span, w wait) {
	q.waits.set(s, w)
	q.next = min(q.next, w.due)
}

// ranges yields the applied ranges within s, from the start offset on. What was never delivered is available.
func (q *Queue) ranges(s Span) iter.Seq2[Span, *queue.Range] {
	return func(yield func(Span, *queue.Range) bool) {
		if s.Len() <= 0 {
			return
		}
		all := q.applied.From(s.First)
		for i := 0; i < len(all) && all[i].First < s.End; i++ {
			if !yield(Span{max(s.First, all[i].First), min(s.End, all[i].End)}, &all[i]) {
				return
			}
		}
		if first := max(s.First, q.applied.Next); first < s.End {
			yield(Span{first, s.End}, &queue.Range{First: first, End: s.End, State: queue.Available})
		}
	}
}

// idle is ranges without the busy offsets.
func (q *Queue) idle(s Span) iter.Seq2[Span, *queue.Range] {
	return func(yield func(Span, *queue.Range) bool) {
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
