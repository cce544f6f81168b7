package testcluster

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"millrace/internal/testkit/simguest"
	"millrace/internal/testkit/testcluster/memnet"
	"millrace/internal/testkit/testcluster/process"
	"millrace/node/host"
)

// conn is a broker's end of a connection. It is silent while its link is cut or its broker is paused.
type conn struct {
	host.Conn
	transport     *transport
	local, remote int32
	// latency delays what the broker receives, and what it sends to a client.
	latency simguest.Latency

	closing sync.Once
	closed  chan struct{}
	// reset is written before closed is closed.
	reset         bool
	reads, writes deadline
	// held are bytes that were read while the link was cut. Only the reading task uses them.
	held []byte
}

// deadline is an instant that may change while a call waits for it.
type deadline struct {
	at      atomic.Int64
	changed chan struct{}
}

func (d *deadline) init() {
	d.at.Store(int64(host.Never))
	d.changed = make(chan struct{}, 1)
}

func (d *deadline) set(t host.Instant) {
	d.at.Store(int64(t))
	select {
	case d.changed <- struct{}{}:
	default:
	}
}

func (c *conn) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

func (c *conn) await(d *deadline) error { return c.transport.awaitLink(c.remote, d, c.closed) }

func (c *conn) Read(p []byte) (int, error) {
	if err := c.await(&c.reads); err != nil {
		return 0, err
	}
	if len(c.held) > 0 {
		n := copy(p, c.held)
		c.held = c.held[n:]
		return n, nil
	}
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.latency.Wait()
	}
	if err != nil && c.remote != clients { // all peers learn of a kill at the same instant
		c.transport.process.AwaitTurn(process.Turn(1+c.remote), true)
	}
	if cut := c.await(&c.reads); cut != nil {
		c.held = slices.Clone(p[:n])
		return 0, cut
	}
	return n, err
}

func (c *conn) Send(parts ...host.Part) (int64, error) {
	if c.transport.process.Proceed() != nil || c.isClosed() {
		return 0, host.ErrClosed
	}
	if c.remote != clients { // the other broker's end holds the bytes back
		return c.Conn.Send(parts...)
	}
	c.latency.Wait()
	if err := c.await(&c.writes); err != nil {
		return 0, err
	}
	loaded := make([]host.Part, len(parts)) // a socket sends only the machine's own files
	for i, p := range parts {
		var err error
		if loaded[i].Bytes, err = memnet.Load(p); err != nil {
			return 0, err
		}
	}
	return c.Conn.Send(loaded...)
}

func (c *conn) SetReadDeadline(t host.Instant) {
	c.reads.set(t)
	c.Conn.SetReadDeadline(t)
	c.interruptIfClosed()
}

func (c *conn) SetSendDeadline(t host.Instant) {
	c.writes.set(t)
	c.Conn.SetSendDeadline(t)
	c.interruptIfClosed()
}

// interruptIfClosed ends pending calls on the connection below, which stays open while the link is cut.
func (c *conn) interruptIfClosed() {
	if c.isClosed() {
		past := host.Instant(-time.Second)
		c.Conn.SetReadDeadline(past)
		c.Conn.SetSendDeadline(past)
	}
}

func (c *conn) Close() error { return c.end(false) }

// Reset implements host.Resetter.
func (c *conn) Reset() error { return c.end(true) }

func (c *conn) end(reset bool) error {
	c.closing.Do(func() {
		c.reset = reset
		close(c.closed)
		c.interruptIfClosed()
		c.transport.links.release(c)
	})
	return nil
}

func (c *conn) closeBelow() {
	if r, ok := c.Conn.(host.Resetter); ok && c.reset {
		r.Reset()
		return
	}
	c.Conn.Close()
}
