package peer

import (
	"errors"
	"time"

	"millrace/node/host"
)

const (
	// closeIdleAfter is how long a connection for on-demand calls stays open after its last call. It costs a socket
	// and no traffic, so it outlasts the intervals of periodic callers.
	closeIdleAfter = time.Minute
	// watchAfter is how long a call waits for its response before the peer's link is made Fast.
	watchAfter = time.Second
	// connectPatience is how long a call tries to connect to a peer that is said to be reachable. It covers the search
	// for a relay.
	connectPatience = 3 * time.Second
	connectRetry    = 50 * time.Millisecond
	// bulkEchoTimeout allows for the large responses that may precede an echo.
	bulkEchoTimeout = 10 * time.Second
)

// onDemand reports whether the stream's connection is dialled for calls, and is not part of a link.
func (s stream) onDemand() bool { return s == streamCalls || s == streamBulkCalls }

// callOnDemand makes a call on a connection of its own kind. s is the stream that a link would use.
func (l *Links) callOnDemand(p *peer, s stream, kind uint8, request []byte, deadline host.Instant) (body *host.Buffer, err error) {
	sender := p.callers[0]
	if s == streamBulk {
		sender = p.callers[1]
	}
	if sender.calls.Add(1) == 1 && !l.start("peer-send", sender.runOnDemand) {
		sender.queue.Close()
		sender.clear() // concurrent calls may have been queued
	}
	defer sender.finished.Add(1)
	err = l.untilConnected(p, deadline, func() error {
		body, err = sender.call(kind, request, deadline)
		return err
	})
	return body, err
}

// untilConnected repeats an attempt that fails with ErrNotConnected, which the peer has not seen. Meanwhile it keeps
// the peer's link open, because only the router of an open link chooses a relay.
func (l *Links) untilConnected(p *peer, deadline host.Instant, attempt func() error) error {
	deadline = min(deadline, l.host.Clock.Now().Add(connectPatience))
	for {
		err := attempt()
		failed := errors.Is(err, ErrNotConnected)
		if failed || p.via.Peek() != nil {
			l.events.Post(watch{p})
		}
		worthRetrying := failed && !p.dismissed() && l.options.Reachable(p.node)
		if !worthRetrying || l.host.Clock.Now().Add(connectRetry) >= deadline {
			return err
		}
		l.host.Clock.Sleep(connectRetry)
	}
}

// runOnDemand is the task of an on-demand stream. It dials whenever calls are queued.
func (s *sender) runOnDemand() {
	for s.stop.Load() == 0 {
		if s.queue.Len() == 0 {
			s.waiter.Wait()
		} else if begun, _ := s.connect(len(s.l.secrets) - 1); !begun {
			s.clear()
		}
	}
	s.queue.Close() // so that no call is queued after the last clear
	s.clear()
}

// awaitCalls waits for work on an on-demand connection. It returns false if the connection has become idle.
func (s *sender) awaitCalls() bool {
	return s.waiter.WaitUntil(s.l.host.Clock.Now().Add(closeIdleAfter)) || s.finished.Load() != s.calls.Load()
}

// suspect reacts to a slow call on a stream without fast failure detection. The peer or the route may have failed, which
// a Fast link finds out. An on-demand connection may also be half-open by itself, so it is closed unless it answers an echo.
func (s *sender) suspect(kind uint8) {
	l := s.l
	l.events.Post(watch{s.peer})
	if !s.stream.onDemand() || kind == callEcho {
		return
	}
	timeout := abandonAfter*l.options.Silence + 2*s.peer.roundTrip()
	if s.stream == streamBulkCalls {
		timeout = bulkEchoTimeout
	}
	connection := s.begun.Load()
	l.start("peer-probe", func() {
		answer, err := s.call(callEcho, nil, l.host.Clock.Now().Add(timeout))
		if err == nil {
			answer.Release()
		} else if errors.Is(err, ErrLate) && s.begun.Load() == connection {
			l.events.Post(unresponsive{s})
		}
	})
}

// unresponsive closes the connection of an on-demand stream.
type unresponsive struct{ sender *sender }

func (e unresponsive) handle(k *keeper) {
	for _, c := range k.conns {
		if c.to == e.sender.peer && c.stream == e.sender.stream {
			k.drop(c)
		}
	}
}
