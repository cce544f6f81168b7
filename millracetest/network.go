package millracetest

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"millrace/internal/testkit/simguest"
	"millrace/internal/testkit/testcluster/process"
	"millrace/node/host"
)

// Disconnect breaks every open connection. Clients can reconnect immediately.
func (b *Broker) Disconnect() { b.faults.disconnect() }

// Refuse refuses new connections until Accept is called. Open connections are unaffected; use Disconnect to
// break them.
func (b *Broker) Refuse() { b.faults.refuse(true) }

// Accept resumes accepting connections after Refuse.
func (b *Broker) Accept() {
	b.t.Helper()
	if err := b.faults.refuse(false); err != nil {
		b.t.Fatal(err)
	}
}

// Slow delays every response by the given duration. Slow(0) removes the delay.
func (b *Broker) Slow(by time.Duration) { b.faults.Slow(by) }

// faults is what the network between the broker and its clients does.
type faults struct {
	mu       sync.Mutex
	delay    time.Duration
	refusing bool
	listener *listener // of the present incarnation
	open     []*conn
}

func (f *faults) Slow(by time.Duration) {
	f.mu.Lock()
	f.delay = by
	f.mu.Unlock()
}

func (f *faults) slowness() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.delay
}

func (f *faults) disconnect() {
	f.mu.Lock()
	open := slices.Clone(f.open)
	f.mu.Unlock()
	for _, c := range open {
		c.Close()
	}
}

// refuse closes the socket that listens, or opens it again.
func (f *faults) refuse(refusing bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.refusing = refusing
	if f.listener == nil {
		return nil // the next start looks
	}
	return f.listener.open(!refusing)
}

// end breaks every connection and takes no new ones for the rest of the incarnation.
func (f *faults) end() {
	f.mu.Lock()
	f.listener.Close()
	f.listener = nil
	f.mu.Unlock()
	f.disconnect()
}

// transport is a transport with faults.
type transport struct {
	host.Transport
	faults *faults
}

func (t *transport) Listen(addr string) (host.Listener, error) {
	l := &listener{transport: t, addr: addr, changed: make(chan struct{})}
	t.faults.mu.Lock()
	defer t.faults.mu.Unlock()
	if err := l.open(!t.faults.refusing); err != nil {
		return nil, err
	}
	t.faults.listener = l
	return l, nil
}

// listener is a listener whose socket can be closed and opened again.
type listener struct {
	transport *transport
	addr      string

	mu      sync.Mutex
	socket  host.Listener // nil while connections are refused
	closed  bool
	changed chan struct{} // closed and made anew when socket or closed change
}

func (l *listener) open(open bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || open == (l.socket != nil) {
		return nil
	}
	defer l.change()
	if !open {
		defer func() { l.socket = nil }()
		return l.socket.Close()
	}
	socket, err := l.transport.Transport.Listen(l.addr)
	if err != nil {
		return fmt.Errorf("listen on %s: %w", l.addr, err)
	}
	l.socket = socket
	return nil
}

func (l *listener) change() {
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *listener) Accept() (host.Conn, error) {
	for {
		l.mu.Lock()
		socket, closed, changed := l.socket, l.closed, l.changed
		l.mu.Unlock()
		if closed {
			return nil, host.ErrClosed
		}
		if socket == nil {
			<-changed
			continue
		}
		c, err := socket.Accept()
		if err == nil {
			return l.transport.faults.connected(c), nil
		}
		l.mu.Lock()
		why := l.socket != socket || l.closed
		l.mu.Unlock()
		if !why {
			return nil, err
		}
	}
}

func (l *listener) Addr() string { return l.addr }

func (l *listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	l.change()
	if l.socket == nil {
		return nil
	}
	return l.socket.Close()
}

func (f *faults) connected(c host.Conn) host.Conn {
	wrapped := &conn{Conn: c, faults: f, latency: simguest.NewLatency(), closed: make(chan struct{})}
	f.mu.Lock()
	killed := f.listener == nil
	f.open = append(f.open, wrapped)
	f.mu.Unlock()
	if killed {
		wrapped.Close()
	}
	return wrapped
}

// conn is a client's connection.
type conn struct {
	host.Conn
	faults  *faults
	latency simguest.Latency
	once    sync.Once
	closed  chan struct{}
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.latency.Wait()
	}
	return n, err
}

func (c *conn) Send(parts ...host.Part) (int64, error) {
	c.latency.Wait()
	if delay := c.faults.slowness(); delay > 0 {
		select {
		case <-time.After(delay):
		case <-c.closed:
			return 0, host.ErrClosed
		}
	}
	parts = slices.Clone(parts) // they are the caller's
	for i := range parts {
		parts[i].File = process.Unwrap(parts[i].File) // the machine sends files of its own only
	}
	return c.Conn.Send(parts...)
}

func (c *conn) Close() error {
	c.once.Do(func() {
		close(c.closed)
		c.faults.mu.Lock()
		c.faults.open = slices.DeleteFunc(c.faults.open, func(o *conn) bool { return o == c })
		c.faults.mu.Unlock()
	})
	return c.Conn.Close()
}
