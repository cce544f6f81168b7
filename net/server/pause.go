package server

import (
	"cmp"
	"time"

	"millrace/node/host"
)

// Pause keeps the connection from taking further requests for a time from now on. It is for the Handler. Requests that were
// taken are answered. Of several pauses the one that ends last counts.
func (c *Connection) Pause(d time.Duration) {
	c.held = max(c.held, c.server.host.Clock.Now().Add(d))
}

// Throttle is a Pause that also ends as soon as lifted returns true. A Finisher sets Response.Throttle and Response.Lifted instead.
func (c *Connection) Throttle(d time.Duration, lifted func() bool) {
	if d > 0 {
		c.readThrottle = c.extend(c.readThrottle, d, lifted)
	}
}

// throttleAfterResponse is Throttle in the write task.
func (c *Connection) throttleAfterResponse(r *Response) {
	if r.Throttle > 0 {
		c.writeThrottle.Store(c.extend(c.writeThrottle.Load(), r.Throttle, r.Lifted))
	}
}

// throttle is an immutable pause. lifted may be nil, and both tasks of the connection may call it.
type throttle struct {
	until  host.Instant
	lifted func() bool
}

// end returns when a throttle ends, or 0 if it is nil or lifted.
func (t *throttle) end() host.Instant {
	if t == nil || (t.lifted != nil && t.lifted()) {
		return 0
	}
	return t.until
}

// extend returns whichever ends later: a throttle, or a new one from now on.
func (c *Connection) extend(t *throttle, d time.Duration, lifted func() bool) *throttle {
	if until := c.server.host.Clock.Now().Add(d); until > t.end() {
		return &throttle{until, lifted}
	}
	return new(*t) // a copy, since the read task may have seen t end
}

// throttlePoll is how often a throttled connection checks whether it is closing, or its throttle is lifted.
const throttlePoll = 250 * time.Millisecond

// awaitThrottle waits until all pauses have ended. The size of the next frame may have been read, but no memory is charged for
// it.
func (c *Connection) awaitThrottle() error {
	for {
		afterResponse := c.writeThrottle.Load()
		if afterResponse == c.endedThrottle {
			afterResponse = nil
		}
		until := max(c.held, c.readThrottle.end(), afterResponse.end())
		left := time.Duration(0)
		if until != 0 {
			left = until.Sub(c.server.host.Clock.Now())
		}
		switch {
		case left <= 0:
			// A quota that is set again must not bring back a lifted throttle.
			c.readThrottle, c.endedThrottle = nil, cmp.Or(afterResponse, c.endedThrottle)
			return nil
		case c.Closing():
			return errDraining
		}
		c.server.host.Clock.Sleep(min(left, throttlePoll))
	}
}

// maxHeld limits the held connections, as does Options.MaxAccepted. Further ones are closed at once.
const maxHeld = 1000

// hold takes a connection that came too soon after others, and closes it when it has waited. Whoever dials it thereby tries
// again later than it would if it was refused at once.
func (s *Server) hold(conn host.Conn) bool {
	if s.options.Hold == nil {
		return false
	}
	wait := s.options.Hold(conn.RemoteAddr())
	if wait <= 0 {
		return false
	}
	s.Numbers.Held.Add(1)
	if s.Numbers.holding.Add(1) > int64(min(maxHeld, s.options.MaxAccepted)) {
		s.Numbers.holding.Add(-1)
		conn.Close()
		return true
	}
	s.host.Tasks.Go("server.delayed-close", func() {
		s.stopped.GetUntil(s.host.Clock.Now().Add(wait))
		conn.Close()
		s.Numbers.holding.Add(-1)
	})
	return true
}
