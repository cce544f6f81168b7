package faultrule

import (
	"bufio"
	"sync"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// conn is a client's connection as the broker sees it. One task reads (requests.go) while another sends (responses.go).
type conn struct {
	host.Conn
	injector *Injector
	broker   int32
	id       uint64
	// gone is closed when either side has ended the connection.
	gone     chan struct{}
	goneOnce sync.Once

	// Of the reading task.
	in      *bufio.Reader
	state   readState
	through int    // bytes of the current frame that pass unchanged
	frame   []byte // what has arrived of a frame that is needed whole
	out     []byte // what the broker reads next
	share   shareSession
	failed  map[producerPartition]failedBatch // see order.go

	// established says that a response other than those of the handshake was sent. It belongs to the sending task.
	established bool

	mu           sync.Mutex
	calls        []*call // in the order of their responses
	tokens       int     // raw SASL tokens that the client has yet to send
	closed       bool
	sendDeadline host.Instant
}

// call is a request that the broker has yet to respond to.
type call struct {
	header wire.RequestHeader
	// opaque is set for a frame that was not understood. Its response passes unchanged.
	opaque  bool
	request wire.Message // nil unless it was decoded
	began   time.Time
	rule    *rule // that hit, or nil
	// withheld says that the broker got a substitute. replacement, if not nil, is sent instead of the response to that.
	withheld    bool
	replacement wire.Message
	// edit, if not nil, adds an injected error to the broker's response.
	edit func(wire.Message)
}

func (k *call) drops() bool {
	return k.rule != nil && (k.rule.Action == DropRequest || k.rule.Action == DropResponse)
}

// expect queues a call for its response.
func (c *conn) expect(k *call) {
	c.mu.Lock()
	closed := c.closed
	if !closed {
		c.calls = append(c.calls, k)
	}
	c.mu.Unlock()
	if closed {
		c.report(k, nil)
	}
}

// nextCall dequeues the oldest call, or returns nil.
func (c *conn) nextCall() *call {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.calls) == 0 {
		return nil
	}
	k := c.calls[0]
	c.calls[0], c.calls = nil, c.calls[1:]
	return k
}

// report shows a finished call to the observer.
func (c *conn) report(k *call, response wire.Message) {
	if c.injector.observe == nil || k.request == nil {
		return
	}
	e := Exchange{
		Broker: c.broker, Conn: c.id, ClientID: clientID(k.header), Key: k.header.APIKey, Version: k.header.APIVersion,
		Request: k.request, Response: response, Withheld: k.withheld, Began: k.began, Ended: time.Now(),
	}
	if k.rule != nil {
		e.Fault = k.rule.Action
	}
	c.injector.observe(e)
}

func (c *conn) SetSendDeadline(at host.Instant) {
	c.mu.Lock()
	c.sendDeadline = at
	c.mu.Unlock()
	c.Conn.SetSendDeadline(at)
}

func (c *conn) Close() error {
	defer c.end()
	return c.Conn.Close()
}

// Reset implements host.Resetter.
func (c *conn) Reset() error {
	r, ok := c.Conn.(host.Resetter)
	if !ok {
		return c.Close()
	}
	defer c.end()
	return r.Reset()
}

// end stops a delay, and reports the calls that will get no response.
func (c *conn) end() {
	c.markGone()
	c.mu.Lock()
	calls := c.calls
	c.calls, c.closed = nil, true
	c.mu.Unlock()
	for _, k := range calls {
		c.report(k, nil)
	}
}

func (c *conn) markGone() {
	c.goneOnce.Do(func() {
		c.injector.open.Delete(c.id)
		close(c.gone)
	})
}
