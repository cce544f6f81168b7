package tasks

import (
	"math"
	"time"

	"millrace/node/host"
)

// Lock gives one task at a time access to shared state.
type Lock struct{ held *host.Queue[struct{}] }

// NewLock returns a free lock.
func NewLock(t host.Tasks) Lock { return Lock{host.NewQueue[struct{}](t, 1, nil)} }

// Do calls f while it holds the lock. It is not reentrant.
func (l Lock) Do(f func()) {
	l.held.Put(struct{}{})
	f()
	l.held.Drain(nil)
}

// Semaphore limits how many tasks use a resource. They get their turns in order.
type Semaphore struct {
	tasks   host.Tasks
	lock    Lock
	free    int
	waiting []*host.Future[struct{}]
}

// NewSemaphore returns a semaphore for n tasks.
func NewSemaphore(t host.Tasks, n int) *Semaphore {
	return &Semaphore{tasks: t, lock: NewLock(t), free: n}
}

// Acquire waits for a turn.
func (s *Semaphore) Acquire() {
	var turn *host.Future[struct{}]
	s.lock.Do(func() {
		if s.free--; s.free < 0 {
			turn = host.NewFuture[struct{}](s.tasks)
			s.waiting = append(s.waiting, turn)
		}
	})
	if turn != nil {
		turn.Get()
	}
}

// Release ends a turn.
func (s *Semaphore) Release() {
	s.lock.Do(func() {
		if s.free++; s.free <= 0 {
			s.waiting[0].Set(struct{}{})
			s.waiting = s.waiting[1:]
		}
	})
}

// Rate limits the bytes per second of several tasks together.
type Rate struct {
	group *Group
	limit func() int64
	lock  Lock
	// debt is the number of bytes that were taken and, at the instant updated, not yet paid for by waiting.
	debt    float64
	updated host.Instant
}

// NewRate returns a rate limit that may change at any time. One that is not positive means none.
func NewRate(g *Group, limit func() int64) *Rate {
	return &Rate{group: g, limit: limit, lock: NewLock(g.host.Tasks)}
}

// Take waits until the bytes taken earlier are paid for, and takes n more. It returns false if the group stops.
func (r *Rate) Take(n int) bool {
	for {
		limit := float64(r.limit())
		if limit <= 0 || limit >= math.MaxInt64 {
			return true
		}
		var seconds float64
		r.lock.Do(func() {
			now := r.group.host.Clock.Now()
			r.debt, r.updated = max(r.debt-float64(now.Sub(r.updated).Seconds()*limit), 0), now
			if seconds = r.debt / limit; seconds == 0 {
				r.debt = float64(n)
			}
		})
		if seconds == 0 {
			return true
		}
		if !r.group.Sleep(time.Duration(min(seconds, 1)*float64(time.Second)) + time.Microsecond) {
			return false
		}
	}
}

// Backoff returns the pause after a number of consecutive failures: about 100 ms, doubling up to limit, with jitter.
func Backoff(r host.Random, failures int, limit time.Duration) time.Duration {
	d := min(50*time.Millisecond<<min(failures, 20), limit)
	return d/2 + time.Duration(r.Uint64("tasks.backoff")%uint64(d/2+1))
}
