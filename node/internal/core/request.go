package core

import (
	"time"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/shard"
)

// Request is one request on its way: decoded, handled, answered. It belongs to the connection's write task once the
// read task has queued it.
type Request struct {
	server.Request
	Broker  *Broker
	route   *Route
	Client  *Client
	message wire.Message
	// Principal is who the client was when the request came.
	Principal *access.Who
	// internal marks what the program that runs the broker does by itself: see InternalRequest.
	internal bool
	// ClientID is what the client calls itself in the request header; "" when it is null.
	ClientID string
	// Waiter is the write task's. It is woken when the call is ending; wakes may come without reason.
	Waiter host.Waiter
	// finish is what the second stage of a staged route does; nil for the others.
	finish func() wire.Message
	// CloseWithoutResponse makes the connection close instead of answering, last after the answer.
	CloseWithoutResponse, CloseAfterResponse bool
	// pins are released after the answer was sent. Its parts refer to them.
	pins []releaser

	// begun is when the write task came to the call, ready when its answer was. waited is the time between the two in which
	// it waited for something else, times when what it put into the log came how far.
	begun, ready host.Instant
	Waited       time.Duration
	waitDepth    int
	Times        shard.Times
	throttling   throttling
}

// InternalRequest returns a request of the embedding program. It bypasses authorization and quotas.
func (b *Broker) InternalRequest() *Request { return &Request{Broker: b, internal: true} }

type releaser interface{ Release() }

// Now is the monotonic clock of the node.
func (c *Request) Now() host.Instant { return c.Broker.Host.Clock.Now() }

// Closing reports that the client has gone or the node is stopping: who waits should answer with what there is.
func (c *Request) Closing() bool { return c.Connection.Closing() }

// Pin keeps what the answer refers to until it has been sent.
func (c *Request) Pin(pin releaser) { c.pins = append(c.pins, pin) }

// ReleaseFrame gives the request's frame back before a long wait. Byte fields of the message must not be used afterwards.
func (c *Request) ReleaseFrame() {
	if c.Frame != nil {
		c.Frame.Release()
		c.Frame = nil
	}
}

// Await waits for a future in the write task. It returns false at the deadline, or when the call is ending.
func Await[T any](c *Request, f *host.Future[T], deadline host.Instant) (T, bool) {
	return waitFor(c, f, deadline, c.Closing)
}

// AwaitOutcome is await that goes on when the call is ending: for what will come soon and whose outcome the client needs.
func AwaitOutcome[T any](c *Request, f *host.Future[T], deadline host.Instant) (T, bool) {
	return waitFor(c, f, deadline, never)
}

// waitFor waits for a future with the write task's waiter, until the deadline or until declareLost says so after a wake.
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

// waitUntil waits until done says so. It returns false at the deadline, or when declareLost says so after a wake. The caller
// watches whatever done looks at.
func waitUntil(w host.Waiter, deadline host.Instant, giveUp, done func() bool) bool {
	for !done() {
		if giveUp() || !w.WaitUntil(deadline) {
			return false
		}
	}
	return true
}

// BeginWait and EndWait enclose everything in which a handler blocks on other tasks, the disk's sync or other nodes, so that
// request_percentage and the metrics do not count it as work. Waits may nest.
//
//	defer c.EndWait(c.BeginWait())
func (c *Request) BeginWait() host.Instant {
	c.waitDepth++
	return c.Now()
}

func (c *Request) EndWait(began host.Instant) {
	if c.waitDepth--; c.waitDepth == 0 {
		c.Waited += c.Now().Sub(began)
	}
}

// Blocked runs f as a wait.
func (c *Request) Blocked(f func()) {
	defer c.EndWait(c.BeginWait())
	f()
}

// Finish answers the call. It runs in the write task.
func (c *Request) Finish(w host.Waiter) server.Response {
	c.Waiter, c.begun = w, c.Now()
	var answer wire.Message
	if c.finish != nil {
		answer = c.finish()
	} else {
		answer = c.route.handle(c, c.message)
	}
	c.ready = c.Now()
	c.route.metrics.observe(c)
	rest := c.Broker.Quotas.finishRequest(c, answer)
	if c.CloseWithoutResponse || answer == nil {
		return server.Response{Close: c.CloseWithoutResponse, Throttle: rest}
	}
	parts, err := wire.EncodeResponse(c.Client.scratch[:0], c.Version, c.Correlation, answer)
	if err != nil { // an answer that the protocol cannot say: too long a string
		c.Broker.Host.Log.Error("answer cannot be encoded", "api", c.route.API.Name, "error", err)
		return server.Response{Close: true}
	}
	c.route.metrics.weigh(parts)
	return server.Response{Parts: parts, Throttle: rest, Close: c.CloseAfterResponse}
}

// Weight is about what the answer will take in memory: as much as large ones of the API took lately. Fetches, which may wait
// for long, charge what they find when they find it.
func (c *Request) Weight() int64 {
	if c.route.API.Key == wire.KeyFetch {
		return 0
	}
	return c.route.metrics.weight.Load()
}

// Drop gives the call up.
func (c *Request) Drop() {}

// Done releases what the answer refers to, and the frame.
func (c *Request) Done() {
	if c.ready != 0 {
		c.route.metrics.sent(c)
	}
	for _, pin := range c.pins {
		pin.Release()
	}
	c.pins = nil
	c.ReleaseFrame()
}
