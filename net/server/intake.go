package server

import (
	"time"

	"millrace/node/host"
)

// On a broker that is short of CPU, a burst of connections would queue before heartbeats and before the requests of connected
// clients. These would time out and reconnect too, and the burst would never end. The registry therefore starts a few connections
// at a time, and lets the runnable tasks run in between.

const (
	// intakeBatch is how many connections start together.
	intakeBatch = 8
	// Once a connection has waited for intakePatience, the newest start first: the clients of the oldest may have given up.
	intakePatience = 100 * time.Millisecond
	// maxIntake limits the connections that wait, since no connection limit counts them yet.
	maxIntake = 1024
)

// dialledConn is a connection that waits to be started.
type dialledConn struct {
	event
	at host.Instant
}

// intake holds the accepted connections that have no tasks yet, oldest first.
type intake []dialledConn

// next removes the connection to start now.
func (q *intake) next(now host.Instant) event {
	list := *q
	at := 0
	*q = list[1:]
	if now.Sub(list[0].at) >= intakePatience && len(list) <= maxIntake {
		at = len(list) - 1
		*q = list[:at]
	}
	e := list[at].event
	list[at] = dialledConn{}
	return e
}

// startSome admits or refuses the next waiting connections.
func (r *registry) startSome() {
	for n := 0; len(r.intake) > 0 && (n < intakeBatch || len(r.intake) > maxIntake); n++ {
		e := r.intake.next(r.host.Clock.Now())
		ok := r.admit(e.dialled, e.listener)
		if e.admitted != nil {
			e.admitted.Set(ok)
		}
		if e.listener != Adopted {
			r.Numbers.unadmitted.Add(-1)
		}
	}
	if !r.intakeIsFull() {
		for _, hasSpace := range r.awaiting {
			hasSpace.Set(true)
		}
		r.awaiting = nil
	}
}

func (s *Server) intakeIsFull() bool {
	return s.Numbers.unadmitted.Load() >= int64(s.options.MaxAccepted)
}

// awaitIntake waits until the intake has had space. The caller does not check again, because a flood on another
// listener could then starve it. Only an accept task may call it, because the registry outlives those.
func (s *Server) awaitIntake() {
	hasSpace := host.NewFuture[bool](s.host.Tasks)
	s.events.Post(event{hasSpace: hasSpace})
	hasSpace.Get()
}

// nextEvents waits for events. If connections wait to be started, it only yields to the runnable tasks.
func (r *registry) nextEvents(events []event, turn host.Waiter) []event {
	if len(r.intake) == 0 {
		events, _ = r.events.Take(events)
		return events
	}
	turn.Wake()
	turn.Wait()
	events, _ = r.events.Drain(events)
	return events
}
