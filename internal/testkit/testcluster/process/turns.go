package process

import (
	"sync/atomic"
	"time"
)

// Inside testing/synctest, goroutines that wake at the same instant race. The clock advances only when all are blocked, so
// goroutines that wake a nanosecond apart run in a fixed order. A Turn is a position in a cycle of virtual time.
const (
	// cycle divides a millisecond, so that a periodic timer stays on its turn.
	cycle = 8 * time.Microsecond
	// maxProcesses and maxTurns divide the cycle. newTurn counts from fixedTurns.
	maxProcesses = 8
	maxTurns     = int64(cycle) / maxProcesses
	fixedTurns   = 32
)

// Turn orders a goroutine among those of its process. Callers may choose constants below 32.
type Turn int64

type turns struct {
	// position is 0 in real time.
	position int64
	strict   atomic.Bool
	issued   atomic.Int64
	// served is closed when strict ends.
	served chan struct{}
}

// NewOrdered returns a process for virtual time, with a position from 1 to 7 among the others. Until Serve, every wake-up waits
// for its turn.
func NewOrdered(position int32) *Process {
	p := New()
	p.turns.position, p.turns.served = int64(position), make(chan struct{})
	p.turns.strict.Store(true)
	return p
}

// Serve limits the ordering to wake-ups that have waited for the clock or a fault anyway. A request must take no virtual time:
// tests rely on that with synctest.Wait, and a client that holds a mutex during a request stops the clock.
func (p *Process) Serve() {
	if p.turns.strict.Swap(false) {
		close(p.turns.served)
	}
}

// newTurn returns a distinct turn before Serve. Later the order of the calls is a race, so all get the same one.
func (p *Process) newTurn() Turn {
	if !p.turns.strict.Load() {
		return 0
	}
	return Turn(fixedTurns + p.turns.issued.Add(1)%(maxTurns-fixedTurns))
}

// AwaitTurn sleeps for at most a cycle if the process is ordered, and either the caller was delayed or Serve is yet to be called.
func (p *Process) AwaitTurn(turn Turn, delayed bool) { p.awaitTurn(turn, delayed, nil) }

// awaitTurn reports whether it took the permit, which after Serve ends the wait: it may stand for a request.
func (p *Process) awaitTurn(turn Turn, delayed bool, permit <-chan struct{}) bool {
	var served <-chan struct{}
	if p.turns.strict.Load() {
		served, permit = p.turns.served, nil
	} else if p.turns.position == 0 || !delayed {
		return false
	}
	at := time.Duration(p.turns.position*maxTurns + int64(turn))
	left := (at - time.Duration(time.Now().Nanosecond())%cycle + cycle) % cycle
	if left == 0 {
		return false
	}
	select {
	case <-permit:
		return true
	case <-served:
	case <-time.After(left):
	}
	return false
}
