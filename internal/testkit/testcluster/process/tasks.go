package process

import (
	"time"

	"millrace/node/host"
)

// killedSpeed is how many times faster the clock of a killed process runs.
const killedSpeed = 500

// Schedule replaces the clock and the tasks of a host with ones that obey Pause and Kill.
func (p *Process) Schedule(h *host.Host) {
	c := &clock{h.Clock, p}
	h.Clock, h.Tasks = c, &tasks{h.Tasks, c}
}

type clock struct {
	host.Clock
	process *Process
}

func (c *clock) Now() host.Instant {
	now := c.Clock.Now()
	if at := c.process.killedAt.Load(); at != nil {
		return now.Add(time.Since(*at) * (killedSpeed - 1))
	}
	return now
}

func (c *clock) Sleep(d time.Duration) {
	w := waiter{clock: c, turn: c.process.newTurn()}
	for deadline := c.Now().Add(d); w.WaitUntil(deadline); {
	}
}

// tasks hides the optional interfaces of the machine's, which read files and map memory.
type tasks struct {
	host.Tasks
	clock *clock
}

func (t *tasks) Go(name string, run func()) {
	p := t.clock.process
	turn := p.newTurn()
	t.Tasks.Go(name, func() {
		p.AwaitTurn(turn, false)
		run()
	})
}

func (t *tasks) NewWaiter() host.Waiter {
	return &waiter{clock: t.clock, turn: t.clock.process.newTurn(), permit: make(chan struct{}, 1)}
}

type waiter struct {
	clock  *clock
	permit chan struct{}
	timer  *time.Timer
	turn   Turn
}

// proceed ends a wait. It is delayed if a timer ended it.
func (w *waiter) proceed(delayed bool) {
	p := w.clock.process
	delayed = delayed || p.Paused()
	p.awaitResume()
	if p.awaitTurn(w.turn, delayed, w.permit) {
		w.Wake()
	}
	p.awaitResume()
}

func (w *waiter) Wake() {
	select {
	case w.permit <- struct{}{}:
	default:
	}
}

func (w *waiter) Wait() {
	<-w.permit
	w.proceed(false)
}

func (w *waiter) WaitUntil(deadline host.Instant) bool {
	if deadline == host.Never {
		w.Wait()
		return true
	}
	p := w.clock.process
	delayed := false
	defer func() { w.proceed(delayed) }()
	select {
	case <-w.permit:
		return true
	default:
	}
	woken := *p.woken.Load() // before the clock is read, so that a Kill in between is not missed
	left := deadline.Sub(w.clock.Now())
	if left <= 0 {
		return false
	}
	if p.Killed() {
		left = left/killedSpeed + 1
	}
	if w.timer == nil {
		w.timer = time.NewTimer(left)
	} else {
		w.timer.Reset(left)
	}
	select {
	case <-w.timer.C:
		delayed = true
		return false
	case <-w.permit:
	case <-woken:
		delayed = true
	}
	w.timer.Stop()
	return true
}
