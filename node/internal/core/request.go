package core

import (
	"time"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/shard"
)

// Request is the context of one client request. It belongs to the connection's write task once the read task has queued it.
type Request struct {
	server.Request
	Broker  *Broker
	route   *Route
	Client  *Client
	message wire.Message
	// Principal is the client's identity when the request arrived.
	Principal *access.Who
	// internal marks a request of the embedding program; see InternalRequest.
	internal bool
	// size is that of the frame with its prefix. A handler may release the frame.
	size uint32
	// ClientID is the client id of the request header, or "" for null.
	ClientID string
	// Waiter is the write task's waiter. It is woken when the request is closing, and may be woken spuriously.
	Waiter host.Waiter
	// finish is the second stage of a staged route, nil for other routes.
	finish SecondStage
	// CloseWithoutResponse and CloseAfterResponse make the connection close instead of or after the response.
	CloseWithoutResponse, CloseAfterResponse bool
	// pins hold the memory that the response refers to, until it is sent.
	pins []releaser

	// begun is when the write task started the request, ready when the response was complete. Waited is the time spent blocked.
	// Times are the stages of the request's log write.
	begun, ready host.Instant
	Waited       time.Duration
	waitDepth    int
	// untimed is set if neither a quota nor a metric needs begun and Waited, which saves reading the clock.
	untimed    bool
	Times      shard.Times
	throttling throttling
	metered    meteredAs
}

// InternalRequest returns a request of the embedding program. It bypasses authorization and quotas.
func (b *Broker) InternalRequest() *Request {
	return &Request{Broker: b, internal: true, Waiter: b.Host.Tasks.NewWaiter()}
}

type releaser interface{ Release() }

// Now returns the monotonic time.
func (c *Request) Now() host.Instant { return c.Broker.Host.Clock.Now() }

// Closing reports whether the client has disconnected or the broker is stopping. A waiting handler should then respond with what
// it has.
func (c *Request) Closing() bool { return !c.internal && c.Connection.Closing() }

// Pin keeps memory that the response refers to until it has been sent.
func (c *Request) Pin(pin releaser) { c.pins = append(c.pins, pin) }

// ReleaseFrame frees the request's frame before a long wait. Byte fields of the message must not be used afterwards.
func (c *Request) ReleaseFrame() {
	if c.Frame != nil {
		c.Frame.Release()
		c.Frame = nil
	}
}

// Await waits for a future in the write task. It returns false at the deadline or when the request is closing.
func Await[T any](c *Request, f *host.Future[T], deadline host.Instant) (T, bool) {
	return waitFor(c, f, deadline, c.Closing)
}

// AwaitOutcome is Await, but keeps waiting when the request is closing. Use it for short operations whose outcome the client
// needs.
func AwaitOutcome[T any](c *Request, f *host.Future[T], deadline host.Instant) (T, bool) {
	return waitFor(c, f, deadline, never)
}

// waitFor waits for a future with the write task's waiter, until the deadline or until giveUp returns true after a wake.
func waitFor[T any](c *Request, f *host.Future[T], deadline host.Instant, giveUp func() bool) (T, bool) {
	if v, ok := f.Try(); ok {
		return v, true
	}
	f.Watch(c.Waiter)
	defer c.EndWait(c.BeginWait())
	waitUntil(c.Waiter, deadline, giveUp, func() bool {
		_, set := f.Try()
		return set
	})
	return f.Try()
}

// never gives up before the deadline.
func never() bool { return false }

// WaitUntil waits until done returns true. It returns false at the deadline, or when giveUp returns true after a wake. The caller
// must make w watch everything that done reads.
func waitUntil(w host.Waiter, deadline host.Instant, giveUp, done func() bool) bool {
	for !done() {
		if giveUp() || !w.WaitUntil(deadline) {
			return false
		}
	}
	return true
}

// BeginWait and EndWait enclose every section in which a handler blocks on other tasks, an fsync or other brokers, so that
// request_percentage and the metrics do not count it as work. Waits may nest.
//
//	defer c.EndWait(c.BeginWait())
func (c *Request) BeginWait() host.Instant {
	if c.untimed {
		return 0
	}
	c.waitDepth++
	return c.Now()
}

// EndWait ends the wait that BeginWait began.
func (c *Request) EndWait(began host.Instant) {
	if c.untimed {
		return
	}
	if c.waitDepth--; c.waitDepth == 0 {
		c.Waited += c.Now().Sub(began)
	}
}

// Blocked runs f as a wait.
func (c *Request) Blocked(f func()) {
	defer c.EndWait(c.BeginWait())
	f()
}

// Finish runs the handler and encodes the response, in the write task.
func (c *Request) Finish(w host.Waiter) server.Response {
	c.Waiter = w
	if !c.untimed {
		c.begun = c.Now()
	}
	var answer wire.Message
	if c.finish != nil {
		answer = c.finish.Finish()
	} else {
		answer = c.route.handle(c, c.message)
	}
	c.ready = c.Now()
	c.route.metrics.observe(c)
	rest := c.Broker.Quotas.finishRequest(c, answer)
	if c.CloseWithoutResponse || answer == nil {
		c.countUsage(answer, nil)
		return server.Response{Close: c.CloseWithoutResponse, Throttle: rest, Lifted: c.throttling.lifted}
	}
	parts, err := c.Client.encoder.Encode(c.Version, c.Correlation, answer)
	if err != nil { // a string is too long for the protocol
		c.Broker.Host.Log.Error("failed to encode a response", "api", c.route.API.Name, "error", err)
		return server.Response{Close: true}
	}
	c.route.metrics.weigh(parts)
	c.meterResponse(parts)
	c.countUsage(answer, parts)
	return server.Response{Parts: parts, Throttle: rest, Lifted: c.throttling.lifted, Close: c.CloseAfterResponse}
}

// Ready implements server.Pipelined.
func (c *Request) Ready() bool { return c.finish != nil && c.finish.Ready() }

// Weight estimates the memory of the response from the API's recent large responses. Fetches can wait for long, so they reserve
// memory only when they read.
func (c *Request) Weight() int64 {
	if c.route.API.Key == wire.KeyFetch || c.route.API.Key == wire.KeyShareFetch {
		return 0
	}
	return c.route.metrics.weight.Load()
}

// Drop abandons the request.
func (c *Request) Drop() {}

// Done releases the pins and the frame.
func (c *Request) Done() {
	if c.ready != 0 {
		c.route.metrics.sent(c)
		c.Client.encoder.Release()
	}
	for _, pin := range c.pins {
		pin.Release()
	}
	c.pins = nil
	c.ReleaseFrame()
}
