package admission

import (
	"time"

	"millrace/node/host"
)

const (
	// A flow asks the gate when it has sent quantumBytes, or when quantumTime has passed. A request counts as at least
	// minRequestBytes, for its CPU time.
	quantumBytes    = 32 << 10
	quantumTime     = 50 * time.Millisecond
	minRequestBytes = 512
	// minRequestCost is the least that a request takes of the window: about the bytes that need as much CPU time as it does.
	// A window that full batches have opened would otherwise admit many times as much work in small ones.
	minRequestCost = 12 << 10
	// tick is how often the gate looks at its timeouts while requests wait.
	tick = 50 * time.Millisecond
	// giveUpInterval is how often a waiting request checks whether its client is gone. Each check wakes a task.
	giveUpInterval = 4 * time.Second
	// A client is throttled for half of the time that its request waited for others, from minThrottledWait on. It is thus back
	// before its next turn.
	minThrottledWait = 2 * time.Second
	maxThrottle      = 5 * time.Second
)

// Gate admits the produce requests of a broker. Any task may use it.
type Gate struct {
	host host.Host
	// distance returns the round trip to the farthest peer.
	distance func() time.Duration
	lock     host.Mutex
	// scheduler and ticking are guarded by lock. ticking is set while the task of keepTime runs.
	scheduler scheduler
	ticking   bool
	// Waiting counts the requests that wait now. Waited is the total time that requests have waited, in nanoseconds.
	Waiting, Waited *host.Counter
	// latency is the result of Latency. Only keepTime changes it.
	latency *host.Counter
}

// NewGate returns a gate with nothing in flight. It runs a task only while requests wait. distance returns the round trip to the
// farthest peer without queueing, and must not block.
func NewGate(h host.Host, distance func() time.Duration) *Gate {
	return &Gate{
		host: h, distance: distance, lock: host.NewMutex(h.Tasks), scheduler: scheduler{window: window{limit: initialWindow}},
		Waiting: host.NewCounter(h.Tasks), Waited: host.NewCounter(h.Tasks), latency: host.NewCounter(h.Tasks),
	}
}

// Flow is a connection's state. It belongs to the task that calls Enter. The zero value is ready for use.
type Flow struct {
	share share
	// uncharged is what the flow has sent, in so many requests, since it last asked the gate, at asked.
	uncharged, requests int64
	asked               host.Instant
	// quantum is how much it may send before it asks again: at most twice what it was last charged. Hundreds of
	// new connections could otherwise start seconds of work that the window does not count.
	quantum int64
}

// Light reports whether the flow has recently sent much less than the busiest one.
func (f *Flow) Light() bool { return f.share.light }

// Ticket is an admitted request. Its holder must call Gate.Leave once.
type Ticket struct {
	// bytes counts toward the flow's share and the reserve, and cost toward the window.
	bytes, cost int64
	admitted    host.Instant
	// counts is set while the bytes count against the window or, with inReserve, the reserve.
	counts, inReserve bool
	// queuedAt is the scheduler's service clock when the request began to wait, and overtakenFor how far it advanced meanwhile.
	queuedAt, overtakenFor time.Duration
	// idle is the function of Gate.Track, or nil.
	idle func() bool
}

// Enter waits until a request that arrived just now may start. It returns false at the deadline, or if giveUp returns true during
// the wait. The ticket is nil then, and for a small request that a later one is charged for.
func (g *Gate) Enter(f *Flow, bytes int, arrived, deadline host.Instant, giveUp func() bool) (*Ticket, bool) {
	f.uncharged += int64(max(bytes, minRequestBytes))
	f.requests++
	if f.uncharged < f.quantum && arrived.Sub(f.asked) < quantumTime {
		return nil, true
	}
	t := &Ticket{bytes: f.uncharged, cost: max(f.uncharged, f.requests*minRequestCost)}
	f.uncharged, f.requests, f.asked, f.quantum = 0, 0, arrived, min(2*t.bytes, quantumBytes)
	var w *waiter
	var startsClock bool
	g.lock.Do(func() {
		g.scheduler.window.distance = g.distance()
		w = g.scheduler.arrive(&f.share, t, arrived)
		if w != nil {
			w.admitted = host.NewFuture[struct{}](g.host.Tasks)
			startsClock = !g.ticking
			g.ticking = true
		}
	})
	if w == nil {
		return t, true
	}
	if startsClock {
		g.host.Tasks.Go("admission.timer", g.keepTime)
	}
	g.Waiting.Add(1)
	admitted := g.await(w, deadline, giveUp)
	g.Waiting.Add(-1)
	f.asked = g.host.Clock.Now()
	g.Waited.Add(int64(f.asked.Sub(arrived)))
	if !admitted {
		return nil, false
	}
	return t, true
}

// await reports whether a waiter was admitted. If not, it has left the queue.
func (g *Gate) await(w *waiter, deadline host.Instant, giveUp func() bool) bool {
	g.update(func(host.Instant) {}) // it may be the first, and fit
	for {
		next := min(deadline, g.host.Clock.Now().Add(giveUpInterval))
		if _, ok := w.admitted.GetUntil(next); ok {
			return true
		}
		if next == deadline || giveUp() {
			break
		}
	}
	admitted := false
	g.update(func(host.Instant) {
		admitted = w.index < 0
		if !admitted {
			g.scheduler.queue.remove(w)
		}
	})
	return admitted
}

// Track gives the gate a function that reports whether an admitted request causes no more work, although it has not left. The gate
// calls it, from another task, while other requests wait. It must not block.
func (g *Gate) Track(t *Ticket, idle func() bool) {
	g.lock.Do(func() { t.idle = idle })
}

// Leave ends a request, and returns the throttle time for its response. written is false if the request was refused, so that its
// latency means nothing.
func (g *Gate) Leave(t *Ticket, written bool) (throttle time.Duration) {
	g.update(func(now host.Instant) {
		g.scheduler.complete(t, now, written)
		if t.overtakenFor >= minThrottledWait && !g.scheduler.queue.empty() {
			throttle = min(t.overtakenFor/2, maxThrottle)
		}
	})
	return throttle
}

// update changes the scheduler, and then wakes the requests that it admits.
func (g *Gate) update(change func(now host.Instant)) {
	var buffer [4]*waiter
	admitted := buffer[:0]
	g.lock.Do(func() {
		now, wall := g.host.Clock.Now(), int64(0)
		change(now)
		if !g.scheduler.queue.empty() {
			wall = g.host.Clock.Wall().UnixMilli()
		}
		admitted = g.scheduler.dispatch(now, wall, admitted)
	})
	for _, w := range admitted {
		w.admitted.Set(struct{}{})
	}
}

// keepTime lets requests become overdue and probes end while nothing completes. It returns when no request waits.
func (g *Gate) keepTime() {
	for waiting := true; waiting; {
		due := g.host.Clock.Now().Add(tick)
		g.host.Clock.Sleep(tick)
		g.update(func(now host.Instant) {
			g.scheduler.window.noteLag(now.Sub(due), now)
			g.scheduler.discountIdle(now)
			waiting = !g.scheduler.queue.empty()
			g.ticking = waiting
			var latency time.Duration
			if waiting {
				latency = g.scheduler.window.latest
			}
			g.latency.Add(int64(latency) - g.latency.Peek())
		})
	}
}

// Latency returns the least time that admitted requests have recently taken, or 0 if none has to wait.
func (g *Gate) Latency() time.Duration { return time.Duration(g.latency.Peek()) }

// Limits returns the current window in bytes, and the target latency.
func (g *Gate) Limits() (bytes int64, target time.Duration) {
	now := g.host.Clock.Now()
	g.lock.Do(func() { bytes, target = g.scheduler.window.limit, g.scheduler.window.target(now) })
	return bytes, target
}
