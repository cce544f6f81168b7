package iosched

import (
	"slices"
	"time"

	"millrace/node/host"
)

const (
	// operationBytes is the least cost of an operation. A cloud volume's bandwidth is about that many times its IOPS.
	operationBytes = 32 << 10
	// After a foreground write, more are expected for activeFactor times its latency, within limits. A rare write
	// therefore slows background work only briefly, unless that work has delayed it.
	activeFactor = 50
	minActive    = 250 * time.Millisecond
	maxActive    = 5 * time.Second
	// idleFactor widens the window of a volume without foreground writes.
	idleFactor = 4
	// The limits of PieceBytes. A cloud volume counts minPiece as one operation.
	minPiece     = 256 << 10
	minLinkPiece = 64 << 10
	maxPiece     = 4 << 20
)

// Scheduler orders the work of one volume. Any task may call its methods.
type Scheduler struct {
	clock host.Clock
	tasks host.Tasks
	// piece is the smallest result of PieceBytes.
	piece int64

	// published is the result of the last slice of shortage.
	published *host.Snapshot[publishedShortage]

	// lock guards the remaining fields.
	lock     host.Mutex
	window   window
	throttle throttle
	speed    speed
	shortage shortage
	// inFlight is the cost of the operations in progress.
	inFlight [priorities]int64
	// segmentWrites counts the operations of the class Segments in progress.
	segmentWrites int
	// activeUntil is until when foreground writes are expected.
	activeUntil host.Instant
	queues      [classes]classQueue
	// served is classQueue.served of the last grant. A class that was idle continues from there.
	served int64
	// timer wakes the task that dispatches at timerAt. It is nil while no such task runs.
	timer   host.Waiter
	timerAt host.Instant
}

type priority uint8

const (
	background priority = iota
	// urgent work does not wait, but its latency says nothing about acknowledgements.
	urgent
	foreground
	priorities
)

// Grant is an operation in progress. Its holder must call Done or Failed once.
type Grant struct {
	scheduler *Scheduler
	priority  priority
	class     Class
	// cost is bytes, but at least operationBytes.
	bytes, cost int64
	began       host.Instant
	// queued is the cost that was in flight at its beginning, including its own.
	queued int64
	// backgroundDelay is how much of its latency background work may have caused, which is no sign of saturation.
	backgroundDelay time.Duration
	// deep is set if it began as part of deepQueue bytes of awaited writes.
	deep bool
}

// New returns the scheduler of a volume. It needs no shutdown, because it has a task only while requests wait.
func New(h host.Host) *Scheduler {
	return &Scheduler{
		clock: h.Clock, tasks: h.Tasks, lock: host.NewMutex(h.Tasks), piece: minPiece,
		published: host.NewSnapshot(h.Tasks, new(publishedShortage)),
		window:    window{bytes: 2 * minPiece, minBytes: minPiece, delay: volumeDelay},
	}
}

// NewLink returns a scheduler for the requests to one peer. Its foreground operations are probes of the round trip.
func NewLink(h host.Host) *Scheduler {
	s := New(h)
	s.piece, s.activeUntil = minLinkPiece, host.Never
	s.window = window{bytes: minPiece, minBytes: minLinkPiece, delay: linkDelay}
	s.throttle.ignoreBefore = host.Never
	return s
}

// Foreground reports a write that acknowledgements wait for, and whose latency is to stay low.
func (s *Scheduler) Foreground(bytes int64) Grant { return s.bypass(foreground, awaited, bytes) }

// Awaited reports any other operation that an acknowledgement waits for.
func (s *Scheduler) Awaited(bytes int64) Grant { return s.bypass(urgent, awaited, bytes) }

// Unmetered runs an operation of unknown size, such as a syncfs. The stalls that it causes say nothing about a quota.
// Only one task may call it.
func (s *Scheduler) Unmetered(do func() error) error {
	s.lock.Do(func() { s.throttle.ignoreBefore = host.Never })
	defer s.lock.Do(func() { s.throttle.ignoreBefore, s.throttle.series = s.clock.Now(), stallSeries{} })
	return do()
}

// Urgent reports background work that must not wait.
func (s *Scheduler) Urgent(c Class, bytes int64) Grant { return s.bypass(urgent, c, bytes) }

func (s *Scheduler) bypass(p priority, c Class, bytes int64) Grant {
	g := Grant{scheduler: s, priority: p, class: c, bytes: bytes, cost: max(bytes, operationBytes)}
	s.lock.Do(func() {
		if c == Segments {
			s.chargeClass(g)
		}
		s.begin(&g, s.clock.Now())
	})
	return g
}

// Acquire waits until a piece of background work may start. The holder of a grant must not wait for another.
func (s *Scheduler) Acquire(c Class, bytes int64) Grant {
	g, _ := s.AcquireUnless(c, bytes, s.tasks.NewWaiter(), func() bool { return false })
	return g
}

// AcquireUnless is like Acquire, but returns false without a grant once cancel returns true. It calls cancel whenever w
// is woken.
func (s *Scheduler) AcquireUnless(c Class, bytes int64, w host.Waiter, cancel func() bool) (Grant, bool) {
	q := &s.queues[c]
	r := &request{grant: Grant{scheduler: s, class: c, bytes: bytes, cost: max(bytes, operationBytes)}}
	var granted, cancelled bool
	s.lock.Do(func() {
		r.arrived = s.clock.Now()
		q.served = max(q.served, s.served)
		q.waiting = append(q.waiting, r)
		s.dispatch(r.arrived)
		r.waiter, granted = w, r.granted
	})
	for !granted && !cancelled {
		cancelled = cancel()
		if !cancelled {
			w.Wait()
		}
		s.lock.Do(func() {
			granted = r.granted
			if cancelled && !granted {
				q.waiting = slices.DeleteFunc(q.waiting, func(other *request) bool { return other == r })
				s.dispatch(s.clock.Now())
			}
		})
	}
	return r.grant, granted
}

// Done reports that the operation has returned.
func (g Grant) Done() {
	s := g.scheduler
	s.lock.Do(func() {
		now := s.clock.Now()
		took := now.Sub(g.began)
		s.window.advance(now, true)
		s.count(g, -1)
		s.throttle.completed(g, now)
		if g.writesRecords() && s.shortage.end(&g, now) {
			s.published.Store(s.shortage.publish(now))
		}
		if g.priority == foreground {
			s.activeUntil = max(s.activeUntil, now.Add(min(max(activeFactor*took, minActive), maxActive)))
			s.throttle.observeForeground(g, now, s.window.target())
			if s.consumersRead(g.began) {
				s.speed.observeForeground(g.began, now)
			}
			s.window.observeLatency(took, now)
		}
		s.speed.observeRate(s.window.completed(g.cost), now)
		s.dispatch(now)
	})
}

// Failed is Done for a request that has failed or nearly timed out. It halves the window.
func (g Grant) Failed() {
	s := g.scheduler
	s.lock.Do(func() {
		s.count(g, -1)
		if g.writesRecords() {
			s.shortage.count(&g, -1)
		}
		s.window.bytes = max(s.window.bytes/2, s.window.minBytes)
		s.dispatch(s.clock.Now())
	})
}

// PieceBytes returns the size into which background work is to be divided, a multiple of host.Align.
func (s *Scheduler) PieceBytes() (bytes int64) {
	s.lock.Do(func() { bytes = s.pieceBytes(s.clock.Now()) })
	return bytes
}

func (s *Scheduler) pieceBytes(now host.Instant) int64 {
	return min(max(s.windowBytes(now)/2/s.piece, 1)*s.piece, maxPiece)
}

// contended reports whether there are foreground writes to protect.
func (s *Scheduler) contended(now host.Instant) bool {
	return now < s.activeUntil || s.inFlight[foreground] > 0
}

// windowBytes returns the limit on background work in flight. It grows with the queue of the other work, since the
// device shares itself in that ratio.
func (s *Scheduler) windowBytes(now host.Instant) int64 {
	if !s.contended(now) {
		return idleFactor * s.window.bytes
	}
	if now < s.window.drainUntil {
		return operationBytes
	}
	own := s.window.bytes
	if s.throttle.limit > 0 {
		own = min(own, int64(s.throttle.limit*s.window.target().Seconds()))
	}
	if s.speed.fast && s.consumersRead(now) {
		own = max(own, largePageWindow)
	}
	return own + (s.inFlight[foreground]+s.inFlight[urgent])/2
}

func (s *Scheduler) begin(g *Grant, now host.Instant) {
	s.window.advance(now, s.inFlight != [priorities]int64{})
	g.began = now
	s.count(*g, 1)
	g.queued = s.inFlight[background] + s.inFlight[urgent] + s.inFlight[foreground]
	if s.inFlight[background] > 0 {
		g.backgroundDelay = 3 * s.window.target()
	}
	if g.writesRecords() {
		s.shortage.begin(g, now)
	}
	if s.rateLimited(g.class) {
		s.throttle.charge(*g)
	}
}

// count adds an operation to those in progress, or removes it if sign is -1.
func (s *Scheduler) count(g Grant, sign int) {
	s.inFlight[g.priority] += int64(sign) * g.cost
	if g.class == Segments {
		s.segmentWrites += sign
	}
}
